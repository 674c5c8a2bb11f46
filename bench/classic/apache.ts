/** Apache RocketMQ on loopback: a name server with a DLedger group of three, or with one broker. */
import type { ChildProcess } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { call } from '../../harness/clients/classic-calls.ts'
import { SMALL_JVM, startJava } from '../../harness/java.ts'
import { serverPort, serverPorts } from '../../harness/ports.ts'
import { killHard } from '../../harness/processes.ts'
import { eventually } from '../../harness/wait.ts'
import { createTopicAt, registeredBrokers, type Subject } from './subject.ts'

const GROUP = 'broker-a'
/** `DLedgerRequestCode`. DLedger's own port speaks Remoting too. */
const LEADERSHIP_TRANSFER = 51_005
/** The store maps and unmaps its files through JDK internals. */
export const OPENS: readonly string[] = ['java.nio', 'java.lang', 'sun.nio.ch', 'jdk.internal.ref'].map(
  (name) => `--add-opens=java.base/${name}=ALL-UNNAMED`,
)

/** `jvm`: the options of each broker's JVM. */
export interface ApacheSetting {
  readonly classPath: string
  readonly folder: string
  readonly jvm: readonly string[]
}

type Properties = Readonly<Record<string, string | number | boolean>>

/** Starts the servers, and waits until all brokers are registered. */
export async function startApache(
  mode: 'dledger' | 'sync-flush' | 'async-flush',
  setting: ApacheSetting,
): Promise<Subject> {
  const { classPath, folder, jvm } = setting
  const namePort = await serverPort()
  const nameServer = `127.0.0.1:${namePort}`
  const ports = await serverPorts(mode === 'dledger' ? 3 : 1)
  const addresses = ports.map((port) => `127.0.0.1:${port}`)
  const peerPorts = await serverPorts(ports.length)
  const peers = peerPorts.map((port, node) => `n${node}-127.0.0.1:${port}`).join(';')
  const flushDiskType = mode === 'sync-flush' ? 'SYNC_FLUSH' : 'ASYNC_FLUSH'
  const storeOf = (node: number): string => join(folder, `broker-${node}`, 'store')

  const launch = (name: string, options: readonly string[], main: string, keys: Properties): ChildProcess => {
    const file = join(folder, `${name}.conf`)
    const lines = Object.entries({ bindAddress: '127.0.0.1', ...keys }).map(
      ([key, value]) => `${key}=${value}\n`,
    )
    mkdirSync(folder, { recursive: true })
    writeFileSync(file, lines.join(''))
    return startJava(classPath, join(folder, name), [...options, ...OPENS, main, '-c', file])
  }
  const startBroker = (node: number): ChildProcess =>
    launch(`broker-${node}`, jvm, 'org.apache.rocketmq.broker.BrokerStartup', {
      brokerName: GROUP,
      brokerIP1: '127.0.0.1',
      listenPort: ports[node] ?? 0,
      haListenPort: (ports[node] ?? 0) + 1,
      namesrvAddr: nameServer,
      storePathRootDir: storeOf(node),
      storePathCommitLog: join(storeOf(node), 'commitlog'),
      // As in the DLedger configuration that Apache ships. The default is at most 4.
      sendMessageThreadPoolNums: 16,
      ...(mode === 'dledger'
        ? { enableDLegerCommitLog: true, dLegerGroup: GROUP, dLegerPeers: peers, dLegerSelfId: `n${node}` }
        : { flushDiskType }),
    })
  const names = launch('namesrv', SMALL_JVM, 'org.apache.rocketmq.namesrv.NamesrvStartup', {
    listenPort: namePort,
  })
  await eventually(() => registeredBrokers(nameServer))
  const brokers = ports.map((_, node) => startBroker(node))

  const leader = (): Promise<number> =>
    eventually(async () => {
      const registered = await registeredBrokers(nameServer)
      const node = addresses.indexOf(registered.get(0) ?? '')
      if (node >= 0 && new Set(registered.values()).size === addresses.length) return node
      throw new Error(`not all Apache brokers have registered: see the logs in ${folder}`)
    })
  await leader()
  return {
    name: mode === 'dledger' ? 'Apache DLedger, 3 nodes' : `Apache, 1 broker, ${flushDiskType}`,
    nameServer,
    processes: () => brokers,
    leader,
    createTopic: async (topic) =>
      createTopicAt(addresses[await leader()] ?? '', addresses, nameServer, topic),
    async transferLeadership(): Promise<void> {
      const from = await leader()
      const state = readFileSync(join(storeOf(from), `dledger-n${from}`, 'currterm'), 'utf8')
      const term = Number(/currTerm=(\d+)/.exec(state)?.[1])
      const ids = {
        remoteId: `n${from}`,
        transferId: `n${from}`,
        transfereeId: `n${(from + 1) % ports.length}`,
      }
      const body = Buffer.from(JSON.stringify({ group: GROUP, term, ...ids }))
      // The old leader may report a timeout although the transfer takes place, so the routes decide.
      await call(`127.0.0.1:${peerPorts[from]}`, { code: LEADERSHIP_TRANSFER, body })
      await eventually(async () => {
        if ((await leader()) === from) throw new Error(`n${from} still leads: see the logs in ${folder}`)
      })
    },
    restart(node): void {
      brokers[node] = startBroker(node)
    },
    async close(): Promise<void> {
      await Promise.all([names, ...brokers].map(killHard))
    },
  }
}
