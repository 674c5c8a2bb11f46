/** `npm run interop -- --deployed`: the official clients, set up as `init` advises, through the death of each member. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { Command } from 'commander'
import { exitOnSignals, track } from '../../../../harness/processes.ts'
import { sleep } from '../../../../harness/wait.ts'
import { Agent } from '../driver/agent.ts'
import { build, LANGUAGES } from '../driver/languages.ts'
import { chosen, namedIn } from '../driver/options.ts'
import { Results } from '../driver/results.ts'
import { createLogFolder, inTurn } from '../driver/steps.ts'
import { INIT_FLAGS, type Row, ROWS } from './rows.ts'
import { HOSTS, Site } from './site.ts'
import { type Activity, TOPIC, Traffic } from './traffic.ts'

const FORMS = [...new Set(ROWS.map(({ form }) => form))]
const NAMES = LANGUAGES.map(({ name }) => name)
const STARTS_AT_ONCE = 2
const WARM_UP_MS = 5_000
const ISOLATED = 'INTEROP_ISOLATED'

const options = new Command('npm run interop --')
  .option('--deployed', 'the official clients against the files of init; needs root')
  .option('--language <LIST>', NAMES.join(', '), 'all')
  .option('--form <LIST>', FORMS.join(', '), 'all')
  .option(
    '--down <SECONDS>',
    'how long each member stays dead; clients refresh routes every 30 s',
    Number,
    35,
  )
  .option('--ci', 'for a busy host: only require progress while a member is dead')
  .parse()
  .opts<{ language: string; form: string; down: number; ci?: true }>()
const [forms, names] = [chosen('form', options.form, FORMS), chosen('language', options.language, NAMES)]
const rows = ROWS.filter(({ form, language }) => forms.includes(form) && names.includes(language.name))
const results = new Results()

exitOnSignals()
if (process.env[ISOLATED] === undefined) {
  // Builds need the host's network.
  for (const { language } of rows) build(language)
  const namespaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']
  // The host's roots would take precedence over the certificate that Node's snippet names.
  const env = { ...process.env, GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: undefined, [ISOLATED]: '1' }
  const child = track(spawn('unshare', [...namespaces, ...process.argv], { stdio: 'inherit', env }))
  await once(child, 'exit')
  process.exit(child.exitCode ?? 1)
}
process.exit(
  await results.conclude(run(), { clients: namedIn(options.language), cases: namedIn(options.form) }),
)

interface Client {
  readonly row: Row
  readonly traffic: Traffic
  /** One entry for each killed member. */
  readonly pausesMs: Map<Activity, number>[]
}

async function run(): Promise<void> {
  const folder = createLogFolder('deployed')
  const site = new Site(folder)
  const readmes = new Map<string, string>()
  for (const kind of new Set(['name', ...rows.map(({ snippets }) => snippets)] as const))
    readmes.set(kind, await site.init(kind === 'name' ? 'conf' : kind, INIT_FLAGS[kind]))
  const snippetOf = ({ language, snippets }: Row): string =>
    new RegExp(`^${language.name}\\b.*\\n.*`, 'im').exec(readmes.get(snippets) ?? '')?.[0] ?? ''
  try {
    await site.open(/tls\.mode: (\w+)/.exec(rows.map(snippetOf).join())?.[1])
    await site.administer('topic', 'create', TOPIC)
    const clients: Client[] = []
    await inTurn(rows, STARTS_AT_ONCE, async (row) => {
      const tag = `${row.language.name}-${row.form}`
      const traffic = new Traffic(startAgent(row, snippetOf(row), site, join(folder, tag)), tag)
      await traffic.start(site.credentials, row.hasPush).then(
        () => clients.push({ row, traffic, pausesMs: [] }),
        (error: unknown) => report(row, [String(error)], 'at its start'),
      )
    })
    await sleep(WARM_UP_MS)
    // Killing every member in turn hits the leader, and the member of each connection.
    for (const host of HOSTS) {
      for (const { traffic } of clients) traffic.takePausesMs()
      await site.kill(host)
      await sleep(options.down * 1_000)
      for (const { traffic, pausesMs } of clients) pausesMs.push(traffic.takePausesMs())
      site.start(host)
      await site.healthy()
    }
    await Promise.all(clients.map(judge))
  } finally {
    await site.close()
  }
}

/** The endpoints, the use of TLS and the trusted certificates come only from the snippet. */
function startAgent({ language, endpoints }: Row, snippet: string, site: Site, folder: string): Agent {
  const [, variable, file = ''] = /([A-Z_]+)=([\w.]+\.crt)/.exec(snippet) ?? []
  const logging = Object.entries(language.env(folder, '')).filter(([, value]) => value !== '')
  return new Agent({
    language: language.name,
    command: build(language),
    endpoints: endpoints ?? /["']([^"']+:\d+)["']/.exec(snippet)?.[1] ?? '',
    tls: /(?:ssl|tls)\w*\W+true/i.test(snippet),
    env: {
      ...Object.fromEntries(logging),
      ...(variable !== undefined && { [variable]: site.path(file) }),
      ...(options.ci && { REQUEST_TIMEOUT_MS: '15000' }),
    },
    folder,
  })
}

async function judge({ row, traffic, pausesMs }: Client): Promise<void> {
  const faults: string[] = []
  await traffic.drain().catch((error: unknown) => faults.push(String(error)))
  const boundMs = Math.min(options.ci ? Infinity : row.pauseMsMax, options.down * 900)
  const measured = [...(pausesMs[0]?.keys() ?? [])].sort().map((activity) => {
    const each = pausesMs.map((one) => Math.round(one.get(activity) ?? Infinity))
    if (!each.every((ms) => ms <= boundMs)) faults.push(`${activity} paused for more than ${boundMs} ms`)
    return `${activity} ${each.join('/')}`
  })
  report(row, faults, `longest pause at each death, in ms: ${measured.join(', ')}`)
}

function report({ language, form }: Row, faults: readonly string[], facts: string): void {
  const [outcome, text] = [faults.length === 0 ? 'passed' : 'failed', [...faults, facts].join('; ')] as const
  results.add({ language: language.name, name: form, outcome, text, seconds: process.uptime() })
}
