/** `npm run interop -- --failover`: how long stock classic clients pause when the member that they use fails. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { exitOnSignals, tailOf, track } from '../../../../../harness/processes.ts'
import { chosen } from '../../driver/options.ts'
import { Results } from '../../driver/results.ts'
import { buildAll, createLogFolder } from '../../driver/steps.ts'
import { CLIENTS } from '../driver/clients.ts'
import { BATCHES, type ClientResult, type Row, type RowPlan, type RowResult } from './rows.ts'

const LIBRARIES = ['java4', 'java5', 'go']
const ROWS = BATCHES.flat().map(({ name }) => name)
const PROGRAMS = ['unshare', 'ip', 'arping', 'unbound', 'haproxy']
const ROW_MS_MAX = 600_000
/** Far above what is measured, and below the 30 s that a client waits without help. */
const PAUSE_MS_MAX = 20_000
const WRONG_USAGE = 64
const UNAVAILABLE = 69

const USAGE = `npm run interop -- --failover [options]     classic clients through the loss of a member; needs root
  --client java4,go    only these clients (${LIBRARIES.join(', ')})
  --row name-kill      only these rows (${ROWS.join(', ')})

A row fails if an acknowledged message is lost, or if a client pauses for ${PAUSE_MS_MAX / 1_000} s after a kill or a stop
without overload. ".ci/with-tools failover COMMAND" supplies ${PROGRAMS.slice(2).join(', ')}.`

exitOnSignals()
process.exit(await main(process.argv.slice(2)))

async function main(args: string[]): Promise<number> {
  let options: ReturnType<typeof parseOptions>
  try {
    options = parseOptions(args)
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${USAGE}`)
    return WRONG_USAGE
  }
  if (options.help) {
    console.log(USAGE)
    return 0
  }
  const missing = PROGRAMS.filter((program) => spawnSync('sh', ['-c', `command -v ${program}`]).status !== 0)
  if (process.getuid?.() !== 0 || missing.length > 0) {
    console.error(`FAIL failover: the lab needs ${missing.join(', ') || 'root'}.\n\n${USAGE}`)
    return UNAVAILABLE
  }
  const results = new Results()
  return results.conclude(run(options.clients, options.rows, results), { cases: options.rows })
}

function parseOptions(args: string[]) {
  const [flag, list] = [{ type: 'boolean' }, { type: 'string', default: 'all' }] as const
  const { values } = parseArgs({ args, options: { failover: flag, help: flag, client: list, row: list } })
  return {
    ...values,
    clients: chosen('client', values.client, LIBRARIES),
    rows: chosen('row', values.row, ROWS),
  }
}

async function run(clients: readonly string[], rows: readonly string[], results: Results): Promise<void> {
  const built = buildAll(
    CLIENTS.filter(({ name }) => clients.includes(name)),
    results,
  )
  if (built.size < clients.length) return
  const agents = Array.from(built, ([{ name }, command]) => [name, command] as const)
  const logs = createLogFolder('failover')
  const table = [
    '| Row | Client | Plain send | Selector send | Concurrent consumer | Orderly consumer | Failed sends | Duplicates | Lost |',
    '|---|---|---|---|---|---|---|---|---|',
  ]
  for (const batch of BATCHES) {
    const lines = batch
      .filter(({ name }) => rows.includes(name))
      .map(async (row) => {
        const started = performance.now()
        const report = (isPassed: boolean, detail: string): void => {
          const seconds = (performance.now() - started) / 1_000
          results.add({
            language: 'lab',
            name: row.name,
            outcome: isPassed ? 'passed' : 'failed',
            text: detail,
            seconds,
          })
        }
        try {
          const result = await runRow({ row, agents, folder: join(logs, row.name) })
          const faults = result.clients.flatMap((client) => faultsOf(row, client))
          const { acknowledged, moves, loadAverage } = result
          const facts = `${acknowledged} messages, ${moves} address moves, load average ${loadAverage.toFixed(1)}`
          report(faults.length === 0, [...faults, facts].join('; '))
          return result.clients.map((client) => tableLine(row, client))
        } catch (error) {
          report(false, (error as Error).message)
          return []
        }
      })
    table.push(...(await Promise.all(lines)).flat())
  }
  console.log(`\nThe longest pauses:\n\n${table.join('\n')}`)
}

async function runRow(plan: RowPlan): Promise<RowResult> {
  mkdirSync(plan.folder)
  const logFile = join(plan.folder, 'row.log')
  const log = openSync(logFile, 'a')
  const namespaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']
  const script = fileURLToPath(new URL('run-row.ts', import.meta.url))
  const child = spawn('unshare', [...namespaces, process.execPath, script, JSON.stringify(plan)], {
    stdio: ['ignore', 'pipe', log],
    timeout: ROW_MS_MAX,
    killSignal: 'SIGKILL',
  })
  closeSync(log)
  const [output] = await Promise.all([child.stdout && text(child.stdout), once(track(child), 'close')])
  for (const id of [1, 2, 3]) rmSync(join(plan.folder, `data-${id}`), { recursive: true, force: true })
  if (child.exitCode !== 0) throw new Error(`the row did not finish:\n${tailOf(logFile, 15)}`)
  return JSON.parse(output ?? '') as RowResult
}

function pausesOf({ plainMs, selectorMs, concurrentMs, orderlyMs }: ClientResult): number[] {
  return [plainMs, selectorMs, concurrentMs, orderlyMs]
}

function faultsOf(row: Row, result: ClientResult): string[] {
  const isBounded = row.fault !== 'silent' && row.isOverloaded !== true
  const pauseMs = Math.max(...pausesOf(result))
  return [
    ...(result.lost > 0 ? [`${result.client} lost ${result.lost} messages`] : []),
    ...(isBounded && pauseMs >= PAUSE_MS_MAX ? [`${result.client} paused for ${pauseMs} ms`] : []),
  ]
}

function tableLine(row: Row, result: ClientResult): string {
  const pauses = pausesOf(result).map((ms) => `${(ms / 1_000).toFixed(1)} s`)
  return `| ${[row.name, result.client, ...pauses, result.failedSends, result.duplicates, result.lost].join(' | ')} |`
}
