/** The public client against a real broker group: every feature, a failover, and an outage of all members. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { runCli, tryCli } from '../../../../harness/clients/cli.ts'
import { Group } from '../../../../harness/group.ts'
import { freePort } from '../../../../harness/ports.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { RAISED_BODY_BYTES_MAX } from '../../../../src/base/limits.ts'
import {
  type Client,
  type ClientOptions,
  connect,
  type Consumer,
  type ReceivedMessage,
} from '../../../../src/client/index.ts'
import { MessageType } from '../../../../src/rpc/generated/apache-enums.ts'

const EXAMPLE = join(import.meta.dirname, '..', '..', '..', '..', 'examples', 'client.mjs')

let group: Group

beforeAll(async () => {
  group = await Group.start({
    config: { transactions: { checkAfterMs: 1_000, checkIntervalMs: 1_000, checksMax: 100 } },
  })
  const { admin } = group.member(1)
  for (const name of ['hello', 'plain']) await admin.createTopic(name)
  for (const name of ['failover', 'outage', 'large']) await admin.createTopic(name, 1)
  await admin.call('CreateTopic', { name: 'fifo', messageType: MessageType.FIFO })
  await admin.call('CreateTopic', { name: 'delay', messageType: MessageType.DELAY })
  for (const name of ['all', 'tags', 'sql']) await admin.call('CreateGroup', { name, start: 'earliest' })
  await admin.call('CreateGroup', { name: 'ordered', start: 'earliest', fifo: true })
})

afterAll(() => group.close())

async function open(options: Partial<ClientOptions> = {}): Promise<Client> {
  const client = await connect({
    endpoints: group.endpoints,
    timeoutMs: 60_000,
    onError: () => {},
    ...options,
  })
  onTestFinished(() => client.close())
  return client
}

/** Acknowledges messages up to and including the one with the body `last`. */
async function consumeUntil(consumer: Consumer, last: string): Promise<ReceivedMessage[]> {
  const received: ReceivedMessage[] = []
  for await (const message of consumer.messages({ batchSize: 32 })) {
    received.push(message)
    await message.ack()
    if (message.text() === last) break
  }
  return received
}

/**
 * The next `count` messages of a topic with one queue, in their stored order. They can arrive in another, because later messages overtake
 * those whose claim commits after its receive has timed out.
 */
async function consumeQueue(consumer: Consumer, count: number): Promise<ReceivedMessage[]> {
  const byOffset = new Map<number, ReceivedMessage>()
  for await (const message of consumer.messages({ batchSize: 32 })) {
    await message.ack()
    if (byOffset.set(message.offset, message).size === count) break
  }
  return [...byOffset.values()].sort((a, b) => a.offset - b.offset)
}

function texts(items: readonly { text(): string }[]): string[] {
  return items.map((item) => item.text())
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = []
  for await (const item of items) all.push(item)
  return all
}

function startExample(...args: readonly string[]): { child: ChildProcess; output: () => string } {
  const child = spawn(process.execPath, [EXAMPLE, group.endpoints.join(','), ...args])
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (output += String(chunk)))
  onTestFinished(() => void child.kill('SIGKILL'))
  return { child, output: () => output }
}

test('the broker decides how large a body can be', async () => {
  const client = await open()
  const body = Buffer.alloc(RAISED_BODY_BYTES_MAX, 'large')
  await expect(client.send('large', { body })).rejects.toMatchObject({ code: 'BAD_REQUEST', outcome: 'none' })
  const produce = (endpoint: string) =>
    tryCli(['produce', 'sized', 'x', '--size', '5MiB', '--create', '-e', endpoint])
  const usageError = { code: 64, stderr: expect.stringContaining('messages.bodyBytesMax') }
  expect(await produce(group.member(1).endpoint)).toMatchObject(usageError)
  expect(await produce(`127.0.0.1:${await freePort()}`)).toMatchObject(usageError)
  await expect(client.admin.describeTopic('sized')).rejects.toMatchObject({ code: 'TOPIC_NOT_FOUND' })
  await runCli([
    'config',
    'set',
    'messages.bodyBytesMax',
    String(body.length),
    '-e',
    group.member(1).endpoint,
  ])
  await client.send('large', { body })
  expect(await produce(group.member(1).endpoint)).toMatchObject({ code: 0 })
  const received = await consumeQueue(client.consumer({ topic: 'large', group: 'all' }), 1)
  expect(received.map((message) => body.equals(message.body))).toEqual([true])
})

test('messages keep their fields, and filters, message groups and delays apply', async () => {
  const client = await open({ endpoints: group.member(2).endpoint.replace('127.0.0.1', 'localhost') })
  const fields = { tag: 'paid', keys: ['k1', 'k2'], properties: { region: 'eu' } }
  const body = Buffer.from([0xff, 0xfe])
  const [sent] = await client.sendBatch('plain', [
    { body, ...fields },
    { body: 'other', properties: { region: 'us' } },
  ])
  const byTag = client.consumer({ topic: 'plain', group: 'tags', filter: { tags: ['paid', 'sent'] } })
  const [first, ...others] = await byTag.receive({ batchSize: 32 })
  expect([first, ...others]).toMatchObject([{ ...fields, body, messageId: sent?.messageId, attempt: 1 }])
  await first?.changeInvisible(0)
  const [second] = await byTag.receive()
  expect(second?.attempt).toBe(2)
  await second?.changeInvisible(60_000)
  await second?.ack()
  const bySql = client.consumer({ topic: 'plain', group: 'sql', filter: { sql: "region = 'us'" } })
  expect(texts(await consumeUntil(bySql, 'other'))).toEqual(['other'])

  await client.sendBatch(
    'fifo',
    ['a', 'b', 'c'].map((text) => ({ body: text, messageGroup: 'g' })),
  )
  const ordered = await consumeUntil(client.consumer({ topic: 'fifo', group: 'ordered' }), 'c')
  expect(ordered.map((message) => `${message.messageGroup}${message.text()}`)).toEqual(['ga', 'gb', 'gc'])

  const before = Date.now()
  await client.send('delay', { body: 'later', delayMs: 500 })
  await consumeUntil(client.consumer({ topic: 'delay', group: 'all' }), 'later')
  expect(Date.now() - before).toBeGreaterThanOrEqual(400)

  await expect(client.send('missing', { body })).rejects.toMatchObject({ code: 'TOPIC_NOT_FOUND' })
  await expect(byTag.receive({ signal: AbortSignal.timeout(50) })).rejects.toMatchObject({
    code: 'CANCELLED',
  })
  const idle = collect(byTag)
  await client.close()
  expect(await idle).toEqual([])
})

test('admin calls can be repeated, and ignore a namespace that the broker ignores', async () => {
  const client = await open({ namespace: 'ignored' })
  const { admin } = client
  for (let n = 0; n < 2; n++) {
    await admin.createTopic('managed', { type: 'MIXED', queues: 2 })
    await admin.createGroup('managers', { attemptsMax: 3, from: new Date(1_000) })
    await admin.createSubscription('managers', 'managed', { from: 'latest' })
  }
  await expect(admin.createTopic('managed')).rejects.toMatchObject({ code: 'TOPIC_EXISTS' })
  await expect(admin.createGroup('managers')).rejects.toMatchObject({ code: 'GROUP_EXISTS' })
  for (const refused of [
    () => admin.createSubscription('managers', 'managed', { from: 'earliest' }),
    () => admin.createTopic('no spaces'),
    () => admin.createTopic('wide', { queues: 2 ** 31 }),
    () => admin.createGroup('slow', { backoffMs: [2 ** 50] }),
  ])
    await expect(refused()).rejects.toMatchObject({ code: 'BAD_REQUEST' })

  await client.sendBatch('managed', [{ body: 'a' }, { body: 'b' }])
  expect(await admin.lag('managers')).toBe(2)
  await client.consumer({ topic: 'managed', group: 'managers' }).receive()
  expect(await admin.describeTopic('managed')).toMatchObject({
    type: 'MIXED',
    queues: 2,
    messages: 2,
    groups: ['managers'],
  })
  expect(await admin.describeGroup('managers')).toMatchObject({ attemptsMax: 3, lag: 2, inFlight: 1 })
  expect(await admin.describeSubscription('managers', 'managed')).toMatchObject({ lag: 2, inFlight: 1 })

  await admin.updateSubscription('managers', 'managed', { keepUnconsumed: false })
  await admin.deleteSubscription('managers', 'managed')
  await expect(admin.lag('managers', { topic: 'managed' })).rejects.toMatchObject({ code: 'GROUP_NOT_FOUND' })
  for (let n = 0; n < 2; n++) {
    await admin.deleteSubscription('managers', 'managed')
    await admin.deleteGroup('managers')
    await admin.deleteTopic('managed')
  }
  await expect(admin.describeTopic('managed')).rejects.toMatchObject({ code: 'TOPIC_NOT_FOUND' })
  await expect(admin.describeGroup('managers')).rejects.toMatchObject({ code: 'GROUP_NOT_FOUND' })
})

test('concurrent handlers keep FIFO order through retries and a dead letter', async () => {
  const client = await open()
  await client.admin.createTopic('carts', { type: 'FIFO' })
  // The third delay would follow the last attempt, and must not hold up the message group.
  await client.admin.createGroup('carts', { fifo: true, attemptsMax: 3, backoffMs: [10, 20, 3_600_000] })
  const seen: Record<string, string[]> = { a: [], b: [] }
  for (const body of ['1', '2', '3'])
    for (const messageGroup of ['a', 'b']) await client.send('carts', { body, messageGroup })
  const stop = new AbortController()
  const running = client.consumer({ topic: 'carts', group: 'carts' }).run(
    (message) => {
      const { messageGroup = '', attempt } = message
      seen[messageGroup]?.push(message.text())
      if (message.text() === '2' && (messageGroup === 'a' || attempt === 1)) throw new Error('declined')
      if (Object.values(seen).every((bodies) => bodies.includes('3'))) stop.abort()
    },
    { concurrency: 8, signal: stop.signal },
  )
  await running
  expect(seen).toEqual({ a: ['1', '2', '2', '2', '3'], b: ['1', '2', '2', '3'] })
  expect(await client.admin.lag('carts')).toBe(0)
  expect(await client.admin.describeTopic('%DLQ%carts')).toMatchObject({ messages: 1 })
})

test("a checker decides its predecessor's transactions after the leader has frozen", async () => {
  const leader = await group.healthy()
  const topic = 'payments'
  const predecessor = await open()
  await predecessor.admin.createTopic(topic, { type: 'TRANSACTION', queues: 1 })
  const producer = await predecessor.transactionalProducer({ topic, checker: () => 'unknown' })
  await expect(producer.begin({ body: 'a', delayMs: 1 } as never)).rejects.toThrow('message.delayMs')
  const declined = await producer.begin({ body: 'declined' })
  await declined.rollback()
  await expect(declined.commit()).rejects.toMatchObject({ code: 'TRANSACTION_ENDED' })
  await (await producer.begin({ body: 'committed' })).commit()
  for (const body of ['unpaid', 'paid']) await producer.begin({ body })
  await predecessor.close()

  const codes: string[] = []
  const endpoints = [leader, ...group.others(leader)].map(({ endpoint }) => endpoint)
  const client = await open({
    endpoints,
    attemptTimeoutMs: 2_000,
    onError: ({ code }) => void codes.push(code),
  })
  let isDatabaseUp = false
  await client.transactionalProducer({
    topic,
    checker(message) {
      if (!isDatabaseUp) throw new Error('the database is down')
      return message.text() === 'paid' ? 'commit' : 'rollback'
    },
  })
  // A second producer of the client must not displace the first.
  await client.transactionalProducer({ topic: 'refunds', checker: () => 'unknown' })
  await expect.poll(() => codes, WAIT).toContain('HANDLER_FAILED')
  await leader.signal('SIGSTOP')
  isDatabaseUp = true
  const received = await consumeQueue(client.consumer({ topic, group: 'all' }), 2)
  await leader.signal('SIGCONT')
  await group.healthy()
  expect(texts(received)).toEqual(['committed', 'paid'])
  expect(await client.admin.describeTopic(topic)).toMatchObject({ messages: 2 })
})

test('a ledger is appended to, read by range and trimmed', async () => {
  const ledger = (await open()).ledger('ranges')
  await expect(collect(ledger.read())).rejects.toMatchObject({ code: 'LEDGER_NOT_FOUND' })
  await ledger.create({ entriesMax: 100, whenFull: 'dropOldest' })
  expect(await collect(ledger.read())).toEqual([])
  expect(await ledger.append(['a', 'b', 'c'], { expectedLastIndex: 0 })).toMatchObject({
    firstIndex: 1,
    lastIndex: 3,
  })
  await expect(ledger.append(['d'], { expectedLastIndex: 0 })).rejects.toMatchObject({
    code: 'CONDITION_FAILED',
  })
  expect(texts(await collect(ledger.read({ from: 2, to: 9 })))).toEqual(['b', 'c'])
  expect(texts(await collect(ledger.read({ from: new Date(0), to: 1 })))).toEqual(['a'])
  expect(await collect(ledger.read({ from: new Date(Date.now() + 60_000) }))).toEqual([])
  expect(await collect(ledger.read({ from: 'end' }))).toEqual([])
  await ledger.trim(3)
  expect(await ledger.status()).toMatchObject({ firstIndex: 3, lastIndex: 3 })
  await expect(collect(ledger.read({ from: 1 }))).rejects.toMatchObject({ code: 'INDEX_OUT_OF_RANGE' })

  // Entries of this size take a response each, so the stream is paused and resumed.
  await ledger.append(Array.from({ length: 8 }, () => Buffer.alloc(600_000)))
  const indexes: number[] = []
  for await (const { index } of ledger.read()) indexes.push((await ledger.status()).lastIndex - index)
  expect(indexes).toEqual([8, 7, 6, 5, 4, 3, 2, 1, 0])
})

test('sends, appends and a tail continue exactly once when their member freezes', async () => {
  const leader = await group.healthy()
  const endpoints = [leader, ...group.others(leader)].map(({ endpoint }) => endpoint)
  const client = await open({ endpoints, attemptTimeoutMs: 2_000 })
  const ledger = client.ledger('failover')
  await ledger.create()
  const bodies = Array.from({ length: 20 }, (_, i) => `${i + 1}`)
  const tailed = collect(ledger.tail({ to: bodies.length }))
  for (const body of bodies) {
    if (body === '10') await leader.signal('SIGSTOP')
    await Promise.all([client.send('failover', { body }), ledger.append([body])])
  }
  expect(texts(await tailed)).toEqual(bodies)
  await leader.signal('SIGCONT')
  await group.healthy()
  await client.send('failover', { body: 'end' })
  const consumer = client.consumer({ topic: 'failover', group: 'all' })
  expect(texts(await consumeUntil(consumer, 'end'))).toEqual([...bodies, 'end'])
  expect((await ledger.status()).lastIndex).toBe(bodies.length)
})

test('spooled sends survive the death of all members and of their producer', async () => {
  const directory = join(group.folder, 'spool')
  const direct = await open({ clientId: 'producer' })
  await direct.send('outage', { body: 'before', messageId: 'stored-once' })
  await consumeUntil(direct.consumer({ topic: 'outage', group: 'all' }), 'before')
  for (const member of group.members) await member.signal('SIGKILL')

  const impatient = await open({ timeoutMs: 500 })
  await expect(impatient.send('outage', { body: 'x' })).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    outcome: 'none',
  })

  const { child, output } = startExample(directory)
  await expect.poll(output, WAIT).toMatch(/^spooled \w+\n/)
  const spool = { directory, afterMs: 100 }
  await expect(open({ spool })).rejects.toMatchObject({ code: 'SPOOL_LOCKED' })
  child.kill('SIGKILL')
  await once(child, 'exit')

  const first = await open({ spool, clientId: 'producer' })
  await expect(open({ spool })).rejects.toMatchObject({ code: 'SPOOL_LOCKED' })
  // This stands for a send that was stored, but whose response was lost.
  await first.send('outage', { body: 'before', messageId: 'stored-once' })
  await first.send('missing', { body: 'refused' })
  const bodies = Array.from({ length: 100 }, (_, i) => `${i}`)
  await Promise.all(bodies.map((body) => first.send('outage', { body })))
  await first.close()

  const second = await open({ spool })
  expect(second.spool?.status()).toMatchObject({ pending: 103, rejected: 0 })
  const afterOutage = consumeQueue(direct.consumer({ topic: 'outage', group: 'all' }), bodies.length)
  for (const member of group.members) member.start()
  await second.spool?.flush()
  expect(texts(await afterOutage)).toEqual(bodies)
  const [ofChild] = await second.consumer({ topic: 'hello', group: 'all' }).receive()
  expect(output()).toContain(`spooled ${ofChild?.messageId}`)
  const rejected = second.spool === undefined ? [] : await collect(second.spool.rejected())
  expect(rejected).toMatchObject([{ code: 'TOPIC_NOT_FOUND', topic: 'missing' }])
})

test('the example runs, and its process ends by itself', async () => {
  await group.healthy()
  const { child, output } = startExample(join(group.folder, 'example-spool'))
  const [code] = (await once(child, 'close')) as [number]
  expect(output()).toMatch(/received order 42\n(entry \d: order 42\n)+$/)
  expect(code).toBe(0)
})
