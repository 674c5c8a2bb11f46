import { expect, test } from 'vitest'
import { logIndex, nodeId } from '../../src/base/brand.ts'
import { KnownMembers } from '../../src/dledger/membership/known-members.ts'
import { encodeDetails } from '../../src/dledger/membership/member-details.ts'
import { repairSource } from '../../src/routing/peer-repair.ts'

test.each([
  [1, [3, 5, 2, 4]],
  [4, [2, 1, 3, 5]],
])('member %i asks the peers at its own site first', (ownId, peers) => {
  const [voters, standbys] = [[1, 3, 5].map(nodeId), [2, 4].map(nodeId)]
  const details = encodeDetails({
    highestId: nodeId(5),
    members: [1, 2, 3, 4, 5].map(nodeId).map((id) => {
      const goal = standbys.includes(id) ? 'standby' : 'none'
      return { id, peer: `host:${id}`, client: `host:80${id}`, folderId: '', goal, replaces: 0 }
    }),
  })
  const members = new KnownMembers([], [])
  members.learn({
    index: logIndex(1),
    configuration: { voters, votersOutgoing: [], learners: standbys, details },
  })
  expect(repairSource({ members }, ownId).peers).toEqual(peers)
})
