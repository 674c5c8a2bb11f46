/** Runs each case for every client and protocol version, and the example. */
import { match } from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { Group } from '../../../../../harness/group.ts'
import type { Agent } from '../../driver/agent.ts'
import type { Results } from '../../driver/results.ts'
import { inTurn } from '../../driver/steps.ts'
import type { Client } from './clients.ts'
import type { Message } from './device.ts'
import { type Case, Scenario } from './scenario.ts'

const CASES_AT_ONCE = 4
const VERSIONS = { 4: '3.1.1', 5: '5.0' } as const
const EXAMPLE = 'examples/mqtt-device.mjs'
const EXAMPLE_MS_MAX = 120_000

export interface Run {
  readonly group: Group
  readonly agents: ReadonlyMap<Client, Agent<Message>>
  readonly results: Results
}

interface Trial {
  readonly one: Case
  readonly client: Client
  readonly agent: Agent<Message>
  readonly version: 4 | 5
}

/** The cases that kill the leader run last and together, so one kill serves them all. */
export async function runCases({ group, agents, results }: Run, cases: readonly Case[]): Promise<void> {
  const trials = cases.flatMap((one) =>
    [...agents].flatMap(([client, agent]) =>
      (one.versions ?? ([4, 5] as const)).map((version) => ({
        one,
        client,
        agent,
        version,
      })),
    ),
  )
  const leader = await group.healthy()
  const servers = [leader, ...group.others(leader)].map(({ mqttEndpoint }) => mqttEndpoint)
  await inTurn(
    trials.filter(({ one }) => one.kills !== true),
    CASES_AT_ONCE,
    (trial) => runTrial(trial, results, servers, () => Promise.reject(new Error('this case lacks `kills`'))),
  )
  const ready: Promise<void>[] = []
  const killing = trials.filter(({ one }) => one.kills === true)
  const signals = killing.map(() => {
    let signal = (): void => undefined
    ready.push(new Promise((resolve) => (signal = resolve)))
    return signal
  })
  const killed = Promise.all(ready).then(() => leader.signal('SIGKILL'))
  await Promise.all(
    killing.map(async (trial, n) => {
      await runTrial(trial, results, servers, () => {
        signals[n]?.()
        return killed
      })
      signals[n]?.()
    }),
  )
}

/** Runs it as its opening comment says. */
export function runExample(group: Group, results: Results): Promise<void> {
  return results.record('node', `example ${EXAMPLE}`, async () => {
    await group.createTopic('sensors')
    const args = [
      EXAMPLE,
      group.members.map(({ mqttEndpoint }) => mqttEndpoint).join(),
      group.member(2).endpoint,
    ]
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: EXAMPLE_MS_MAX })
    match(stdout, /^thermometer-17 reports 21\.5 on sensors\/hall\/temperature$/m)
  })
}

async function runTrial(
  { one, client, agent, version }: Trial,
  results: Results,
  servers: readonly string[],
  kill: () => Promise<void>,
): Promise<void> {
  const name = `${one.name} (${VERSIONS[version]})`
  const lack = one.needs && client.lacks?.[one.needs]
  if (lack !== undefined)
    return results.add({
      language: client.name,
      name,
      outcome: 'lacking',
      text: lack,
      seconds: 0,
    })
  const scenario = new Scenario({
    agent,
    version,
    servers,
    kill,
    root: `${client.name}${version}-${one.name}`,
  })
  await results.record(client.name, name, () => one.run(scenario))
  await scenario.close()
}
