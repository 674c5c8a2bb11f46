import { expect, test } from 'vitest'
import { decodeRequestBody } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { checkFields } from '../../../../src/frontends/classic/codec/field-rules.ts'
import { RequestCode, ResponseCode } from '../../../../src/frontends/classic/codes.ts'

const check =
  (fields: Record<string, string>, code: number = RequestCode.PULL_MESSAGE) =>
  (): void =>
    checkFields({ code, fields })

test.each([
  ['consumerGroup', 'x'.repeat(256), 'ILLEGAL_GROUP'],
  ['group', '€'.repeat(86), 'ILLEGAL_GROUP'],
  ['topic', 'x\ud800', 'ILLEGAL_TOPIC'],
  ['queueId', '2147483648', 'BAD_REQUEST'],
  ['addedLater', 'x'.repeat(4_097), 'BAD_REQUEST'],
])('the field %s has a limit', (name, value, code) => {
  expect(check({ [name]: value })).toThrow(
    expect.objectContaining({ code, message: expect.stringContaining(name) as unknown }),
  )
})

test('what stock clients send passes', () => {
  const fields = {
    queueId: '-1',
    endTimestamp: '9223372036854775807',
    maxMsgNums: '',
    subscription: 'a||'.repeat(20_000),
  }
  expect(check(fields)).not.toThrow()
})

test('a send is refused with a code that producers do not retry', () => {
  expect(check({ b: 'x'.repeat(256) }, RequestCode.SEND_MESSAGE_V2)).toThrow(
    expect.objectContaining({ code: ResponseCode.MESSAGE_ILLEGAL }),
  )
})

test('a request body is bounded in size, and its text is well-formed', () => {
  expect(() => decodeRequestBody(Buffer.alloc(1024 * 1024 + 1, ' '))).toThrow('exceeds the limit')
  expect(() => decodeRequestBody(Buffer.from('{"clientID":"\\ud800"}'))).toThrow('not well-formed')
})
