/** This project on loopback for classic clients: a name server and three members, with one of the route options. */
import { mkdirSync } from 'node:fs'
import { registeredBrokers, routed } from '../../harness/clients/classic-calls.ts'
import { runCli } from '../../harness/clients/cli.ts'
import { Group } from '../../harness/group.ts'
import { NameServerProcess } from '../../harness/name-server.ts'
import { serverPort, serverPorts } from '../../harness/ports.ts'
import { killHard } from '../../harness/processes.ts'
import { eventually } from '../../harness/wait.ts'
import { TOPIC_TYPE_MIXED } from '../../src/broker/machine/index.ts'
import { startHaproxy } from './haproxy.ts'
import type { Subject } from './subject.ts'

const MEMBERS = 3
const QUEUES = 8
const NAMES = {
  default: 'dledger, 3 members',
  alias: 'dledger, write-only alias',
  stable: 'dledger, stable address',
} as const

/** What routes give to classic clients. */
export type Route = keyof typeof NAMES

/** Starts the servers, and waits until routes name the leader. */
export async function startDledger(route: Route, folder: string): Promise<Subject> {
  mkdirSync(folder, { recursive: true })
  const nameServer = `127.0.0.1:${await serverPort()}`
  const names = new NameServerProcess(nameServer, folder)
  names.start()

  const addresses = (await serverPorts(MEMBERS)).map((port) => `127.0.0.1:${port}`)
  const aliasPorts = route === 'alias' ? await serverPorts(MEMBERS) : []
  const stableAddress = route === 'stable' ? `127.0.0.1:${await serverPort()}` : undefined
  const cluster = await Group.start({
    count: MEMBERS,
    folder,
    config: { nameServers: [nameServer] },
    memberConfig: (id) => ({
      remoting: { listen: addresses[id - 1], aliasPort: aliasPorts[id - 1], stableAddress },
    }),
  })
  const balancers = stableAddress === undefined ? [] : [await startHaproxy(stableAddress, addresses, folder)]

  const leader = (): Promise<number> =>
    eventually(async () => {
      const node = cluster.members.indexOf(await cluster.healthy())
      if ((await registeredBrokers(nameServer)).get(0) === (stableAddress ?? addresses[node])) return node
      throw new Error(`the routes do not name the leader: see the logs in ${folder}`)
    })
  await leader()
  return {
    name: NAMES[route],
    nameServer,
    processes: () => cluster.members.flatMap((member) => member.process ?? []),
    leader,
    async createTopic(topic): Promise<void> {
      const { admin } = await cluster.healthy()
      // A new group refuses a MIXED topic until it has raised its format level.
      await eventually(() => admin.createTopic(topic, QUEUES, TOPIC_TYPE_MIXED))
      await routed(nameServer, topic)
    },
    async transferLeadership(): Promise<void> {
      await runCli(['member', 'transfer', '-e', cluster.endpoints.join(',')])
    },
    restart(node): void {
      cluster.members[node]?.start()
    },
    async close(): Promise<void> {
      await Promise.all([cluster.close(), names.kill(), ...balancers.map(killHard)])
    },
  }
}
