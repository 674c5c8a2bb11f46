/** The frames of a link probe between two members. */
import { expect, test } from 'vitest'
import { peerProber, PROBE_BYTES, serveLinkProbes } from '../../src/admin/link-probe.ts'
import { Aborter } from '../../src/base/signal.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'
import { type Frame, testCalls } from '../support/simulated/test-calls.ts'

test('a probe sends one large frame in each direction, and only concurrent callers share it', async () => {
  const peer = testCalls({ id: 2 })
  serveLinkProbes(peer)
  const sizes: string[] = []
  const route = async ({ kind, body }: Frame): Promise<Uint8Array> => {
    const reply = Buffer.concat(await peer.registry.answer({ group: 'a', id: 1 }, kind, body, new Aborter()))
    sizes.push([body, reply].map(({ length }) => (length >= PROBE_BYTES ? 'large' : 'small')).join(' '))
    return reply
  }
  const probe = peerProber(testCalls({ route }), new ManualClock())
  await Promise.all([probe(2), probe(2)])
  expect(sizes).toEqual(['small small', 'large small', 'small small', 'small large'])
  expect(await probe(2)).toEqual({ outbound: 'passed', inbound: 'passed' })
  expect(sizes).toHaveLength(8)
})
