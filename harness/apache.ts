/** Apache RocketMQ's name server and broker as real processes on loopback. */
import type { ChildProcess } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { query, registeredBrokers } from './clients/classic-calls.ts'
import { SMALL_JVM, startJava } from './java.ts'
import { serverPort, serverPorts } from './ports.ts'
import { isAlive, killHard } from './processes.ts'
import { eventually } from './wait.ts'

export const APACHE_BROKER_NAME = 'broker-a'
/** The store maps and unmaps its files through JDK internals. */
export const OPENS: readonly string[] = ['java.nio', 'java.lang', 'sun.nio.ch', 'jdk.internal.ref'].map(
  (name) => `--add-opens=java.base/${name}=ALL-UNNAMED`,
)

const CONTROLLER_GET_REPLICA_INFO = 1_004

/** Keys of a `broker.conf`. */
export type ApacheKeys = Readonly<Record<string, string | number | boolean>>

/** Small files instead of gigabytes, no cleaning on a well-filled disk, and no refusals on a busy machine. */
const TEST_KEYS: ApacheKeys = {
  mappedFileSizeCommitLog: 64 * 1024 * 1024,
  mappedFileSizeTimerLog: 1024 * 1024,
  maxHashSlotNum: 10_000,
  maxIndexNum: 200_000,
  diskMaxUsedSpaceRatio: 95,
  brokerFastFailureEnable: false,
  osPageCacheBusyTimeOutMills: 60_000,
}

export interface ApacheSetting {
  /** Includes the jars of `apacheJars`. */
  readonly classPath: string
  /** For configuration files, stores and logs. */
  readonly folder: string
  /** The options of each broker's JVM. Default: `SMALL_JVM`. */
  readonly jvm?: readonly string[]
}

export interface Apache {
  readonly nameServer: string
  readonly broker: string
  /** The broker's `storePathRootDir`. */
  readonly store: string
  close(): Promise<void>
}

export interface ApacheReplica {
  readonly address: string
  /** Its broker.conf. */
  readonly file: string
  /** Its `storePathRootDir`. */
  readonly store: string
  readonly process: ChildProcess
}

export interface ApacheReplicas {
  readonly nameServer: string
  readonly replicas: readonly ApacheReplica[]
  /** Waits until the name server lists a running master. */
  master(): Promise<ApacheReplica>
  close(): Promise<void>
}

/** Starts a name server and one broker of `DefaultCluster` with a small store, and waits until the broker is registered. */
export async function startApacheBroker(setting: ApacheSetting, keys: ApacheKeys = {}): Promise<Apache> {
  const { nameServer, process: names } = await launchNameServer(setting)
  const port = await serverPort()
  const broker = launchBroker(setting, { node: 0, port, nameServer }, { ...TEST_KEYS, ...keys })
  await eventually(async () => {
    if ((await registeredBrokers(nameServer)).has(0)) return
    throw new Error(`Apache's broker has not registered: see the logs in ${setting.folder}`)
  })
  return {
    nameServer,
    broker: `127.0.0.1:${port}`,
    store: storeOf(setting, 0),
    close: async () => void (await Promise.all([names, broker].map(killHard))),
  }
}

/**
 * Starts a name server and three brokers in DLedger mode, or a pair in controller mode, with small stores.
 * Resolves when the brokers can replace their master.
 */
export async function startApacheReplicas(
  setting: ApacheSetting,
  mode: 'dledger' | 'controller',
  keys: ApacheKeys = {},
): Promise<ApacheReplicas> {
  const isDLedger = mode === 'dledger'
  const controller = `127.0.0.1:${await serverPort()}`
  const names = await launchNameServer(setting, isDLedger ? {} : controllerKeys(controller))
  const { nameServer } = names
  const dLegerPeers = await freeDLegerPeers()
  const keysOf = (node: number): ApacheKeys =>
    isDLedger
      ? {
          enableDLegerCommitLog: true,
          dLegerGroup: APACHE_BROKER_NAME,
          dLegerPeers,
          dLegerSelfId: `n${node}`,
        }
      : { ...controlledKeys(controller), allAckInSyncStateSet: true }
  const replicas = (await serverPorts(isDLedger ? 3 : 2)).map((port, node) => ({
    address: `127.0.0.1:${port}`,
    file: join(setting.folder, `broker-${node}.conf`),
    store: storeOf(setting, node),
    process: launchBroker(setting, { node, port, nameServer }, { ...TEST_KEYS, ...keysOf(node), ...keys }),
  }))
  await eventually(async () => {
    const registered = await registeredBrokers(nameServer)
    const ready = isDLedger ? new Set(registered.values()).size : await inSyncCount(controller)
    if (ready < replicas.length || !registered.has(0))
      throw new Error(`not all Apache brokers are ready: see the logs in ${setting.folder}`)
  })
  return {
    nameServer,
    replicas,
    master: () =>
      eventually(async () => {
        const listed = (await registeredBrokers(nameServer)).get(0)
        const master = replicas.find(({ address, process }) => address === listed && isAlive(process))
        if (master === undefined) throw new Error(`Apache has no master: see the logs in ${setting.folder}`)
        return master
      }),
    close: async () => void (await Promise.all([names, ...replicas].map(({ process }) => killHard(process)))),
  }
}

/** A value of `dLegerPeers` for three members on free ports. */
export async function freeDLegerPeers(): Promise<string> {
  return (await serverPorts(3)).map((port, node) => `n${node}-127.0.0.1:${port}`).join(';')
}

/** The keys of a name server with one embedded controller, which listens at `controller`. */
export function controllerKeys(controller: string): ApacheKeys {
  return {
    enableControllerInNamesrv: true,
    controllerDLegerGroup: 'controllers',
    controllerDLegerPeers: `n0-${controller}`,
    controllerDLegerSelfId: 'n0',
  }
}

/** The controller assigns the ids and the roles. Slaves replicate from the master's `brokerIP2`. */
export function controlledKeys(controller: string): ApacheKeys {
  return {
    enableControllerMode: true,
    controllerAddr: controller,
    brokerId: -1,
    brokerRole: 'SLAVE',
    brokerIP2: '127.0.0.1',
  }
}

/** The number of brokers from which the controller can elect a master. */
async function inSyncCount(controller: string): Promise<number> {
  const request = { code: CONTROLLER_GET_REPLICA_INFO, fields: { brokerName: APACHE_BROKER_NAME } }
  return (JSON.parse(await query(controller, request)) as { syncStateSet: number[] }).syncStateSet.length
}

/** Resolves when the name server answers. */
export async function launchNameServer(
  setting: ApacheSetting,
  keys: ApacheKeys = {},
): Promise<{ nameServer: string; process: ChildProcess }> {
  const listenPort = await serverPort()
  const main = 'org.apache.rocketmq.namesrv.NamesrvStartup'
  const process = launch({ ...setting, jvm: SMALL_JVM }, 'namesrv', main, { listenPort, ...keys })
  const nameServer = `127.0.0.1:${listenPort}`
  await eventually(() => registeredBrokers(nameServer))
  return { nameServer, process }
}

/** `port` is from `serverPort`. Nodes are numbered from 0. */
export function launchBroker(
  setting: ApacheSetting,
  { node, port, nameServer }: { readonly node: number; readonly port: number; readonly nameServer: string },
  keys: ApacheKeys,
): ChildProcess {
  return launch(setting, `broker-${node}`, 'org.apache.rocketmq.broker.BrokerStartup', {
    brokerName: APACHE_BROKER_NAME,
    brokerIP1: '127.0.0.1',
    listenPort: port,
    haListenPort: port + 1,
    namesrvAddr: nameServer,
    storePathRootDir: storeOf(setting, node),
    storePathCommitLog: join(storeOf(setting, node), 'commitlog'),
    ...keys,
  })
}

export function storeOf({ folder }: ApacheSetting, node: number): string {
  return join(folder, `broker-${node}`, 'store')
}

function launch(
  { classPath, folder, jvm = SMALL_JVM }: ApacheSetting,
  name: string,
  main: string,
  keys: ApacheKeys,
): ChildProcess {
  const file = join(folder, `${name}.conf`)
  const lines = Object.entries({ bindAddress: '127.0.0.1', ...keys }).map(
    ([key, value]) => `${key}=${value}\n`,
  )
  // Version 4 does not start without its logging configuration.
  const conf = join(folder, name, 'conf')
  mkdirSync(conf, { recursive: true })
  for (const role of ['namesrv', 'broker'])
    writeFileSync(join(conf, `logback_${role}.xml`), '<configuration/>')
  writeFileSync(file, lines.join(''))
  return startJava(classPath, join(folder, name), [...jvm, ...OPENS, main, '-c', file])
}
