import { expect, test } from 'vitest'
import { ClientLiveness, clientHash } from '../../../src/broker/consume/client-liveness.ts'

const START = 1_000_000
const SECOND = 1_000

/** What the leader of a term that began at `START` thinks of a client so many seconds later. */
function lives(liveness: ClientLiveness, client: string, afterS: number): boolean {
  return liveness.isAlive(clientHash(client), START + afterS * SECOND)
}

test('a new leader takes every client for alive for 60 s, also one that the leader before it had given up', () => {
  const liveness = new ClientLiveness()
  liveness.start(0)
  liveness.seen('silent', 1)
  expect(lives(liveness, 'silent', 0)).toBe(false)
  liveness.start(START)
  expect([59, 61].map((after) => lives(liveness, 'silent', after))).toEqual([true, false])
})

test('a client lives for 60 s after each call', () => {
  const liveness = new ClientLiveness()
  liveness.start(START)
  liveness.seen('worker', START + 50 * SECOND)
  expect([109, 111].map((after) => lives(liveness, 'worker', after))).toEqual([true, false])
  liveness.seen('worker', START + 200 * SECOND)
  expect(lives(liveness, 'worker', 259)).toBe(true)
})

test('a client that says goodbye to a new leader is gone at once', () => {
  const liveness = new ClientLiveness()
  liveness.start(START)
  liveness.ended('worker')
  expect(lives(liveness, 'worker', 1)).toBe(false)
})
