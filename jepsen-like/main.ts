/**
 * `npm run jepsen`: creates a run's network namespaces, executes the run in the clients' namespace, and always cleans
 * up. If this process is killed, the reaper cleans up; if that is killed too, the next invocation does.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { apacheJars } from '../harness/java.ts'
import { projectFolder } from '../harness/processes.ts'
import { messageOf } from '../src/base/errors.ts'
import { breakAll } from './broken/broken.ts'
import { withOlder } from './builds/build.ts'
import { campaign } from './campaign/campaign.ts'
import { buildPorcupine } from './checkers/counters.ts'
import { makeNamespaces, noNamespaces } from './cluster/namespaces.ts'
import { markChildren } from './cluster/processes.ts'
import { GROUP_FAULTS } from './groups/faults.ts'
import { hostCountOf } from './groups/topology.ts'
import { removeLeftovers, startReaper } from './cleanup.ts'
import { FAULTS } from './nemesis/faults.ts'
import { commandLine, commandLineOfMany, commandOf, type RunOptions, USAGE } from './options.ts'
import { endRuns } from './many/child-run.ts'
import { failuresOf, type Outcome, resultText, withOneRepeat } from './outcome.ts'
import type { RunPlace } from './place.ts'
import { readNodes } from './remote.ts'
import { readSummary } from './report/summary.ts'
import { healNow } from './scripts.ts'
import { generateSecurity } from './security.ts'
import { SITE_FAULTS } from './sites/faults.ts'
import { LAYOUTS } from './sites/layout.ts'
import { isStore, WORKLOADS } from './workloads/all.ts'
import { CLASSIC_ORDERLY } from './workloads/classic/orderly.ts'

const WRONG_USAGE = 64
const PARENT_WATCH_MS = 500

/** The process of the run in progress. */
let child: ChildProcess | undefined

const command = commandOf(process.argv.slice(2))
if (typeof command === 'string') {
  console.error(`${command}\n\n${USAGE}`)
  process.exitCode = WRONG_USAGE
} else if (command.type === 'list') list()
else if (command.type === 'clean') clean()
else if (command.type === 'broken') await many('broken', breakAll, command.options)
else if (command.type === 'campaign') await many('campaign', campaign, command.options)
else await supervise(command.type, command.options)

function list(): void {
  const width = Math.max(...[...FAULTS, ...GROUP_FAULTS, ...WORKLOADS].map(({ name }) => name.length)) + 2
  console.log('faults (what they need)')
  for (const { name, needs } of [...FAULTS, ...SITE_FAULTS])
    console.log(`  ${name.padEnd(width)}${needs === 'nothing' ? '' : needs}`)
  console.log('faults of a run on several groups')
  for (const { name, about } of GROUP_FAULTS) console.log(`  ${name.padEnd(width)}${about}`)
  console.log('workloads')
  for (const { name, about } of WORKLOADS) console.log(`  ${name.padEnd(width)}${about}`)
}

function clean(): void {
  for (const name of removeLeftovers()) console.log(`removed the namespace ${name} and ended what ran in it`)
}

/** Executes many runs, each with its own supervisor. First prints the command that repeats them. */
async function many(
  name: 'broken' | 'campaign',
  program: (folder: string, options: RunOptions) => Promise<number>,
  options: RunOptions,
): Promise<void> {
  clean()
  const stopReaper = startReaper('')
  markChildren()
  onEndSignal(endRuns)
  process.exitCode = 1
  process.on('exit', () => {
    removeLeftovers(process.pid)
    stopReaper()
  })
  console.log(`again: ${commandLineOfMany(name, options)}`)
  process.exitCode = await program(newFolder(options), options)
}

async function supervise(program: string, asked: RunOptions): Promise<void> {
  // An older build may predate the security settings, so a secure run upgrades only from an explicit build.
  const options = program === 'run' && !asked.secure ? withOlder(asked, projectFolder()) : asked
  // The clients' namespace cannot reach a Maven repository or a Go module proxy.
  if (options.workloads.includes(CLASSIC_ORDERLY.name)) await apacheJars('')
  if (options.workloads.some(isStore)) buildPorcupine()
  // Ctrl-C may also reach the child. This process exits after the child does.
  onEndSignal((signal) => (child === undefined ? process.exit(1) : child.kill(signal)))
  let attempts = 0
  const attempt = (): Promise<Outcome> => {
    if (attempts++ > 0) console.log('\nthe verdict is unknown, so the run is repeated once')
    return execute(program, options)
  }
  // A run without faults is always unknown.
  const outcome = await (options.faults.length === 0 ? attempt() : withOneRepeat(attempt))
  process.exitCode = outcome.code
  if (program === 'silent-leader') return
  const passed = outcome.summary?.judgements.filter(({ verdict }) => verdict === true).length ?? 0
  console.log(resultText(passed, failuresOf(outcome)))
}

/** Executes the run once, in a new directory and new namespaces, and cleans up. */
async function execute(program: string, options: RunOptions): Promise<Outcome> {
  const isElsewhere = options.nodes !== ''
  // The mark must be set before the environment of the run is copied.
  markChildren()
  const remote = isElsewhere ? await readNodes(options.nodes).catch(refuse) : undefined
  const why = isElsewhere ? 'the group runs elsewhere' : noNamespaces()
  if (why !== '' && !isElsewhere)
    console.error(`${why}: the members are on loopback, faults of network and disks are left out`)
  clean()
  const folder = newFolder(options)
  const nodesFile = why === '' || isElsewhere ? join(folder, 'nodes') : ''
  const stopReaper = startReaper(isElsewhere ? nodesFile : '')
  const cleanUp = (): void => {
    if (isElsewhere && existsSync(nodesFile)) healNow(nodesFile)
    // The summary ends with the same line; a run that failed before has none.
    if (program === 'run' && !existsSync(join(folder, 'summary.txt'))) {
      console.error(`the run ended without a verdict: see ${folder}\nagain: ${commandLine(options)}`)
    }
    removeLeftovers(process.pid)
    stopReaper()
  }
  process.on('exit', cleanUp)
  const spaces =
    why === ''
      ? makeNamespaces(
          program === 'groups' ? hostCountOf(options.members) : LAYOUTS[options.sites].sites.length,
        )
      : undefined
  const nodesText = remote?.text ?? spaces?.nodesText
  if (nodesText !== undefined) writeFileSync(nodesFile, nodesText)
  // Heal any faults left by a run whose machine lost power.
  if (isElsewhere) healNow(nodesFile)
  const clientHost = spaces?.clientHost ?? '127.0.0.1'
  const hosts = [clientHost, ...(spaces?.members ?? []).map(({ host }) => host)]
  const security = options.secure ? await generateSecurity(folder, hosts) : undefined
  const place: RunPlace = {
    members: spaces?.members,
    clientHost,
    nodesFile,
    folder,
    options,
    secureConfig: security?.config,
  }
  const file = fileURLToPath(new URL(`./${program}.ts`, import.meta.url))
  const line = [...(spaces?.clientPrefix ?? []), process.execPath, file, JSON.stringify(place)]
  child = spawn(line[0] ?? '', line.slice(1), { stdio: 'inherit', env: (security ?? remote)?.environment })
  const code = await new Promise<number | null>((resolve) => child?.once('exit', resolve))
  child = undefined
  process.off('exit', cleanUp)
  cleanUp()
  return { code: code ?? 1, summary: readSummary(folder) }
}

function refuse(error: unknown): never {
  console.error(`--nodes: ${messageOf(error)}`)
  return process.exit(WRONG_USAGE)
}

/** Installs the termination handler. The process keeps running until its children exit, and then cleans up. */
function onEndSignal(act: (signal: NodeJS.Signals) => void): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, act)
  // npm passes a signal to its shell only, which may end without passing it on.
  if (process.env['npm_lifecycle_event'] === undefined) return
  const parent = process.ppid
  const watch = setInterval(() => {
    if (process.ppid === parent) return
    clearInterval(watch)
    act('SIGTERM')
  }, PARENT_WATCH_MS)
  watch.unref()
}

/** `jepsen-runs/2026-01-31-120000-seed-7-x1y2z3`. */
function newFolder({ folder, seed }: RunOptions): string {
  mkdirSync(folder, { recursive: true })
  const time = new Date().toISOString().slice(0, 19).replace('T', '-').replaceAll(':', '')
  return resolve(mkdtempSync(join(folder, `${time}-seed-${seed}-`)))
}
