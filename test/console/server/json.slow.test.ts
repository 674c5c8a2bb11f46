import type { IncomingMessage } from 'node:http'
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { encodeExactly, readJson } from '../../../src/console/server/json.ts'
import { type CallDefinition, callsOf } from '../../../src/rpc/protos.ts'

function read(text: string): Promise<unknown> {
  return readJson(
    Readable.from([Buffer.from(text)]) as IncomingMessage,
    1 << 22,
    new AbortController().signal,
  )
}

test('a body is bounded in values and depth, and brackets in strings do not count', async () => {
  await expect(read(`[${'{},'.repeat(40_000)}0]`)).rejects.toThrow('more than 65536 JSON values')
  await expect(read('['.repeat(17) + ']'.repeat(17))).rejects.toThrow('nested more than 16 deep')
  const text = `"${'[,'.repeat(70_000)}`
  expect(await read(JSON.stringify({ text }))).toEqual({ text })
})

test.each([
  ['apache.rocketmq.v2.Admin', 'AdminSendMessage', { body: { length: 2e9 } }, 'body'],
  ['dledger.v1.Ledger', 'Append', { entries: ['', { length: 2e9 }] }, 'entries.1'],
  [
    'apache.rocketmq.v2.MessagingService',
    'SendMessage',
    { messages: [{ body: { length: 2e9 } }] },
    'messages.0.body',
  ],
])('an object that claims a length never reaches the codec of %s/%s', (service, name, body, field) => {
  const call = callsOf(service)[name] as CallDefinition
  const encode = (): never => expect.unreachable()
  expect(() => encodeExactly({ ...call, request: { ...call.request, encode } }, body)).toThrow(
    `the field "${field}"`,
  )
})

test('a name is bounded in its decoded length, and a byte order mark is skipped', async () => {
  await expect(read(`{"${'k'.repeat(16_384)}" :1}`)).rejects.toThrow('a name of more than 16383')
  expect(await read(`\ufeff{"${'\\u006b'.repeat(16_383)}":1}`)).toEqual({ ['k'.repeat(16_383)]: 1 })
})
