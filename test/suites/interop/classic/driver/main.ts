/** `npm run interop -- --classic`: the published classic clients against real broker groups. */
import { parseArgs } from 'node:util'
import { exitOnSignals } from '../../../../../harness/processes.ts'
import { chosen, EXIT_CODES, namedIn } from '../../driver/options.ts'
import { Results } from '../../driver/results.ts'
import { buildAll, createLogFolder, inTurn } from '../../driver/steps.ts'
import { CASES } from './cases.ts'
import { upgradeUnder } from './cases/upgrade.ts'
import { CLIENTS } from './clients.ts'
import { startCluster } from './cluster.ts'
import { runClient } from './runner.ts'

const CLIENTS_AT_ONCE = 3
const CURRENT_CLIENTS = CLIENTS.map(({ name }) => name).filter((name) => !name.endsWith('-old'))
const WRONG_USAGE = 64
/** The cases that never wait for a periodic task of the client. */
const CI_CASES =
  'send,fields,batch,lz4,resend,delay,push,orderly,filters,filter-change-push,to-grpc,from-grpc,namespace'

const USAGE = `npm run interop -- --classic [options]     the classic Remoting clients against groups of three
  --client java4,go    only these clients (${CLIENTS.map(({ name }) => name).join(', ')});
                       the old versions run only if they are named
  --old                without --client, the old versions too
  --case send,orderly  only these cases
  --ci                 the cases that CI runs
  --groups 2           two joined broker groups, with every topic on both (1)
  --auth               access control enforced, with a least-privilege user for each client
  --upgrade            instead of the cases, a rolling upgrade from the last release under the traffic of all clients
  --tls off|on|both    which connections the cases use (off)
  --list               print the cases as a Markdown table

${EXIT_CODES}`

type Options = ReturnType<typeof parseOptions>

// Exit handlers stop the servers, and the agents end with their standard input.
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
  if (options.help) console.log(USAGE)
  else if (options.list)
    console.log(
      [
        '| Case | Checks |',
        '|---|---|',
        ...CASES.map(({ name, about }) => `| \`${name}\` | ${about} |`),
      ].join('\n'),
    )
  else {
    const results = new Results()
    return results.conclude(run(options, results), options.named)
  }
  return 0
}

function parseOptions(args: string[]) {
  const flag = { type: 'boolean', default: false } as const
  const { values } = parseArgs({
    args,
    options: {
      classic: flag,
      ci: flag,
      old: flag,
      auth: flag,
      upgrade: flag,
      list: flag,
      help: flag,
      client: { type: 'string', default: 'all' },
      case: { type: 'string' },
      groups: { type: 'string', default: '1' },
      tls: { type: 'string', default: 'off' },
    },
  })
  const clients = chosen(
    'client',
    values.client === 'all' && !values.old ? CURRENT_CLIENTS.join(',') : values.client,
    CLIENTS.map(({ name }) => name),
  )
  const names = chosen(
    'case',
    values.case ?? (values.ci ? CI_CASES : 'all'),
    CASES.map(({ name }) => name),
  )
  const tls = { off: [false], on: [true], both: [false, true] }[values.tls]
  if (tls === undefined) throw new Error(`--tls is off, on or both, not ${values.tls}`)
  if (values.groups !== '1' && values.groups !== '2')
    throw new Error(`--groups is 1 or 2, not ${values.groups}`)
  const excluded = values.auth ? 'open' : 'auth'
  const cases = CASES.filter(({ name, when }) => names.includes(name) && when !== excluded)
  if (cases.length === 0) throw new Error(`these cases run only ${values.auth ? 'without' : 'with'} --auth`)
  return {
    ...values,
    named: { clients: namedIn(values.client), cases: namedIn(values.case ?? 'all') },
    clients: CLIENTS.filter(({ name }) => clients.includes(name)),
    cases,
    tls,
    groups: Number(values.groups),
  }
}

async function run(options: Options, results: Results): Promise<void> {
  const programs = [...buildAll(options.clients, results)]
  if (programs.length === 0) return
  const logs = createLogFolder('classic')
  const cluster = await startCluster(options, logs)
  try {
    for (const tls of options.tls) {
      const pass = {
        cluster,
        results,
        logs,
        tls,
        suffix: `${options.auth ? ' (auth)' : ''}${tls ? ' (TLS)' : ''}`,
      }
      if (options.upgrade) {
        await upgradeUnder(cluster, programs, ([client, command], traffic) =>
          runClient(pass, client, command, [traffic]),
        )
        continue
      }
      for (const alone of [false, true]) {
        const cases = options.cases.filter(({ when }) => (when === 'alone') === alone)
        await inTurn(programs, alone ? 1 : CLIENTS_AT_ONCE, ([client, command]) =>
          runClient(pass, client, command, cases),
        )
      }
    }
  } finally {
    await cluster.close()
  }
}
