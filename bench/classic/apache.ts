/** Apache RocketMQ on loopback: a name server with three brokers in controller mode, or with one broker. */
import type { ChildProcess } from 'node:child_process'
import { type ApacheSetting, controllerKeys, launchBroker, launchNameServer } from '../../harness/apache.ts'
import { registeredBrokers } from '../../harness/clients/classic-calls.ts'
import { serverPort, serverPorts } from '../../harness/ports.ts'
import { killHard } from '../../harness/processes.ts'
import { eventually } from '../../harness/wait.ts'
import { checkReplicas, electMaster, replicaKeys } from './controller.ts'
import { createTopicAt, type Subject } from './subject.ts'

const NAMES = {
  controller: 'Apache controller mode, 3 brokers',
  'sync-flush': 'Apache, 1 broker, SYNC_FLUSH',
} as const

/** Starts the servers, and waits until all brokers are registered. */
export async function startApache(
  mode: keyof typeof NAMES,
  setting: ApacheSetting,
): Promise<Subject & { readonly nameServerProcess: ChildProcess }> {
  const { folder } = setting
  const controller = `127.0.0.1:${await serverPort()}`
  const { nameServer, process: names } = await launchNameServer(
    setting,
    mode === 'controller' ? controllerKeys(controller) : {},
  )
  const ports = await serverPorts(mode === 'controller' ? 3 : 1)
  const addresses = ports.map((port) => `127.0.0.1:${port}`)
  const keys = mode === 'controller' ? replicaKeys(controller) : { flushDiskType: 'SYNC_FLUSH' }

  const startBroker = (node: number): ChildProcess =>
    launchBroker(
      setting,
      { node, port: ports[node] ?? 0, nameServer },
      {
        // As in the DLedger configuration that Apache ships. The default is at most 4.
        sendMessageThreadPoolNums: 16,
        ...keys,
      },
    )
  const brokers = ports.map((_, node) => startBroker(node))

  const leader = (): Promise<number> =>
    eventually(async () => {
      const registered = await registeredBrokers(nameServer)
      const node = addresses.indexOf(registered.get(0) ?? '')
      if (node < 0 || new Set(registered.values()).size < addresses.length)
        throw new Error(`not all Apache brokers have registered: see the logs in ${folder}`)
      if (mode === 'controller') await checkReplicas(registered)
      return node
    })
  await leader()
  return {
    name: NAMES[mode],
    nameServer,
    nameServerProcess: names,
    processes: () => brokers,
    leader,
    createTopic: async (topic) =>
      createTopicAt(addresses[await leader()] ?? '', addresses, nameServer, topic),
    async transferLeadership(): Promise<void> {
      const from = await leader()
      await electMaster(controller, nameServer)
      // The old leader may report a timeout although the transfer takes place, so the routes decide.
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
