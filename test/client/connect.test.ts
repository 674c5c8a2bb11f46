/** The public API refuses invalid arguments before it contacts a broker. */
import { expect, test } from 'vitest'
import * as api from '../../src/client/index.ts'

const endpoints = '127.0.0.1'

/** A closed client opens no connection, so a call that passes validation fails with CLOSED. */
async function closedClient(): Promise<api.Client> {
  const client = await api.connect({ endpoints })
  await client.close()
  return client
}

test('the package exports only the public values', () => {
  expect(Object.keys(api).sort()).toEqual(['DledgerError', 'connect'])
})

test.each([
  [undefined, /^options: .*expected object/],
  [{ endpoints: [] }, /1 to 64 endpoints/],
  [{ endpoints, ssl: true }, /Unrecognized key: "ssl"/],
  [{ endpoints, timeoutMs: '5s' }, /^options\.timeoutMs/],
  [{ endpoints, clientId: 'a\nb' }, /^options\.clientId/],
])('connect refuses the options %j', async (options, message) => {
  const error: unknown = await api.connect(options as api.ClientOptions).catch((thrown: unknown) => thrown)
  expect(error).toBeInstanceOf(api.DledgerError)
  expect(error).toMatchObject({
    code: 'BAD_REQUEST',
    outcome: 'none',
    message: expect.stringMatching(message),
  })
})

const large = { body: new Uint8Array(4 * 1024 * 1024) }

test.each<[string, string, unknown[], RegExp]>([
  ['an empty body', 't', [{ body: '' }], /body: expected 1 to 16252928 bytes/],
  ['an object as body', 't', [{ body: {} }], /body: expected a string or a Uint8Array/],
  ['a misspelled field', 't', [{ body: 'x', tags: 'a' }], /Unrecognized key: "tags"/],
  ['two message types', 't', [{ body: 'x', delayMs: 1, messageGroup: 'g' }], /at most one of/],
  ['an invalid date', 't', [{ body: 'x', deliverAt: new Date(Number.NaN) }], /deliverAt/],
  ['large properties', 't', [{ body: 'x', properties: { a: 'é'.repeat(8_192) } }], /exceed 16384 bytes/],
  ['an empty batch', 't', [], /^messages/],
  ['a large batch', 't', [large, large, large, large, large], /the limit is 16777216/],
  ['an invalid topic', 'a b', [{ body: 'x' }], /^topic/],
])('a send with %s is refused', async (_, topic, messages, message) => {
  const client = await closedClient()
  await expect(client.sendBatch(topic, messages as api.Message[])).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringMatching(message),
  })
})

test('after close, calls fail with CLOSED and iterators are empty', async () => {
  const client = await closedClient()
  const closed = { code: 'CLOSED', outcome: 'none' }
  const consumer = client.consumer({ topic: 't', group: 'g' })
  await expect(client.send('t', { body: 'x' })).rejects.toMatchObject(closed)
  await expect(consumer.receive()).rejects.toMatchObject(closed)
  await expect(client.ledger('l').append(['x'])).rejects.toMatchObject(closed)
  expect((await consumer.messages().next()).done).toBe(true)
  expect((await client.ledger('l').tail().next()).done).toBe(true)
  await client.close()
})
