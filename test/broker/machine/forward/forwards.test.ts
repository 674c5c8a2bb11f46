import { expect, test } from 'vitest'
import type { Millis } from '../../../../src/base/brand.ts'
import { Forwards, TopicForward } from '../../../../src/broker/machine/forward/forwards.ts'

test('what leads where is found in one look at each topic, however many ways there are', () => {
  const forwards = new Forwards()
  // Each topic is forwarded to two, and both to the next: 2^100 ways from the first to the last.
  for (let at = 0; at < 300; at += 3) {
    for (const [from, to] of [
      [at, at + 1],
      [at, at + 2],
      [at + 1, at + 3],
      [at + 2, at + 3],
    ] as const) {
      forwards.all.add(new TopicForward(from, to, 0 as Millis))
    }
  }
  expect(forwards.leads(0, 300)).toBe(true)
  expect(forwards.leads(0, 301)).toBe(false)
  expect(forwards.leads(300, 0)).toBe(false)
  expect(forwards.leads(7, 7)).toBe(true)
})
