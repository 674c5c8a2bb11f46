/** One group of this build against one of an earlier commit: rate and CPU time of sending, and of sending with consuming. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { projectFolder } from './children.ts'
import { type Cluster, loopbackPlaces, startMembers } from './cluster.ts'
import { type BenchOptions, withOptions } from './options.ts'
import { median, printTable, short, sum } from './report.ts'
import { interleave, ratiosOf, spreadOf } from './rounds.ts'
import { runFlow } from './run-flow.ts'
import { runLoad } from './run-load.ts'

const MEMBERS = 3
const LOADS = [
  ['send', send],
  ['send, receive and acknowledge', flow],
] as const

interface Run {
  readonly perSecond: number
  /** Of all members together. */
  readonly cpuMicros: number
  readonly failed: number
}

await withOptions({ seconds: 3, rounds: 7 }, async (options) => {
  if (options.baseline === '') throw new Error('--baseline names the directory of the build to compare with')
  const baseline = resolve(options.baseline)
  if (options.commit !== '') build(options.commit, baseline)
  if (!existsSync(join(baseline, 'dist'))) throw new Error(`${baseline} has no build: add --commit REF`)
  const groups: Cluster[] = []
  for (const [name, root] of Object.entries({ baseline, current: projectFolder() })) {
    const program = (): string[] => [join(root, 'bin', 'dledger.cjs')]
    groups.push(await startMembers(await loopbackPlaces(MEMBERS), join(options.folder, name), { program }))
  }
  const rows: string[][] = []
  for (const [name, measure] of LOADS) {
    for (const group of groups) await group.createTopic(measure.name)
    const [before = [], now = []] = await interleave(groups, options.rounds, (group) =>
      measure(group, options),
    )
    const cells = (field: 'perSecond' | 'cpuMicros'): string[] => {
      const [references, values] = [before.map((run) => run[field]), now.map((run) => run[field])]
      return [
        `${short(median(references))}, ${short(median(values))}`,
        spreadOf(ratiosOf(values, references)),
      ]
    }
    const failed = sum([...before, ...now].map((run) => run.failed))
    rows.push([name, ...cells('perSecond'), ...cells('cpuMicros'), String(failed)])
  }
  await Promise.all(groups.map((group) => group.close()))
  printTable(['baseline, current', 'messages/s', 'ratio', 'CPU µs per message', 'ratio', 'failed'], rows)
})

async function send(group: Cluster, { seconds, warm }: BenchOptions): Promise<Run> {
  const addresses = [(await group.healthy()).clientAddress]
  const plan = { addresses, topic: send.name, seconds, warmSeconds: warm }
  const { load, cpuMicrosPerMessage } = await runLoad(plan, group.pids())
  return { perSecond: load.messagesPerSecond, cpuMicros: sum(cpuMicrosPerMessage), failed: load.failed }
}

async function flow(group: Cluster, { seconds, warm }: BenchOptions): Promise<Run> {
  const address = (await group.healthy()).clientAddress
  const run = await runFlow({ address, topic: flow.name, seconds, warm }, group.pids())
  return {
    perSecond: run.flow.ackedPerSecond,
    cpuMicros: sum(run.cpuMicrosPerMessage),
    failed: run.flow.failed,
  }
}

/** Compiles and bundles a commit as `npm run build` does, with the installed packages. */
function build(commit: string, folder: string): void {
  mkdirSync(folder, { recursive: true })
  if (readdirSync(folder).length > 0)
    throw new Error(`--commit needs an empty directory, and ${folder} is not`)
  const root = projectFolder()
  const run = (program: string, ...args: readonly string[]): void =>
    void execFileSync(program, args, { cwd: folder, stdio: 'inherit' })
  run('git', '-C', root, 'archive', '-o', join(folder, 'sources.tar'), commit)
  run('tar', '-xf', 'sources.tar')
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  run(
    process.execPath,
    join('node_modules', 'typescript', 'bin', 'tsc'),
    '-p',
    'tsconfig.build.json',
    '--outDir',
    'dist',
  )
  run(process.execPath, join('scripts', 'bundle.mjs'), 'dist')
}
