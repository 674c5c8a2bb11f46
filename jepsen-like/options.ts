/** The options of a run. */
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { BOUNDARIES } from './cluster/aging.ts'
import { GROUP_FAULTS } from './groups/faults.ts'
import { FAULTS } from './nemesis/faults.ts'
import { HALF_WORKING_FAULTS } from './nemesis/half-working-faults.ts'
import { PROCESS_FAULTS } from './nemesis/process-faults.ts'
import { SITE_FAULTS } from './sites/faults.ts'
import type { SiteCount } from './sites/layout.ts'
import { isClassic, isStore, isStream, WORKLOADS } from './workloads/all.ts'
import { FAILOVER } from './workloads/failover.ts'

export const USAGE = `npm run jepsen -- [options]      one run: a group of three, clients, faults, a verdict
  --time 60          seconds of load and faults
  --seed 7           what happens when; without it a new one
  --nemesis all      kinds of faults, with commas; none for a quiet run. With a plus between them they are
                     always at work together: kill-leader+isolate-follower. half-working stands for every
                     black-hole, lossy, trickle and stall fault, and slow-all
  --once             injects each kind once, in quick succession, however long that takes
  --workload queue   workloads, with commas, each with a history of its own; all leaves out mqtt, jms, failover, the stores, the classic ones and those that fill the log
  --rate 300         sends a second of each workload
  --sites 2          three voters and three standbys on two sites, or with 3, five voters on three sites. The faults
                     are those of sites; kills, restarts and pauses can be named too
  --start-near 2^31  log index, log position, term, queue offsets and ids start just below 2^31, or 2^32
  --secure           authentication, TLS on every port and namespace isolation; also for all runs of a campaign
  --folder PATH      where the folder of the run is made ($KEPT_LOGS, or jepsen-runs)
  --build PATH       the members run the build of the broker in this folder
  --nodes PATH       a group that runs on other hosts: the directory of init, a profile, or the fault scripts' file
                     of hosts. Only its network is broken
  --upgrade-from REF the members begin with what this commit, branch or tag holds, or the build in this folder, for
                     rolling-upgrade; without it with the last release in releases.json
  --ci               for shared machines: writes must resume, but a pause beyond its bound is only reported,
                     and so is a coverage target that a campaign misses
npm run jepsen -- --list         the kinds of faults and the workloads
npm run jepsen -- silent-leader [--rounds 10]
                                 how long writes pause when the leader falls silent
npm run jepsen -- groups [--members 3] [--time 60] [--nemesis all] [--once] [--seed 7] [--rate 300]
                                 queue, fifo, forward and classic-pull on several broker groups of 1 or 3 members:
                                 each fault once, and more outages until the time is over
npm run jepsen -- broken [--only NAME,NAME] [--files src/FILE,src/FILE]
                                 breaks builds with a known bug each, every one of which must be caught
npm run jepsen -- campaign [--seed 7] [--runs 25] [--sample N]
                                 many short runs, all kinds of faults and workloads;
                                 --sample runs only N of them, evenly spaced, and judges no totals
npm run jepsen -- clean          removes what killed runs left behind

The exit code is 0 for true, 1 for false, 2 for unknown, 64 for wrong usage. An unknown run is repeated once.
`

export interface RunOptions {
  readonly seconds: number
  readonly seed: number
  readonly faults: readonly string[]
  readonly workloads: readonly string[]
  readonly rate: number
  readonly rounds: number
  /** The members per broker group in a multi-group run. */
  readonly members: number
  readonly sites: SiteCount
  readonly runs: number
  /** How many of a campaign's runs are executed; at least `runs` means all. */
  readonly sample: number
  readonly folder: string
  readonly ci: boolean
  readonly once: boolean
  /** The group enforces authentication, requires TLS and isolates namespaces. */
  readonly secure: boolean
  /** The build directory, or empty for this project's build. */
  readonly build: string
  /** The directory, profile or file of hosts of an existing group, or empty if the run starts its own. */
  readonly nodes: string
  /** Empty when nothing is upgraded. */
  readonly upgradeFrom: string
  /** A key of `BOUNDARIES`; empty for a group whose counters start at zero. */
  readonly startNear: string
  /** Comma-separated substrings that select broken builds by name. */
  readonly only: string
  /** Comma-separated paths that select broken builds by the files that they edit. */
  readonly files: string
}

const PROGRAMS = ['run', 'silent-leader', 'groups', 'broken', 'campaign'] as const

export type Command =
  | { readonly type: (typeof PROGRAMS)[number]; readonly options: RunOptions }
  | { readonly type: 'list' }
  | { readonly type: 'clean' }

/** Returns the parsed command, or an error message. */
export function commandOf(args: readonly string[]): Command | string {
  try {
    const { values, positionals } = parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        time: { type: 'string', default: '60' },
        seed: { type: 'string' },
        nemesis: { type: 'string', default: 'all' },
        workload: { type: 'string' },
        members: { type: 'string' },
        sites: { type: 'string', default: '1' },
        rate: { type: 'string', default: '300' },
        rounds: { type: 'string', default: '10' },
        runs: { type: 'string', default: '25' },
        sample: { type: 'string' },
        once: { type: 'boolean', default: false },
        secure: { type: 'boolean', default: false },
        build: { type: 'string', default: '' },
        nodes: { type: 'string', default: '' },
        'upgrade-from': { type: 'string', default: '' },
        'start-near': { type: 'string', default: '' },
        files: { type: 'string', default: '' },
        only: { type: 'string', default: '' },
        folder: { type: 'string', default: process.env['KEPT_LOGS'] ?? 'jepsen-runs' },
        ci: { type: 'boolean', default: false },
        list: { type: 'boolean', default: false },
      },
    })
    const [word = 'run', ...more] = positionals
    if (more.length > 0) throw new Error(`${more.join(' ')}: what is that?`)
    if (values.list) return { type: 'list' }
    if (word === 'clean') return { type: 'clean' }
    const type = PROGRAMS.find((program) => program === word)
    if (type === undefined) throw new Error(`there is no '${word}'`)
    if (values.secure && (values.nodes !== '' || (type !== 'run' && type !== 'campaign')))
      throw new Error('--secure is for a run or a campaign that starts its own members')
    if (type === 'campaign' && values.nemesis.includes('+'))
      throw new Error('faults of a campaign cannot be combined with a plus')
    if (type === 'groups') checkGroupsOptions(values)
    else if (values.members !== undefined) throw new Error('--members is for a run on several groups')
    const sites = sitesOf(type, values)
    const options: RunOptions = {
      seconds: positive('time', values.time),
      seed: values.seed === undefined ? newSeed() : positive('seed', values.seed),
      sites,
      faults:
        sites > 1
          ? siteFaultsOf(sites, values)
          : chosen(
              'fault',
              values.nemesis.replace(
                /(?<=^|,)half-working(?=,|$)/g,
                HALF_WORKING_FAULTS.map(({ name }) => name).join(),
              ),
              (type === 'groups' ? GROUP_FAULTS : FAULTS).map((fault) => fault.name),
            ),
      workloads: workloadsOf(
        values.workload ?? (type === 'groups' ? 'queue,fifo,forward,classic-pull' : 'queue'),
        values,
      ),
      rate: positive('rate', values.rate),
      rounds: positive('rounds', values.rounds),
      members: Number(values.members ?? 3),
      runs: positive('runs', values.runs),
      sample: positive('sample', values.sample ?? values.runs),
      folder: values.folder,
      ci: values.ci,
      once: values.once,
      secure: values.secure,
      build: values.build === '' ? '' : resolve(values.build),
      nodes: values.nodes === '' ? '' : resolve(values.nodes),
      upgradeFrom: values['upgrade-from'],
      startNear: boundaryOf(values['start-near'], values.nodes),
      only: values.only,
      files: values.files,
    }
    return { type, options }
  } catch (error) {
    return (error as Error).message
  }
}

/** Whether a run has `--nemesis all`, which asks for as many faults as its host and its time allow. */
export function hasAllFaults({ faults }: RunOptions): boolean {
  return faults.join() === FAULTS.map(({ name }) => name).join()
}

/** The command line that repeats a run. */
export function commandLine(options: RunOptions): string {
  const { seconds, seed, faults, workloads, rate, once, build, nodes, upgradeFrom, startNear } = options
  const nemesis = hasAllFaults(options) ? 'all' : faults.join(',') || 'none'
  const more = [
    ...(once ? ['--once'] : []),
    ...(options.sites > 1 ? [`--sites ${options.sites}`] : []),
    ...(options.secure ? ['--secure'] : []),
    ...(startNear === '' ? [] : [`--start-near ${startNear}`]),
    ...(build === '' ? [] : [`--build ${build}`]),
    ...(nodes === '' ? [] : [`--nodes ${nodes}`]),
    ...(upgradeFrom === '' ? [] : [`--upgrade-from ${upgradeFrom}`]),
    ...(options.ci ? ['--ci'] : []),
  ]
  const line = `npm run jepsen -- --time ${seconds} --seed ${seed} --nemesis ${nemesis} --workload ${workloads.join(',')} --rate ${rate}`
  return [line, ...more].join(' ')
}

/** The command line that repeats a run on several broker groups. */
export function commandLineOfGroups({
  members,
  seconds,
  seed,
  faults,
  rate,
  once,
  build,
  ci,
}: RunOptions): string {
  const line = `npm run jepsen -- groups --members ${members} --time ${seconds} --seed ${seed} --nemesis ${faults.join(',') || 'none'} --rate ${rate}`
  return [
    line,
    ...(once ? ['--once'] : []),
    ...(build === '' ? [] : [`--build ${build}`]),
    ...(ci ? ['--ci'] : []),
  ].join(' ')
}

/** The command line that repeats `broken` or `campaign`. */
export function commandLineOfMany(name: 'broken' | 'campaign', options: RunOptions): string {
  const { seed, rate, runs, sample, only, files, ci, upgradeFrom } = options
  const own = name === 'campaign' ? [`--runs ${runs}`] : only === '' ? [] : [`--only ${only}`]
  const more = [
    ...own,
    ...(files === '' ? [] : [`--files ${files}`]),
    ...(hasAllFaults(options) ? [] : [`--nemesis ${options.faults.join(',') || 'none'}`]),
    ...(options.build === '' ? [] : [`--build ${options.build}`]),
    ...(upgradeFrom === '' ? [] : [`--upgrade-from ${upgradeFrom}`]),
    ...(name === 'campaign' && sample < runs ? [`--sample ${sample}`] : []),
    ...(options.secure ? ['--secure'] : []),
    ...(ci ? ['--ci'] : []),
  ]
  return [`npm run jepsen -- ${name} --seed ${seed} --rate ${rate}`, ...more].join(' ')
}

function checkGroupsOptions(values: Readonly<Record<string, string | boolean | undefined>>): void {
  const foreign = ['workload', 'nodes', 'upgrade-from', 'start-near'].find((name) => Boolean(values[name]))
  if (foreign !== undefined) throw new Error(`--${foreign} is not for a run on several groups`)
  const { members = '3', nemesis } = values
  if (members !== '1' && members !== '3') throw new Error(`--members is 1 or 3, not ${members}`)
  const faults = String(nemesis).split(',')
  if (faults.some((name) => name.includes('+')))
    throw new Error('faults of groups cannot be combined with a plus')
  if (faults.includes('drain-group') && !faults.includes('add-group'))
    throw new Error('drain-group needs add-group')
}

function sitesOf(program: string, values: Readonly<Record<string, string | boolean | undefined>>): SiteCount {
  const sites = Number(values['sites'])
  if (sites === 1) return sites
  if (sites !== 2 && sites !== 3) throw new Error(`--sites is 1, 2 or 3, not ${values['sites']}`)
  if (program !== 'run') throw new Error(`--sites is not for ${program}`)
  const foreign = ['secure', 'nodes', 'upgrade-from', 'start-near'].find((name) => Boolean(values[name]))
  if (foreign !== undefined) throw new Error(`--${foreign} is not for a run on several sites`)
  return sites
}

function siteFaultsOf(
  sites: SiteCount,
  { nemesis, workload }: { nemesis: string; workload?: string },
): string[] {
  const ofTwo = workload === FAILOVER.name ? 'failover workload' : 'two sites'
  const own = SITE_FAULTS.filter(({ needs }) => needs === (sites === 2 ? ofTwo : 'three sites'))
  // Two members are no majority here, and no older build knows sites.
  const others = PROCESS_FAULTS.filter(
    ({ target, needs }) => target !== 'majority' && needs === 'own members',
  )
  const known = nemesis === 'all' ? own : [...SITE_FAULTS, ...others]
  return chosen(
    'fault',
    nemesis,
    known.map(({ name }) => name),
  )
}

function chosen(what: string, text: string, known: readonly string[]): string[] {
  if (text === 'all') return [...known]
  if (text === 'none') return []
  const names = text.split(',')
  const strange = names.flatMap((name) => name.split('+')).find((name) => !known.includes(name))
  if (strange !== undefined) throw new Error(`there is no ${what} '${strange}': ${known.join(', ')}`)
  return names
}

function workloadsOf(
  text: string,
  values: {
    readonly nodes: string
    readonly secure: boolean
    readonly sites: string
    readonly 'upgrade-from': string
  },
): string[] {
  const { nodes, secure } = values
  const needsSetup = (name: string): boolean => isClassic(name) || isStream(name) || isStore(name)
  const filling = WORKLOADS.filter(({ fillsLog }) => fillsLog).map(({ name }) => name)
  const names = chosen(
    'workload',
    text,
    WORKLOADS.map(({ name }) => name),
  )
  if (text === 'all') return names.filter((name) => !filling.includes(name) && !needsSetup(name))
  if (names.includes(FAILOVER.name)) {
    if (names.length > 1 || values.sites !== '2')
      throw new Error(
        'the workload failover needs --sites 2, and runs alone because the others allow no loss',
      )
    return names
  }
  const [first, second] = names.filter((name) => filling.includes(name))
  if (second !== undefined)
    throw new Error(`the workloads ${first} and ${second} both fill the log: choose one`)
  if (first !== undefined && nodes !== '')
    throw new Error(`the workload ${first} reads the members' files, so it cannot run with --nodes`)
  const own = names.find(needsSetup)
  if (own === undefined) return names
  if (nodes !== '' || secure) throw new Error(`the workload ${own} cannot run with --nodes or --secure`)
  const recent = names.find((name) => isStream(name) || isStore(name))
  if (recent !== undefined && values['upgrade-from'] !== '')
    throw new Error(`the workload ${recent} cannot run with --upgrade-from`)
  // The write pause is measured on the first history. That of these clients depends on when they try another member.
  return [...new Set(['queue', ...names])]
}

function boundaryOf(text: string, nodes: string): string {
  if (text === '') return text
  if (!BOUNDARIES.has(text))
    throw new Error(`--start-near is ${[...BOUNDARIES.keys()].join(' or ')}, not ${text}`)
  if (nodes !== '')
    throw new Error("--start-near rewrites the members' files, so it cannot be used with --nodes")
  return text
}

function positive(name: string, text: string): number {
  const value = Number(text)
  if (!(value > 0)) throw new Error(`--${name} is a number above 0, not ${text}`)
  return value
}

function newSeed(): number {
  return 1 + Math.floor(Math.random() * 1_000_000)
}
