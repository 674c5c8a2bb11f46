/** Persistent JMS sends with consumption: one Java load against three members and against one ActiveMQ Artemis, in turns. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Group } from '../../harness/group.ts'
import { compileJava, mavenJars, startJava } from '../../harness/java.ts'
import { freePort } from '../../harness/ports.ts'
import { killHard, projectFolder, tailOf } from '../../harness/processes.ts'
import { cpuMicros } from '../meters/cpu.ts'
import { profileMembers, profilerArguments } from '../meters/cpu-profile.ts'
import { writeFigures } from '../support/figures.ts'
import { positive } from '../support/options.ts'
import { median, printTable, short, sum } from '../support/report.ts'
import { interleave, ratiosOf, spreadOf } from '../support/rounds.ts'

const SHAPES = [
  { name: '16 blocking producers', queue: 'blocking', producers: 16, window: 1 },
  { name: '4 producers, 64 in flight each', queue: 'pipelined', producers: 4, window: 64 },
] as const
const SOURCES = join(projectFolder(), 'bench', 'jms')

interface Broker {
  readonly name: string
  readonly addresses: readonly string[]
  readonly pids: readonly number[]
}

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '4' },
    rounds: { type: 'string', default: '3' },
    warm: { type: 'string', default: '30' },
    'buffer-micros': { type: 'string', default: '100' },
    folder: { type: 'string' },
    out: { type: 'string', default: '' },
    profile: { type: 'string' },
  },
})
const seconds = positive('seconds', values.seconds)
const rounds = positive('rounds', values.rounds)
const warm = positive('warm', values.warm)
const bufferNanos = Math.round(1_000 * positive('buffer-micros', values['buffer-micros']))

const folder = mkdtempSync(join(values.folder ?? tmpdir(), 'dledger-bench-'))
const jars = await mavenJars(join(SOURCES, 'pom.xml'), 'artemis')
const sources = ['Artemis.java', 'Load.java'].map((name) => join(SOURCES, name))
const classPath = await compileJava(jars, sources, folder)
const config = { topics: { autoCreate: true } }
const groupFolder = join(folder, 'dledger')
const nodeOptions = (id: number): string[] =>
  values.profile === undefined ? [] : profilerArguments(groupFolder, id)
const group = await Group.start({ amqp: true, config, folder: groupFolder, nodeOptions })
const address = `127.0.0.1:${await freePort()}`
const artemis = start('artemis', [
  `-DbufferNanos=${bufferNanos}`,
  'Artemis',
  address,
  join(folder, 'artemis'),
])
await artemis.nextLine()
const load = start('load', ['Load'])
const addresses = group.members.map(({ amqpEndpoint }) => amqpEndpoint)
const dledger: Broker = { name: 'dledger', addresses, pids: group.pids }
const brokers: Broker[] = [
  dledger,
  { name: 'Artemis', addresses: [address], pids: [artemis.process.pid ?? 0] },
]

const table: string[][] = []
for (const shape of SHAPES) {
  const warmed = new Set<Broker>()
  const runs = await interleave(brokers, rounds, (broker) => {
    const duration = warmed.has(broker) ? seconds : warm
    warmed.add(broker)
    return measure(broker, shape, duration)
  })
  for (const figure of Object.keys(runs[0]?.[0] ?? {})) {
    const [ours = [], theirs = []] = runs.map((own) => own.map((run) => run[figure] ?? 0))
    const medians = [ours, theirs].map((own) => short(median(own)))
    table.push([`${shape.name}: ${figure}`, ...medians, spreadOf(ratiosOf(ours, theirs))])
  }
  const [own = 0, peer = 0] = runs.map((turns) => median(turns.map((run) => run['messages/s'] ?? Number.NaN)))
  writeFigures(values.out, 'jms', { [shape.queue]: own, [`${shape.queue}Artemis`]: peer })
}
printTable(['persistent, 1 KiB', ...brokers.map(({ name }) => name), 'ratio'], table)
if (values.profile !== undefined)
  await profileMembers(group, groupFolder, join(values.profile, SHAPES[0].queue), (begin) => {
    begin()
    return measure(dledger, SHAPES[0], seconds)
  })
await Promise.all([killHard(load.process), killHard(artemis.process), group.close()])
if (values.folder === undefined) rmSync(folder, { recursive: true, force: true })

async function measure(
  { name, addresses, pids }: Broker,
  { queue, producers, window }: (typeof SHAPES)[number],
  duration: number,
): Promise<Record<string, number>> {
  const before = sum(pids.map(cpuMicros))
  load.process.stdin?.write(`${addresses.join()} ${queue} ${producers} ${window} ${duration}\n`)
  const [messages = 0, elapsed = 0] = (await load.nextLine()).split(' ').map(Number)
  console.log(`  ${name}: ${short(messages / elapsed)} messages/s`)
  return {
    'messages/s': messages / elapsed,
    'server CPU per message, µs': (sum(pids.map(cpuMicros)) - before) / messages,
  }
}

/** `nextLine` rejects if the JVM exits first. */
function start(name: string, args: readonly string[]) {
  const home = join(folder, name)
  let waiting: { resolve: (line: string) => void; reject: (error: Error) => void } | undefined
  const child = startJava(
    classPath,
    home,
    ['-Xmx2g', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn', ...args],
    (line) => waiting?.resolve(line),
  )
  child.once('exit', () =>
    waiting?.reject(new Error(`${name} exited:\n${tailOf(join(home, 'java.log'), 30)}`)),
  )
  const nextLine = (): Promise<string> => new Promise((resolve, reject) => (waiting = { resolve, reject }))
  return { process: child, nextLine }
}
