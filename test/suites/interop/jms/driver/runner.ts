/** Runs each client against a group, and records the results. */
import { match, ok } from 'node:assert/strict'
import { join } from 'node:path'
import type { Group } from '../../../../../harness/group.ts'
import type { Results } from '../../driver/results.ts'
import { type JavaRun, runJava } from './clients.ts'
import { RHEA_CASES } from './rhea-cases.ts'

const JORAM_TESTS = 196

export interface Run {
  readonly group: Group
  readonly results: Results
}

/** It uses a follower, so that every call is forwarded. */
export function runJoram({ group, results }: Run, command: readonly string[]): Promise<void> {
  return results.record('joram', `${JORAM_TESTS} of ${JORAM_TESTS}`, async () => {
    const url = `amqp://${(await serversOf(group))[1]}`
    const output = await runJava({ command: [...command, url], logFile: join(group.folder, 'joram.log') })
    const lines = output.split('\n')
    ok(lines.at(-1) === `${JORAM_TESTS} of ${JORAM_TESTS}`, lines.toReversed().join('\n'))
  })
}

/** Runs it as its opening comment says. */
export function runSpring({ group, results }: Run, command: readonly string[]): Promise<void> {
  return results.record('spring', 'examples/spring-jms', async () => {
    const url = `failover:(${group.members.map(({ amqpEndpoint }) => `amqp://${amqpEndpoint}`).join()})`
    const output = await runJava({ command: [...command, url], logFile: join(group.folder, 'spring.log') })
    match(output, /^invoice for order-1, attempt 1\ninvoice for order-2, attempt 2\norder-3 costs 42$/m)
  })
}

/** Runs the cases of one class in `test/suites/interop/jms/qpid`. */
export async function runQpid(
  { group, results }: Run,
  command: readonly string[],
  cases: 'Messaging' | 'Failover' | 'Security',
  env: JavaRun['env'] = {},
): Promise<void> {
  const leader = await group.healthy()
  const onLine: JavaRun['onLine'] = (line, answer) => {
    const [type, name = '', seconds, text = ''] = line.split('\t')
    if (type === 'kill') void leader.signal('SIGKILL').then(answer)
    if (type !== 'result') return
    const outcome = text === '' ? 'passed' : 'failed'
    results.add({ language: 'qpid', name, outcome, text: text.slice(0, 2_000), seconds: Number(seconds) })
  }
  const servers = [leader, ...group.others(leader)].map(({ amqpEndpoint }) => amqpEndpoint)
  const logFile = join(group.folder, `${cases}.log`)
  try {
    const output = await runJava({ command: [...command, cases, servers.join()], logFile, env, onLine })
    match(output, /^result\t/m, 'no case ran')
  } catch (error) {
    results.add({ language: 'qpid', name: cases, outcome: 'failed', text: String(error), seconds: 0 })
  }
}

export async function runRhea({ group, results }: Run): Promise<void> {
  const servers = await serversOf(group)
  for (const [name, run] of Object.entries(RHEA_CASES))
    await results.record('rhea', name, () => run(servers, `rhea-${name}`))
}

/** The AMQP addresses, with the leader's first. */
async function serversOf(group: Group): Promise<string[]> {
  const leader = await group.leader()
  return [leader, ...group.others(leader)].map(({ amqpEndpoint }) => amqpEndpoint)
}
