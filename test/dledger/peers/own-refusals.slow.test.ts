import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import type { ConnectionEvent } from '../../../src/dledger/peers/api.ts'
import { OwnRefusals } from '../../../src/dledger/peers/own-refusals.ts'

const REMOVED = 9

function up(peer: number, direction: 'in' | 'out' = 'out'): ConnectionEvent {
  return { type: 'up', peer: nodeId(peer), channel: 'call', direction }
}

function refusal(peer: number, refused: 'own' | 'peer' = 'own', folderRefused = true): ConnectionEvent {
  const link = { peer: nodeId(peer), channel: 'call', direction: 'out' } as const
  return { type: 'refused', ...link, code: 'duplicate-member', reason: '', refused, folderRefused }
}

test.each<[string, ConnectionEvent[], number[]]>([
  ['ends when the last refusing peer accepts', [refusal(2), refusal(3), up(4), up(2), up(3)], [4]],
  ['ends only once', [refusal(2), up(2), refusal(2), up(2)], [1]],
  ['ends when its peer has left the group', [refusal(REMOVED), up(2)], [1]],
  ['outlasts an inbound connection', [refusal(2), up(2, 'in')], []],
  ['by this member does not count', [refusal(2, 'peer'), up(2)], []],
  ['that is not about the data directory does not count', [refusal(2, 'own', false), up(2)], []],
])('a refusal %s', (_, events, endings) => {
  const refusals = new OwnRefusals()
  const found = events.flatMap((event, at) => (refusals.areEndedBy(event, (id) => id !== REMOVED) ? at : []))
  expect(found).toEqual(endings)
})
