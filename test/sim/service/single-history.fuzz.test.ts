/** The rings of whole brokers fail on the signs of a rollback, which a member itself survives. */
import { expect, test } from 'vitest'
import { broken } from '../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { logIndex, term } from '../../../src/base/brand.ts'
import { encodeAppend } from '../../../src/dledger/peers/message-codec.ts'
import { Trace } from '../shared/trace.ts'
import { Cluster } from './member/cluster.ts'
import { initialFrames } from './member/initial-state.ts'
import type { ServiceMember } from './member/member.ts'
import { drawServiceSettings, SERVICE_FAULTS } from './settings.ts'

type Fault = (cluster: Cluster, leader: ServiceMember, follower: ServiceMember) => Promise<void> | void

const secondLeader: Fault = (_, leader, follower) => heartbeat(follower, leader, 0)
const otherHistory: Fault = (_, leader, follower) => heartbeat(leader, follower, 1)
const foreignRecord: Fault = (_, leader, follower) =>
  follower.server.diverge({ leader: leader.id, index: logIndex(1) })
const revert: Fault = async (cluster, leader, follower) => {
  const snapshot = follower.directory.afterStop(null)
  await leader.service?.admin.createTopic('lost', TOPIC_TYPES.NORMAL, 1)
  await cluster.sleep(1_000)
  follower.stop(false)
  follower.directory = snapshot
  follower.start()
}

test.each([
  ['a second leader', secondLeader, 'a term has one leader'],
  ['a leader with another history', otherHistory, 'a leader has every committed entry'],
  ['a divergence outside the Raft core', foreignRecord, 'a leader has every committed entry'],
  ['a reverted follower', revert, 'taken for a rolled-back one'],
])('a ring fails on %s', async (_, fault, rule) => {
  const settings = { ...drawServiceSettings(1, SERVICE_FAULTS), priorities: new Map(), upgradeMs: 0 }
  const cluster = new Cluster(settings, new Trace(0))
  const run = (ms: number): Promise<void> => cluster.scheduler.runTo(cluster.scheduler.now + ms * 1000)
  cluster.spawn(start(cluster))
  await run(5_000)
  const leader = cluster.leaders[0] ?? broken('the group has a leader')
  const follower = cluster.members.find((member) => member !== leader) ?? broken('the group has a follower')
  cluster.spawn(Promise.resolve(fault(cluster, leader, follower)))
  await expect(run(5_000)).rejects.toThrow(rule)
})

async function start(cluster: Cluster): Promise<void> {
  await cluster.restore(initialFrames(cluster.settings))
  for (const member of cluster.members) member.start()
}

/** The heartbeat claims that the receiver's last committed entry is of the heartbeat's own term. */
function heartbeat(from: ServiceMember, to: ServiceMember, termsAhead: number): void {
  const { commitIndex, term: current } = to.server.status
  const claimed = term(current + termsAhead)
  const head = { term: claimed, prevIndex: commitIndex, prevTerm: claimed, commitIndex, round: 0 }
  const range = { first: logIndex(commitIndex + 1), last: commitIndex }
  to.server.received(from.id, encodeAppend({ type: 'append', ...head, ...range, mayOvertake: false }, 0))
}
