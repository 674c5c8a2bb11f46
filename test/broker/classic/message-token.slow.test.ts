import { expect, test } from 'vitest'
import {
  positionToken,
  NO_TOKEN,
  offsetOfToken,
  parseToken,
  queueToken,
  requireTokenRange,
  tokenOffsetsEnd,
} from '../../../src/broker/classic/message-token.ts'

test('each kind of token is a positive i64 that parses back', () => {
  const max = Number.MAX_SAFE_INTEGER
  expect([queueToken(2 ** 26 - 1, 2 ** 36 - 1), positionToken(max), NO_TOKEN + 5n].map(parseToken)).toEqual([
    { kind: 'queue', queue: 2 ** 26 - 1, offsetLow: 2 ** 36 - 1 },
    { kind: 'position', position: max },
    undefined,
  ])
  expect([-1n, 1n << 63n, positionToken(max) + 1n].map(parseToken)).toEqual([undefined, undefined, undefined])
})

test('the low bits of an offset lead to the newest offset that has them', () => {
  expect(parseToken(queueToken(1, 2 ** 36 + 5))).toMatchObject({ offsetLow: 5 })
  expect(
    [5, 6, 2 ** 36 + 5, 2 ** 36 + 6].map((end) =>
      offsetOfToken({ kind: 'queue', queue: 1, offsetLow: 5 }, end),
    ),
  ).toEqual([undefined, 5, 5, 2 ** 36 + 5])
})

test('the tokens that were given out for the first 2^26 queues keep their value', () => {
  expect(queueToken(2 ** 26 - 1, 7)).toBe(0x3fff_fff0_0000_0007n)
})

test.each([26, 27, 28, 29, 30, 31])(
  'a token of a queue from 2^%i on leads to its own message or to none',
  (bit) => {
    for (const queue of [2 ** bit, 2 ** bit + 12_345, 2 ** (bit + 1) - 1]) {
      const end = tokenOffsetsEnd(queue)
      for (const offset of [0, 1, end - 1]) {
        const parsed = { kind: 'queue', queue, offsetLow: offset } as const
        expect(parseToken(queueToken(queue, offset))).toEqual(parsed)
        expect(offsetOfToken(parsed, 2 ** 50)).toBe(offset)
        requireTokenRange(queue, offset)
      }
      expect(() => requireTokenRange(queue, end)).toThrow('move them to a new topic')
      // No queue has the number 0.
      expect(parseToken(queueToken(queue, end))).toMatchObject({ queue: 0 })
    }
  },
)
