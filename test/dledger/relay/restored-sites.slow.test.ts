/** A group that was restored from the backup of two sites, whose configurations are still in its log. */
import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { encodeDetails } from '../../../src/dledger/membership/member-details.ts'
import { SimGroup } from '../../support/simulated/sim-group.ts'

/** Two members were standbys in the saved group, and all three found the restored one. */
async function restored() {
  const group = await SimGroup.start(3, 1)
  const saved = await group.leader()
  const learners = group.members.map(({ id }) => id).filter((id) => id !== saved.id)
  const common = { peer: '', client: '', folderId: '', goal: 'standby', site: 'b', replaces: 0 } as const
  const details = encodeDetails({ highestId: nodeId(3), members: learners.map((id) => ({ id, ...common })) })
  void saved.server?.requests.changeMembers({ voters: [saved.id], learners, details })
  await group.run(1_000)
  for (const member of group.members) {
    member.foundedAt = member.log?.lastIndex ?? 0
    group.crash(member)
  }
  for (const member of group.members) await group.startMember(member)
  const leader = await group.leader()
  await group.run(500)
  return { group, leader }
}

test('a voter under the id of a saved standby gets its entries without waiting for a tick', async () => {
  const { group, leader } = await restored()
  const lastIndex = leader.log?.lastIndex ?? 0
  void group.propose(leader, 'one')
  await group.run(1)
  expect(group.members.map(({ log }) => (log?.lastIndex ?? 0) - lastIndex)).toEqual([1, 1, 1])
})

test('a new member never has a saved configuration as its latest', async () => {
  const { group, leader } = await restored()
  const voters = group.members.map(({ id }) => id)
  for (let n = 0; n < 3; n++) {
    void group.propose(leader, `${n}`.padEnd(200_000, '.'))
    await group.run(100)
  }
  const joiner = await group.join()
  group.linkDelayMs = 50
  group.linkBytesPerMs = 2_000
  void leader.server?.requests.changeMembers({ voters, learners: [joiner.id] })
  await group.until('the member has a configuration', () => (joiner.log?.configurations.length ?? 0) > 0)
  expect(joiner.log?.configurations.at(-1)?.configuration.learners).toEqual([joiner.id])
  await group.converge()
})
