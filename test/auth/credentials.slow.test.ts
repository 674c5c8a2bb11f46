/** The signature and Basic parsers, and the bound on replay. */
import { createHmac } from 'node:crypto'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { credentialsOf } from '../../src/auth/credentials.ts'
import { AccessRefusal } from '../../src/auth/refusal.ts'
import { validityOf } from '../../src/auth/signed-time.ts'

const NOW = Date.parse('2026-03-01T12:00:00Z')
const TIME = '20260301T120000Z'
const MINUTE = 60_000

function hex(time: string): string {
  return createHmac('sha1', 'sécret').update(time).digest('hex')
}

function header(credential: string, signature: string): string {
  return `MQv2-HMAC-SHA1 Credential=${credential}, SignedHeaders=x-mq-date-time, Signature=${signature}`
}

function provenUser(authorization: string, time?: string, isTls = false): string | undefined {
  const credentials = credentialsOf(authorization, time, isTls)
  return credentials instanceof AccessRefusal || !credentials.proves('sécret')
    ? undefined
    : credentials.accessKey
}

function accepts(time: string, nowMs: number): boolean {
  const validity = validityOf(time)
  return validity !== undefined && validity.firstMs <= nowMs && nowMs <= validity.lastMs
}

test.each([
  ['Java and Node', 'ann', TIME, hex(TIME).toUpperCase()],
  ['Python', 'ann', TIME, hex(TIME)],
  ['Go', 'ann//Rocketmq', TIME, hex(TIME)],
  ['C++', 'ann/region/RocketMQ', TIME, hex(TIME)],
  ['Rust', 'ann', '2026-03-01T20:00:00.123456789+08:00', hex('2026-03-01T20:00:00.123456789+08:00')],
])('the form of %s is accepted', (_client, credential, time, signature) => {
  expect(provenUser(header(credential, signature), time)).toBe('ann')
  expect(accepts(time, NOW)).toBe(true)
})

test('a compact time is accepted in every zone with 15 minutes of skew, and no further', () => {
  const compact = (ms: number): string => new Date(ms).toISOString().replace(/[-:]|\.\d+/g, '')
  for (let minutes = -12 * 60 - 15; minutes <= 14 * 60 + 15; minutes += 15) {
    expect(accepts(compact(NOW + minutes * MINUTE), NOW)).toBe(true)
  }
  expect(accepts(compact(NOW - (12 * 60 + 16) * MINUTE), NOW)).toBe(false)
  expect(accepts(compact(NOW + (14 * 60 + 16) * MINUTE), NOW)).toBe(false)
})

test('a time with an offset is accepted for 15 minutes either way', () => {
  const results = [-16, -15, 15, 16].map((minutes) =>
    accepts('2026-03-01T06:30:00-05:30', NOW + minutes * MINUTE),
  )
  expect(results).toEqual([false, true, true, false])
})

test.each(['', 'now', '20261301T120000Z', '2026-03-01T12:00:00', `${TIME} `])(
  '"%s" is no signed time',
  (time) => {
    expect(credentialsOf(header('ann', hex(time)), time, true)).toBeInstanceOf(AccessRefusal)
  },
)

test('a repeated parameter is refused', () => {
  expect(provenUser(`${header('ann', hex(TIME))}, Credential=root`, TIME)).toBeUndefined()
})

test('Basic needs TLS and the whole secret', () => {
  const basic = (text: string): string => `Basic ${Buffer.from(text).toString('base64')}`
  expect(provenUser(basic('ann:sécret'), undefined, true)).toBe('ann')
  expect(provenUser(basic('ann:sécret'), undefined, false)).toBeUndefined()
  for (const text of ['ann:sécre', 'ann:sécret:', 'ann', ':sécret']) {
    expect(provenUser(basic(text), undefined, true)).toBeUndefined()
  }
})

test('no header throws, is quoted in a refusal, or proves a secret without its signature', async () => {
  const tokens = fc.constantFrom(
    'MQv2-HMAC-SHA1 ',
    'Basic ',
    'Credential=',
    'Signature=',
    ',',
    ' ',
    '=',
    '/',
    'MARK',
    'f'.repeat(40),
    'f'.repeat(3_000),
  )
  const headers = fc.string({
    unit: fc.oneof(tokens, tokens, fc.string({ unit: 'binary', maxLength: 3 })),
    maxLength: 12,
  })
  await fc.assert(
    fc.property(headers, fc.oneof(fc.constant(TIME), headers), fc.boolean(), (authorization, time, isTls) => {
      const parsed = credentialsOf(authorization, time, isTls)
      expect(
        parsed instanceof AccessRefusal ? parsed.message.includes('MARK') : parsed.proves('sécret'),
      ).toBe(false)
    }),
    { numRuns: 3_000 },
  )
})

test('an edited header proves the secret only while it has the whole signature, and an edited time never does', async () => {
  const valid = header('ann', hex(TIME))
  await fc.assert(
    fc.property(fc.nat(valid.length), fc.nat(3), fc.string({ maxLength: 2 }), (at, cut, inserted) => {
      const edit = (text: string, start: number): string =>
        text.slice(0, start) + inserted + text.slice(start + cut)
      const edited = edit(valid, at)
      if (provenUser(edited, TIME) !== undefined)
        expect(edited.toLowerCase()).toContain(`signature=${hex(TIME)}`)
      const time = edit(TIME, at % TIME.length)
      expect(provenUser(valid, time) !== undefined).toBe(time === TIME)
    }),
    { numRuns: 3_000 },
  )
})
