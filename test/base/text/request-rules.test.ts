import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  checkGroup,
  checkMillis,
  checkNewTopic,
  checkText,
  checkTopic,
  checkValues,
} from '../../../src/base/text/request-rules.ts'

test.each(['a', 'orders-2_%|x', 'x'.repeat(127), `%RETRY%${'x'.repeat(248)}`, `%DLQ%${'x'.repeat(250)}`])(
  'a topic may be named %s',
  (name) => {
    expect(checkTopic(name)).toBe(name)
  },
)

test.each([
  undefined,
  '',
  '  ',
  'a b',
  'a.b',
  'thema-ü',
  'x'.repeat(128),
  `%RETRY%${'x'.repeat(249)}`,
  'TBW102',
  'SCHEDULE_TOPIC_XXXX',
  'CHECKPOINT_TOPIC',
  'rmq_sys_anything',
])('a topic may not be named %s', (name) => {
  expect(() => checkTopic(name)).toThrow(expect.objectContaining({ code: 'ILLEGAL_TOPIC' }))
})

test.each(['g', 'x'.repeat(120), 'CID_mine'])('a group may be named %s', (name) => {
  expect(checkGroup(name)).toBe(name)
})

test.each([undefined, '', '\t', 'a/b', 'x'.repeat(121), 'CID_RMQ_SYS_TRANS'])(
  'a group may not be named %s',
  (name) => {
    expect(() => checkGroup(name)).toThrow(expect.objectContaining({ code: 'ILLEGAL_GROUP' }))
  },
)

test('the trace topic is the only system topic that can be created', () => {
  expect(checkNewTopic('RMQ_SYS_TRACE_TOPIC')).toBe('RMQ_SYS_TRACE_TOPIC')
  expect(() => checkNewTopic('TBW102')).toThrow('RocketMQ reserves the name')
})

test('a refusal does not quote a long name', () => {
  expect(() => checkGroup('x'.repeat(70_000))).toThrow(
    /^invalid consumer group name of 70000 characters: use 1 to 120/,
  )
})

test('text is accepted exactly if it survives UTF-8 and fits the limit in bytes', async () => {
  const texts = fc
    .array(fc.constantFrom('a', 'ü', '€', '\ud83d', '\ude00'), { maxLength: 8 })
    .map((units) => units.join(''))
  await fc.assert(
    fc.property(texts, fc.nat(16), (text, bytesMax) => {
      const bytes = Buffer.from(text)
      const check = (): string => checkText('the text', text, bytesMax)
      if (bytes.toString() === text && bytes.length <= bytesMax) expect(check()).toBe(text)
      else expect(check).toThrow(expect.objectContaining({ code: 'BAD_REQUEST' }))
    }),
    { numRuns: 1_000 },
  )
})

test.each([-1, 0.5, 2 ** 53, 2 ** 63, Number.NaN, Number.POSITIVE_INFINITY])(
  '%d is refused as a duration',
  (ms) => {
    expect(() => checkMillis('a delay', ms)).toThrow(expect.objectContaining({ code: 'BAD_REQUEST' }))
  },
)

test.each([
  { name: 'x'.repeat(70_000) },
  { delays: [2 ** 63] },
  { groups: Array.from({ length: 1_025 }, () => '') },
])('a decoded request is held to the default limits (%#)', (request) => {
  expect(() => checkValues('the request', { request })).toThrow(
    expect.objectContaining({ code: 'BAD_REQUEST' }),
  )
})

test('the refusal of a topic or group name also lists the characters that only some clients take', () => {
  for (const check of [checkTopic, checkGroup]) expect(() => check('a b')).toThrow('also take . : / @ = +')
})
