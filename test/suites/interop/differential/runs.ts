/** Runs the stories of Stories.java against Apache RocketMQ and against this build. */
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { APACHE_BROKER_NAME, startApacheBroker } from '../../../../harness/apache.ts'
import { registeredBrokers } from '../../../../harness/clients/classic-calls.ts'
import { Group } from '../../../../harness/group.ts'
import { SMALL_JVM, startJava } from '../../../../harness/java.ts'
import { NameServerProcess } from '../../../../harness/name-server.ts'
import { serverPort } from '../../../../harness/ports.ts'
import { tailOf } from '../../../../harness/processes.ts'
import { eventually } from '../../../../harness/wait.ts'
import type { Line, Recording } from './observations.ts'

/** Level 2 leaves time to look a waiting message up. Retries begin at level 3. */
const DELAY_LEVELS = '3s 8s 3s 3s'
/** Long enough for a producer that knows the outcome to give it before the first check. */
const CHECK_AFTER_MS = 8_000
const CHECK_INTERVAL_MS = 4_000

export interface Run {
  readonly classPath: string
  /** For data and logs. */
  readonly folder: string
  /** Empty means all. */
  readonly stories: readonly string[]
}

export async function runOnApache(run: Run): Promise<Recording> {
  const apache = await startApacheBroker(run, {
    messageDelayLevel: DELAY_LEVELS,
    transactionTimeOut: CHECK_AFTER_MS,
    transactionCheckInterval: CHECK_INTERVAL_MS,
  })
  try {
    return await record(run, apache.nameServer, apache.broker)
  } finally {
    await apache.close()
  }
}

export async function runOnDledger(run: Run): Promise<Recording> {
  const { folder } = run
  mkdirSync(folder, { recursive: true })
  const nameServer = new NameServerProcess(`127.0.0.1:${await serverPort()}`, folder)
  nameServer.start()
  const broker = `127.0.0.1:${await serverPort()}`
  const config = {
    cluster: 'DefaultCluster',
    group: APACHE_BROKER_NAME,
    nameServers: [nameServer.address],
    remoting: { listen: broker, delayLevels: DELAY_LEVELS },
    transactions: { checkAfterMs: CHECK_AFTER_MS, checkIntervalMs: CHECK_INTERVAL_MS },
  }
  const group = await Group.start({ count: 1, folder, config })
  try {
    await eventually(async () => {
      if (!(await registeredBrokers(nameServer.address)).has(0))
        throw new Error('the member has not registered')
    })
    return await record(run, nameServer.address, broker)
  } finally {
    await Promise.all([nameServer.kill(), group.close()])
  }
}

async function record(
  { classPath, folder, stories }: Run,
  nameServer: string,
  broker: string,
): Promise<Recording> {
  const home = join(folder, 'client')
  const lines: Line[] = []
  const args = [...SMALL_JVM, '-Dfile.encoding=UTF-8', 'Stories', nameServer, broker, ...stories]
  const client = startJava(classPath, home, args, (line) => {
    if (line.startsWith('{')) lines.push(JSON.parse(line) as Line)
  })
  const [status] = await once(client, 'close')
  writeFileSync(join(folder, 'recording.json'), JSON.stringify({ broker, lines }, null, 1))
  if (status !== 0) throw new Error(`the stories failed:\n${tailOf(join(home, 'java.log'), 40)}`)
  return { broker, lines }
}
