/** What `status` learns from the connections between members. */
import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { ConnectionMonitor } from '../../../src/dledger/peers/connection-monitor.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

test('a refusal of a connected peer is reported only while it recurs', () => {
  const clock = new ManualClock()
  const ignore = () => undefined
  const watch = new ConnectionMonitor({ gone: ignore, unreachable: ignore, refuse: ignore }, clock)
  const [peer, reason] = [nodeId(1), 'This is member 4, not 2']
  const about = { peer, channel: 'raft', direction: 'in', refused: 'peer', folderRefused: false } as const
  watch.changed({ type: 'refused', ...about, reason })
  expect(watch.refusalOf(peer, true)?.text).toBe(reason)
  clock.advance(11_000)
  expect(watch.refusalOf(peer, true)).toBeUndefined()
  expect(watch.refusalOf(peer, false)?.text).toBe(reason)
  watch.changed({ type: 'refused', ...about, reason })
  expect(watch.refusalOf(peer, true)?.text).toBe(reason)
})

test('a refusal keeps its code, and the first permanent one is that of the member', () => {
  const ignore = () => undefined
  const watch = new ConnectionMonitor(
    { gone: ignore, unreachable: ignore, refuse: ignore },
    new ManualClock(),
  )
  const about = {
    type: 'refused',
    peer: nodeId(1),
    channel: 'raft',
    direction: 'out',
    refused: 'own',
    reason: 'no',
  } as const
  watch.changed({ ...about, code: 'misaddressed', meantFor: nodeId(1), folderRefused: false })
  expect(watch.refusalOf(nodeId(1), false)).toEqual({ code: 'misaddressed', memberId: 1, text: 'no' })
  expect(watch.ownRefusalCode).toBeUndefined()
  watch.changed({ ...about, code: 'superseded', folderRefused: true })
  watch.changed({ ...about, folderRefused: true })
  expect(watch.ownRefusalCode).toBe('superseded')
})
