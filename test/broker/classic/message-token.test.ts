import { expect, test } from 'vitest'
import {
  halfToken,
  offsetOfToken,
  parseToken,
  queueToken,
  timerToken,
} from '../../../src/broker/classic/message-token.ts'

test('each kind of token is a positive i64 that parses back', () => {
  const max = Number.MAX_SAFE_INTEGER
  expect([queueToken(2 ** 26 - 1, 2 ** 36 - 1), halfToken(max), timerToken(max)].map(parseToken)).toEqual([
    { kind: 'queue', queue: 2 ** 26 - 1, offsetLow: 2 ** 36 - 1 },
    { kind: 'half', transaction: max },
    { kind: 'timer', id: max },
  ])
  expect([-1n, 1n << 63n, (1n << 63n) - 1n].map(parseToken)).toEqual([undefined, undefined, undefined])
  expect(() => queueToken(2 ** 26, 0)).toThrow('only the first 67108864 queues')
})

test('the low bits of an offset lead to the newest offset that has them', () => {
  expect(parseToken(queueToken(1, 2 ** 36 + 5))).toMatchObject({ offsetLow: 5 })
  expect([5, 6, 2 ** 36 + 5, 2 ** 36 + 6].map((end) => offsetOfToken(5, end))).toEqual([
    undefined,
    5,
    5,
    2 ** 36 + 5,
  ])
})
