/** This project on loopback for classic clients: a name server and three members, with one of the route options. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { TOPIC_TYPE_MIXED } from '../../src/broker/machine/index.ts'
import { adminOf } from '../admin.ts'
import { killHard, projectFolder, startLogged } from '../children.ts'
import { runCli } from '../cli.ts'
import { startMembers } from '../cluster.ts'
import { startHaproxy } from './haproxy.ts'
import { serverPort, serverPorts } from './ports.ts'
import { eventually, registeredBrokers, routed, type Subject } from './subject.ts'

const MEMBERS = 3
const QUEUES = 8
const NAMES = {
  default: 'dledger, 3 members',
  alias: 'dledger, write-only alias',
  stable: 'dledger, stable address',
} as const

/** What routes give to classic clients. */
export type Route = keyof typeof NAMES

/** Starts the servers, and waits until routes name the leader. `nodeOptions` are passed to Node for each member. */
export async function startDledger(
  route: Route,
  folder: string,
  nodeOptions: readonly string[] = [],
): Promise<Subject> {
  mkdirSync(folder, { recursive: true })
  const program = join(projectFolder(), 'bin', 'dledger.cjs')
  const nameServer = `127.0.0.1:${await serverPort()}`
  const namesFile = join(folder, 'namesrv.yaml')
  writeFileSync(namesFile, stringify({ listen: nameServer }))
  const names = startLogged([program, 'namesrv', '-c', namesFile], join(folder, 'namesrv.log'))

  const addresses = (await serverPorts(MEMBERS)).map((port) => `127.0.0.1:${port}`)
  const aliasPorts = route === 'alias' ? await serverPorts(MEMBERS) : []
  const stableAddress = route === 'stable' ? `127.0.0.1:${await serverPort()}` : undefined
  const places = await Promise.all(
    addresses.map(async (_, node) => {
      const [clientPort, peerPort] = [await serverPort(), await serverPort()]
      return { id: node + 1, host: '127.0.0.1', clientPort, peerPort, prefix: [] }
    }),
  )
  const cluster = await startMembers(places, folder, {
    config: { nameServers: [nameServer] },
    configOf: ({ id }) => ({
      remoting: { listen: addresses[id - 1], aliasPort: aliasPorts[id - 1], stableAddress },
    }),
    program: () => [...nodeOptions, program],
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
    processes: () => cluster.members.map((member) => member.process),
    leader,
    async createTopic(topic): Promise<void> {
      const { clientAddress } = await cluster.healthy()
      // A new group refuses a MIXED topic until it has raised its format level.
      await eventually(() => adminOf(clientAddress).createTopic(topic, TOPIC_TYPE_MIXED, QUEUES))
      await routed(nameServer, topic)
    },
    async transferLeadership(): Promise<void> {
      await runCli(['member', 'transfer', '-e', cluster.addresses().join(',')])
    },
    restart(node): void {
      const member = cluster.members[node]
      if (member !== undefined) cluster.restart(member)
    },
    async close(): Promise<void> {
      await Promise.all([cluster.close(), ...[names, ...balancers].map(killHard)])
    },
  }
}
