/** The options of `connect`, and the results and refusals of sends. */
import type { Message } from 'dledger'
import { freePort } from '../../../../harness/ports.ts'
import type { Run } from '../run.ts'
import { connectClient, MIB, untyped } from './client.ts'
import { createTopic } from './topics.ts'

const OPTIONS: Readonly<Record<string, object>> = {
  'no endpoint': { endpoints: [] },
  'a bad port': { endpoints: '127.0.0.1:65536' },
  'an unknown option': { absent: true },
  'an undefined option': { tls: undefined },
  'a timeout of 0': { timeoutMs: 0 },
  'an empty secret': { credentials: { accessKey: 'ann', secretKey: '' } },
  'a certificate without a key': { tls: { certPath: 'client.crt' } },
}

/** Each message goes to the topic `orders`, unless it names another. */
const MESSAGES: Readonly<Record<string, Partial<Message> & { readonly topic?: string }>> = {
  text: { tag: 'paid', keys: ['a'], properties: { region: 'eu' } },
  'an own id': { messageId: 'order-17' },
  'a repeated id': { messageId: 'order-17' },
  'an empty id': { messageId: '' },
  'an empty body': { body: '' },
  'a number as the body': { body: untyped(1) },
  '4 MiB': { body: new Uint8Array(4 * MIB) },
  '4 MiB and a byte': { body: new Uint8Array(4 * MIB + 1) },
  '17 MiB': { body: new Uint8Array(17 * MIB) },
  'an empty tag': { tag: '' },
  'a tag with a bar': { tag: 'a|b' },
  'a key with a space': { keys: ['a b'] },
  'an empty property': { properties: { empty: '' } },
  'a number as a property': { properties: { count: untyped(1) } },
  'a reserved property': { properties: { TAGS: 'a' } },
  'a property of 64 KiB': { properties: { large: 'a'.repeat(65_536) } },
  'an unknown field': untyped({ absent: 1 }),
  'an absent topic': { topic: 'absent' },
  'a bad topic name': { topic: 'a b' },
  'a message group': { topic: 'ordered', messageGroup: 'ann' },
  'no message group in a FIFO topic': { topic: 'ordered' },
  'a message group in a normal topic': { messageGroup: 'ann' },
  'a priority in a normal topic': { priority: 1 },
  'a delay': { topic: 'later', delayMs: 3_600_000 },
  'a negative delay': { topic: 'later', delayMs: -1 },
  'a delay of 41 days': { topic: 'later', delayMs: 41 * 86_400_000 },
  'an invalid date': { topic: 'later', deliverAt: new Date(Number.NaN) },
  'a delay and a message group': { topic: 'later', delayMs: 1, messageGroup: 'ann' },
}

export async function observeSends(run: Run): Promise<void> {
  const { member } = await run.startBroker()
  await createTopic(member, 'orders')
  await createTopic(member, 'ordered', 'FIFO')
  await createTopic(member, 'later', 'DELAY')
  for (const [name, options] of Object.entries(OPTIONS))
    await run.attempt(
      `connect with ${name}`,
      async () => void (await connectClient(run, member.endpoint, options)),
    )

  const client = await connectClient(run, member.endpoint)
  for (const [name, { topic = 'orders', ...message }] of Object.entries(MESSAGES))
    await run.attempt(name, () => client.send(topic, { body: 'a', ...message }))

  const batch = (length: number, bodyBytes = 1) =>
    client.sendBatch(
      'orders',
      Array.from({ length }, () => ({ body: new Uint8Array(bodyBytes) })),
    )
  await run.attempt('a batch', () => batch(2))
  await run.attempt('an empty batch', () => batch(0))
  await run.attempt('a batch of 1,024', async () => (await batch(1_024)).at(-1))
  await run.attempt('a batch of 1,025', () => batch(1_025))
  await run.attempt('a batch of 20 MiB', () => batch(5, 4 * MIB))
  await run.attempt('an aborted send', () =>
    client.send('orders', { body: 'a' }, { signal: AbortSignal.abort() }),
  )
  await client.close()
  await run.attempt('a send after close', () => client.send('orders', { body: 'a' }))
  await run.attempt('a second close', () => client.close())

  await run.attempt('a send without a broker', async () => {
    const lonely = await connectClient(run, `127.0.0.1:${await freePort()}`, { timeoutMs: 500 })
    // The outcome depends on whether the timeout interrupts an attempt.
    return lonely.send('orders', { body: 'a' }).catch((error: { code: string }) => error.code)
  })
}
