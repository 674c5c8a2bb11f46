/** `npm run interop -- --mqtt`: stock MQTT clients against one group of three. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Group } from '../../../../../harness/group.ts'
import { exitOnSignals } from '../../../../../harness/processes.ts'
import { Agent } from '../../driver/agent.ts'
import { chosen, EXIT_CODES, namedIn } from '../../driver/options.ts'
import { Results } from '../../driver/results.ts'
import { buildAll, createLogFolder } from '../../driver/steps.ts'
import { CASES } from './cases.ts'
import { CLIENTS } from './clients.ts'
import type { Message } from './device.ts'
import { runCases, runExample } from './runner.ts'

const WRONG_USAGE = 64
const EXAMPLE_CASE = 'example'
const NAMES = [...CASES.map(({ name }) => name), EXAMPLE_CASE]
/** It waits for the lease of the killed member to end. */
const SLOW_CASE = 'killed-will'

const USAGE = `npm run interop -- --mqtt [options]     stock MQTT clients, with 3.1.1 and 5.0, against a group of three
  --client node,java   only these clients (${CLIENTS.map(({ name }) => name).join(', ')})
  --case qos,will      only these cases; ${EXAMPLE_CASE} is a case too
  --ci                 every case but ${SLOW_CASE}
  --list               print the cases as a Markdown table

${EXIT_CODES}`

type Options = ReturnType<typeof parseOptions>

// Exit handlers stop the members, and the agents end with their standard input.
exitOnSignals()
process.exit(await main(process.argv.slice(2)))

async function main(args: string[]): Promise<number> {
  let options: Options
  try {
    options = parseOptions(args)
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${USAGE}`)
    return WRONG_USAGE
  }
  const rows = CASES.map(({ name, about }) => `| \`${name}\` | ${about} |`)
  if (options.help) console.log(USAGE)
  else if (options.list) console.log(['| Case | Checks |', '|---|---|', ...rows].join('\n'))
  else {
    const results = new Results()
    return results.conclude(run(options, results), options.named)
  }
  return 0
}

function parseOptions(args: string[]) {
  const flag = { type: 'boolean', default: false } as const
  const all = { type: 'string', default: 'all' } as const
  const { values } = parseArgs({
    args,
    options: { mqtt: flag, ci: flag, list: flag, help: flag, client: all, case: all },
  })
  const clients = chosen(
    'client',
    values.client,
    CLIENTS.map(({ name }) => name),
  )
  return {
    ...values,
    named: { clients: namedIn(values.client), cases: namedIn(values.case) },
    clients: CLIENTS.filter(({ name }) => clients.includes(name)),
    names: chosen('case', values.case, NAMES).filter((name) => !values.ci || name !== SLOW_CASE),
  }
}

async function run({ clients, names }: Options, results: Results): Promise<void> {
  const programs = buildAll(clients, results)
  const logs = createLogFolder('mqtt')
  const group = await Group.start({ mqtt: true, folder: logs, longElections: true })
  const agents = new Map(
    Array.from(programs, ([client, command]) => {
      const folder = join(logs, client.name)
      return [
        client,
        new Agent<Message>({ language: client.name, command, endpoints: '', tls: false, env: {}, folder }),
      ]
    }),
  )
  try {
    if (names.includes(EXAMPLE_CASE)) await runExample(group, results)
    const cases = CASES.filter(({ name }) => names.includes(name))
    await runCases({ group, agents, results }, cases)
  } finally {
    await Promise.all(Array.from(agents.values(), (agent) => agent.end()))
    await group.close()
    for (const { dataFolder } of group.members) rmSync(dataFolder, { recursive: true })
  }
}
