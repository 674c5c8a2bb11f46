/** Three Apache Kafka nodes that sync every write. Idle JVMs use CPU time, so they are stopped between their turns. */
import type { ChildProcess } from 'node:child_process'
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compileJava, mavenJars, runTool, startJava } from '../../harness/java.ts'
import { serverPorts } from '../../harness/ports.ts'
import { killHard, projectFolder } from '../../harness/processes.ts'
import { type Contender, Driver, type JobRound } from './driver.ts'
import { type Job, JOBS } from './turn.ts'

const NODES = 3
const SOURCES = join(projectFolder(), 'bench', 'job', 'kafka')
const CLUSTER_ID = 'ZGxlZGdlci1iZW5jaC0wMQ'
/** The heap limit and collector of Kafka's start script. */
const JVM = ['-Xmx1g', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20', '-XX:InitiatingHeapOccupancyPercent=35']
const LINGERS_MS = [0, 1, 5]
/** The part of the warm-up that each trial of a linger time takes. */
const TRIAL_SHARE = 0.04
/** A pause between turns must not look like a failure. */
const PAUSE_MS_MAX = 600_000
const SETTINGS = {
  'process.roles': 'broker,controller',
  'controller.listener.names': 'CONTROLLER',
  'min.insync.replicas': 2,
  'log.flush.interval.messages': 1,
  'offsets.topic.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
  'auto.create.topics.enable': false,
  'replica.fetch.backoff.ms': 50,
  'broker.session.timeout.ms': PAUSE_MS_MAX,
  'controller.quorum.fetch.timeout.ms': PAUSE_MS_MAX,
  'replica.lag.time.max.ms': PAUSE_MS_MAX,
  'replica.socket.timeout.ms': PAUSE_MS_MAX,
  'request.timeout.ms': PAUSE_MS_MAX,
}

/** Returns after `warmSeconds` of load, at whose end it selects the best linger times. Without `given`, Maven fetches the jars. */
export async function kafkaContender(given: string, folder: string, warmSeconds: number): Promise<Contender> {
  const jars = given || (await mavenJars(join(SOURCES, 'pom.xml'), 'kafka'))
  const [version] = readdirSync(jars).flatMap((file) => /^kafka_[\d.]+-(.+)\.jar$/.exec(file)?.[1] ?? [])
  if (version === undefined) throw new Error(`${jars} has no jar of Kafka's server`)
  const name = `Apache Kafka ${version}`
  console.log(`starting ${name} in ${folder}, and warming it up for ${warmSeconds} s`)
  const classPath = await compileJava(jars, [join(SOURCES, 'KafkaDriver.java')], folder)
  const ports = await serverPorts(NODES)
  const nodes = await startNodes(classPath, folder, ports)
  const pids = nodes.map(({ pid }) => pid ?? 0)
  const driver = new Driver(name, 'java', [...JVM, '-cp', classPath, 'KafkaDriver'])
  const processes = [...nodes, driver.process]
  const sendTo = ports.map((port) => `127.0.0.1:${port}`).join(',')
  let turns = 0
  const run = async (job: Job, lingerMs: number): Promise<JobRound> => {
    for (const child of processes) child.kill('SIGCONT')
    const round = await driver.run(job, { topic: `job${turns++}`, sendTo, receiveFrom: [], lingerMs }, pids)
    for (const child of processes) child.kill('SIGSTOP')
    return round
  }
  const bestLinger = async (job: Job, score: (round: JobRound) => number): Promise<number> => {
    const scores: number[] = []
    for (const ms of LINGERS_MS)
      scores.push(score(await run({ ...job, seconds: warmSeconds * TRIAL_SHARE }, ms)))
    const best = LINGERS_MS[scores.indexOf(Math.max(...scores))] ?? 0
    console.log(`  linger.ms ${best} is the best of ${LINGERS_MS.join(', ')}`)
    return best
  }
  // Small requests reach the compiler's thresholds soonest.
  await run(
    { ...JOBS['fan-out'], inflight: 8, seconds: warmSeconds * (1 - 2 * LINGERS_MS.length * TRIAL_SHARE) },
    0,
  )
  const pacedMs = await bestLinger(JOBS.latency, ({ p99Ms }) => -p99Ms)
  const fullSpeedMs = await bestLinger(JOBS.flow, ({ perSecond }) => perSecond)
  return {
    name,
    run: (job) => run(job, job.rate > 0 ? pacedMs : fullSpeedMs),
    close: async () => void (await Promise.all(processes.map(killHard))),
  }
}

async function startNodes(
  classPath: string,
  folder: string,
  ports: readonly number[],
): Promise<ChildProcess[]> {
  const controllers = (await serverPorts(NODES)).map((port) => `127.0.0.1:${port}`)
  const nodes = ports.map(async (port, node) => {
    const home = join(folder, `n${node}`)
    const file = join(home, 'server.properties')
    const settings = Object.entries({
      ...SETTINGS,
      'node.id': node,
      listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://${controllers[node]}`,
      'controller.quorum.voters': controllers.map((address, id) => `${id}@${address}`).join(','),
      'log.dirs': join(home, 'data'),
    })
    mkdirSync(home, { recursive: true })
    writeFileSync(file, settings.map(([key, value]) => `${key}=${value}\n`).join(''))
    await runTool('java', [
      '-cp',
      classPath,
      'kafka.tools.StorageTool',
      'format',
      '-t',
      CLUSTER_ID,
      '-c',
      file,
    ])
    return startJava(classPath, home, [...JVM, 'kafka.Kafka', file])
  })
  return Promise.all(nodes)
}
