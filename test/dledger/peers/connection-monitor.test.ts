/** What `status` learns from the connections between members. */
import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { ConnectionMonitor } from '../../../src/dledger/peers/connection-monitor.ts'
import { ManualClock } from '../../support/manual-clock.ts'

test('a refusal of a connected peer is reported only while it recurs', () => {
  const clock = new ManualClock()
  const ignore = () => undefined
  const watch = new ConnectionMonitor({ gone: ignore, unreachable: ignore, refuse: ignore }, clock)
  const [peer, reason] = [nodeId(1), 'This is member 4, not 2']
  const about = { peer, channel: 'raft', direction: 'in', refused: 'peer', folderRefused: false } as const
  watch.changed({ type: 'refused', ...about, reason })
  expect(watch.refusalOf(peer, true)).toBe(reason)
  clock.advance(11_000)
  expect(watch.refusalOf(peer, true)).toBe('')
  expect(watch.refusalOf(peer, false)).toBe(reason)
  watch.changed({ type: 'refused', ...about, reason })
  expect(watch.refusalOf(peer, true)).toBe(reason)
})
