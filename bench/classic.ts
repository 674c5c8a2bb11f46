/**
 * One Java send load against three members, Apache's DLedger and one Apache broker with SYNC_FLUSH. Each subject runs
 * alone, because idle Apache brokers use CPU time. The members run before, between and after the Apache subjects, so a
 * drift in the machine's speed shows in their range.
 */
import type { ChildProcess } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { rmSync } from 'node:fs'
import { access } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { startJava } from '../harness/java.ts'
import { killHard } from '../harness/processes.ts'
import { eventually } from '../harness/wait.ts'
import { startApache } from './classic/apache.ts'
import { startDledger } from './classic/dledger.ts'
import { chosen, COMMON_OPTIONS, withJava } from './classic/options.ts'
import type { Subject } from './classic/subject.ts'
import { cpuMicros } from './cpu.ts'
import { positive } from './options.ts'
import { median, printFigures, printTable, short, sum } from './report.ts'
import { spreadOf } from './rounds.ts'

const TOPIC = 'bench'
const BODY_BYTES = 1024
const IN_FLIGHT = { async: 256, sync: 64 } as const
const BROKER_JVM = ['-Xms2g', '-Xmx2g', '-XX:+UseG1GC']
/** After a pause the members' code is still compiled, and only the connections have to fill. */
const REWARM_SECONDS = 1

/** A line of Load.java. */
interface LoadResult {
  readonly sent: number
  readonly failed: number
  readonly seconds: number
  readonly p50Ms: number
  readonly p99Ms: number
}

/** CPU times are in microseconds per message. */
interface Round extends LoadResult {
  readonly leaderCpu: number
  readonly followersCpu: number
  readonly clientCpu: number
}

/** The one JVM that loads every subject. */
class Load {
  readonly process: ChildProcess
  readonly #events = new EventEmitter()

  constructor(classPath: string, home: string, mode: 'async' | 'sync') {
    const args = [
      '-Xms1g',
      '-Xmx1g',
      '-XX:+UseParallelGC',
      'Load',
      TOPIC,
      mode,
      `${IN_FLIGHT[mode]}`,
      `${BODY_BYTES}`,
    ]
    this.process = startJava(classPath, home, args, (line) => {
      if (line.startsWith('{')) this.#events.emit('result', JSON.parse(line))
    })
    this.process.once('exit', (code) => {
      if (code !== null) this.#events.emit('error', new Error(`the load exited with ${code}: see ${home}`))
    })
  }

  async run({ nameServer }: Subject, seconds: number): Promise<LoadResult> {
    this.process.stdin?.write(`${nameServer} ${Math.round(seconds * 1000)}\n`)
    const [result] = await once(this.#events, 'result')
    return result as LoadResult
  }
}

const { values } = parseArgs({
  options: {
    ...COMMON_OPTIONS,
    seconds: { type: 'string', default: '4' },
    rounds: { type: 'string', default: '3' },
    warm: { type: 'string', default: '30' },
    send: { type: 'string', default: 'async' },
    apache: { type: 'string', default: 'sync-flush,dledger' },
    profile: { type: 'string' },
  },
})
const seconds = positive('seconds', values.seconds)
const rounds = positive('rounds', values.rounds)
const warm = positive('warm', values.warm)
const [mode = 'async'] = chosen('send', values.send, ['async', 'sync'] as const)
const peers = values.apache === 'none' ? [] : chosen('apache', values.apache, ['sync-flush', 'dledger'])
const profile = values.profile === undefined ? undefined : resolve(values.profile)

await withJava(values, ['Load'], async (classPath, folder) => {
  const load = new Load(classPath, join(folder, 'load'), mode)
  const members = await startDledger('default', join(folder, 'members'), profilerOptions())
  await members.createTopic(TOPIC)
  // Node compiles hot code within seconds. A JVM broker needs the whole warm-up.
  const own = await measure(load, members, warm / 2)
  const results = new Map([[members.name, own]])
  for (const peer of peers) {
    const apache = await startApache(peer, { classPath, folder: join(folder, peer), jvm: BROKER_JVM })
    await apache.createTopic(TOPIC)
    results.set(apache.name, await measure(load, apache, warm))
    await apache.close()
    // Otherwise the kernel writes its dirty pages during the next subject's rounds.
    for (const node of apache.processes().keys()) {
      rmSync(join(folder, peer, `broker-${node}`, 'store'), { recursive: true, force: true })
    }
    own.push(...(await measure(load, members, REWARM_SECONDS)))
  }
  if (profile !== undefined) await writeProfile(load, members, profile)
  await Promise.all([members.close(), killHard(load.process)])
  printResults(results)
  for (const [name, runs] of [...results].slice(1)) {
    printFigures({ [`rate relative to ${name}`]: median(own.map(rateOf)) / median(runs.map(rateOf)) })
  }
})

async function measure(load: Load, subject: Subject, warmSeconds: number): Promise<Round[]> {
  await load.run(subject, warmSeconds)
  const measured: Round[] = []
  while (measured.length < rounds) {
    const leader = await subject.leader()
    const pids = [load.process, ...subject.processes()].map(({ pid = 0 }) => pid)
    const before = pids.map(cpuMicros)
    const result = await load.run(subject, seconds)
    const [clientCpu = 0, ...nodes] = pids.map((pid, n) => (cpuMicros(pid) - (before[n] ?? 0)) / result.sent)
    const leaderCpu = nodes[leader] ?? 0
    measured.push({ ...result, clientCpu, leaderCpu, followersCpu: sum(nodes) - leaderCpu })
    console.log(`${subject.name}: ${short(rateOf(result))} messages/s, ${result.failed} failed`)
  }
  return measured
}

function rateOf(result: LoadResult): number {
  return result.sent / result.seconds
}

function profilerOptions(): string[] {
  if (profile === undefined) return []
  const url = new URL('./classic/profiler.js', import.meta.url)
  url.searchParams.set('file', profile)
  return ['--import', url.href]
}

/** Profiles an extra round, so that sampling does not slow the measured ones. */
async function writeProfile(load: Load, members: Subject, file: string): Promise<void> {
  const leader = members.processes()[await members.leader()]
  rmSync(file, { force: true })
  leader?.kill('SIGUSR2')
  const { sent } = await load.run(members, 2 * seconds)
  leader?.kill('SIGUSR2')
  await eventually(() => access(file))
  console.log(`CPU profile of the leader over ${sent} messages: ${file}`)
}

function printResults(results: ReadonlyMap<string, readonly Round[]>): void {
  console.log(`${mode} sends of ${BODY_BYTES} bytes, ${IN_FLIGHT[mode]} in flight; CPU time is per message`)
  const columns = ['p50Ms', 'p99Ms', 'leaderCpu', 'followersCpu', 'clientCpu'] as const
  printTable(
    ['subject', 'messages/s', 'failed', 'p50 ms', 'p99 ms', 'leader µs', 'followers µs', 'client µs'],
    [...results].map(([name, all]) => [
      name,
      spreadOf(all.map(rateOf)),
      String(sum(all.map(({ failed }) => failed))),
      ...columns.map((column) => short(median(all.map((round) => round[column])))),
    ]),
  )
}
