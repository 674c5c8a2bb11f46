/** Founds the groups at `east`, joins them, adds the standbys at `west`, and creates the checked topics. */
import { broken } from '../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import { nodeId } from '../../../../src/base/brand.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { Cluster } from '../member/cluster.ts'
import { LIMIT_MS, type SiteOperator } from './site-operator.ts'
import { BULK, JOBS, LEDGER, TOPIC } from './topics.ts'
import type { World } from './world.ts'

export async function found(world: World, operator: SiteOperator): Promise<void> {
  const { workstation } = operator
  await Promise.all(world.groups.map((cluster) => foundGroup(world, operator, cluster)))
  if (world.groups.length > 1) await operator.insist('cluster join', () => workstation.join('east'))
  const admin = (name: string, request: object): Promise<unknown> =>
    operator.insist(name, () => workstation.call(world.deployed(world.first, 'east'), 'Admin', name, request))
  const creation = { messageType: TOPIC_TYPES.MIXED, queueCount: 2 }
  for (const name of [TOPIC, BULK]) await admin('CreateTopic', { ...creation, name })
  await admin('UpdateTopic', { name: TOPIC, keepUnconsumed: true })
  if (world.has('amqp')) {
    await admin('CreateTopic', { ...creation, name: JOBS, brokerGroups: [world.first.group] })
    await admin('UpdateTopic', { name: JOBS, keepUnconsumed: true })
  }
  if (world.has('ledger')) {
    const retention = { entriesMax: 10_000, bytesMax: 1 << 20, ageMsMax: 0, dropOldest: false }
    const command = { type: 'createLedger', name: LEDGER, retention } as const
    await world.groups
      .at(-1)
      ?.operator.run('ledger create', ({ ledgerLeader }) =>
        ledgerLeader.run({ type: 'command', byteLength: 0, command }, 0),
      )
  }
}

/** The last host of each site stays spare. */
async function foundGroup(world: World, operator: SiteOperator, cluster: Cluster): Promise<void> {
  const [east = [], west = []] = ['east', 'west'].map((site) =>
    world.hosts.filter((host) => host.cluster === cluster && host.site === site).slice(0, -1),
  )
  const founders = east.map(({ peer, client }, at) => ({ id: nodeId(at + 1), peer, client }))
  for (const [at, host] of east.entries()) await host.install(nodeId(at + 1), cluster.group, founders)
  for (const host of east) host.start()
  await cluster.until(
    'a new group activates the newest level',
    LIMIT_MS,
    () => world.leaderOf(cluster)?.parts?.broker.machine.level === NEWEST_LEVEL,
  )
  const leader = world.leaderOf(cluster) ?? broken('the group has a leader')
  for (const { id, site } of east) await operator.change(leader, 'Update', { id, site })
  for (const host of west) await operator.add(leader, host, true)
}
