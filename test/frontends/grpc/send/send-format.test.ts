import { expect, test } from 'vitest'
import { SEND_FORMAT } from '../../../../src/frontends/grpc/send/send-format.ts'
import type { Send } from '../../../../src/messaging/send/send-combiner.ts'

/** Fields of a `SendMessageResponse`, in hex: the status OK, three entries and an unknown field. */
const STATUS = '0a0408a09c01'
const [A, B, C] = ['1203120161', '1203120162', '1203120163']
const UNKNOWN = '1a00'

function split(fields: readonly string[]): string[] | undefined {
  const parts = SEND_FORMAT.split(Buffer.from(fields.join(''), 'hex'), [{ count: 1 }, { count: 2 }] as Send[])
  return parts?.map((part) => Buffer.from(part).toString('hex'))
}

test('each send of a batch gets exactly the status and its own entries', () => {
  expect(split([STATUS, A, B, C])).toEqual([STATUS + A, STATUS + B + C])
})

test.each([
  ['too few entries', [STATUS, A, B]],
  ['too many entries', [STATUS, A, B, C, C]],
  ['another field in place of an entry', [STATUS, A, UNKNOWN, C]],
  ['its status last', [A, B, C, STATUS]],
])('a response with %s is not split', (_, fields) => {
  expect(split(fields)).toBeUndefined()
})
