/** The ways to send a message. */
import { createHash } from 'node:crypto'
import { Caller } from '../../../../integration/calls/caller.ts'
import { must, pause, until } from '../../../driver/case.ts'
import { exceedQuota } from '../../../driver/cases/quota.ts'
import { publish } from '../../../driver/users.ts'
import { eventually, mustEqual, mustReceive, numbered, QUIET_MS, WAIT_MS_MAX } from '../checks.ts'
import { type Case, QUEUES_PER_GROUP } from '../scenario.ts'

/** Far above the 4 KiB from which clients compress a body. */
export const LARGE_BODY = numbered('line', 4_000)
  .map((line) => createHash('md5').update(line).digest('hex'))
  .join(' é ')
export const PROPERTIES = { region: 'Zürich 東京', quoted: '"a"=b; {c}\\' }

export const PRODUCING: readonly Case[] = [
  {
    name: 'send',
    about: 'Synchronous, asynchronous and one-way sends each arrive once, with their properties.',
    needs: ['messaging'],
    async run(s) {
      const topic = await s.topic()
      const producer = await s.producer(topic)
      const bodies: string[] = []
      for (const mode of ['sync', 'async', 'oneway'] as const) {
        bodies.push(...numbered(mode, 10))
        await producer.sendAll(
          numbered(mode, 10).map((body) => ({ body, properties: PROPERTIES })),
          { mode },
        )
      }
      const consumer = await s.consumer(topic)
      await mustReceive(consumer, bodies)
      for (const { properties } of consumer.received) {
        mustEqual([properties['region'], properties['quoted']], Object.values(PROPERTIES), 'properties')
      }
    },
  },
  {
    name: 'fields',
    about:
      'Id, tag, keys, flag, queue and offset arrive as sent, and sends reach every queue of every broker group.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const producer = await s.producer(topic)
      const bodies = numbered('m', 16)
      const fields = { tag: 'TagA', keys: ['k1', 'k2'], flag: -7 }
      const receipts = await producer.sendAll(bodies.map((body) => ({ body, ...fields })))
      mustEqual(new Set(receipts.map(({ queue }) => queue)).size, s.groupCount * QUEUES_PER_GROUP, 'queues')
      const consumer = await s.consumer(topic)
      await mustReceive(consumer, bodies)
      for (const { body, id, queue, offset, tag, keys, flag, attempt } of consumer.received) {
        const sent = receipts[bodies.indexOf(body)]
        mustEqual([id, queue, offset, attempt], [sent?.id, sent?.queue, sent?.offset, 1], body)
        mustEqual({ tag, keys, flag }, fields, body)
      }
    },
  },
  {
    name: 'batch',
    about: 'A batch is stored in one queue, at consecutive offsets.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const producer = await s.producer(topic)
      const bodies = numbered('m', 50)
      const receipt = await producer.send(
        bodies.map((body) => ({ body, keys: [body] })),
        { mode: 'batch' },
      )
      const consumer = await s.consumer(topic)
      await mustReceive(consumer, bodies)
      for (const { body, queue, offset, keys } of consumer.received) {
        mustEqual([queue, offset, keys], [receipt.queue, receipt.offset + bodies.indexOf(body), [body]], body)
      }
    },
  },
  ...([undefined, 'LZ4', 'ZSTD'] as const).map(
    (compression): Case => ({
      name: compression?.toLowerCase() ?? 'zlib',
      about: `A large body that the client compresses with ${compression ?? 'zlib'} arrives unchanged.`,
      needs: [compression === undefined ? 'messaging' : 'codecs'],
      async run(s) {
        const topic = await s.topic()
        await (await s.producer(topic, compression && { compression })).send(LARGE_BODY)
        const consumer = await s.consumer(topic)
        await until(WAIT_MS_MAX, () => consumer.received.length > 0)
        mustEqual(
          consumer.received.map(({ body }) => body),
          [LARGE_BODY],
          'bodies',
        )
      },
    }),
  ),
  {
    name: 'resend',
    about: 'One message object that is sent twice is stored twice, under one id.',
    needs: ['resend'],
    async run(s) {
      const topic = await s.topic()
      const [producer, consumer] = await Promise.all([s.producer(topic), s.consumer(topic)])
      const { id } = await producer.send('again', { mode: 'twice' })
      await until(WAIT_MS_MAX, () => consumer.received.length >= 2)
      await pause(QUIET_MS)
      mustEqual(
        consumer.received.map((message) => message.id),
        [id, id],
        'ids',
      )
    },
  },
  {
    name: 'delay',
    about: 'Messages with a delay level or a delivery time arrive once, and not early.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const [producer, consumer] = await Promise.all([s.producer(topic), s.consumer(topic)])
      const start = Date.now()
      const due: Record<string, number> = {
        'level-1': start + 1_000,
        'level-2': start + 5_000,
        timed: start + 4_000,
      }
      await producer.sendAll([
        { body: 'timed', deliverAt: start + 4_000 },
        { body: 'level-1', delayLevel: 1 },
        { body: 'level-2', delayLevel: 2 },
        { body: 'level-18', delayLevel: 18 },
      ])
      await mustReceive(consumer, Object.keys(due))
      for (const { body, at } of consumer.received) must(at >= (due[body] ?? 0), `${body} arrived early`)
    },
  },
  {
    name: 'transaction',
    about:
      'Only committed messages arrive. Check-back asks a producer of the same producer group, even after the sender stops.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const [sender, other, consumer] = await Promise.all([
        s.producer(topic, { check: 'unknown' }),
        s.producer(topic, { check: 'rollback' }),
        s.consumer(topic),
      ])
      const ends = ['commit', 'rollback', 'unknown'] as const
      for (const end of ends) await sender.sendAll(numbered(end, 8), { mode: 'transaction', end })
      await other.send('abandoned', { mode: 'transaction', end: 'unknown' })
      await mustReceive(consumer, numbered('commit', 8), 'before check-back')
      await sender.stop()
      const successor = await s.producer(topic, { group: sender.group, check: 'commit' })
      // A producer connects to a broker group only when it sends to it.
      await successor.sendAll(numbered('later', 8), { mode: 'transaction', end: 'commit' })
      await until(WAIT_MS_MAX, () => other.checks.length > 0)
      await mustReceive(
        consumer,
        ['commit', 'unknown', 'later'].flatMap((kind) => numbered(kind, 8)),
      )
      mustEqual(
        [...new Set(other.checks.map(({ body }) => body))],
        ['abandoned'],
        'checks of the other group',
      )
    },
  },
  {
    name: 'request-reply',
    about: 'Each request returns the reply of a consumer.',
    needs: ['request-reply'],
    async run(s) {
      const topic = await s.topic()
      const grants = publish('DefaultCluster_REPLY_TOPIC')
      const [producer] = await Promise.all([s.producer(topic), s.consumer(topic, { reply: true, grants })])
      // A broker can reply only after the producer's first heartbeat, which some libraries send up to 30 s late.
      await eventually(() => producer.send('ready?', { mode: 'request' }))
      for (const body of numbered('question', 8)) {
        mustEqual((await producer.send(body, { mode: 'request' })).reply, `re: ${body}`, 'reply')
      }
    },
  },
  {
    name: 'quota',
    about: 'A send over a quota fails with an error that names it, and the producer works once it is lifted.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const producer = await s.producer(topic)
      const { groups, users } = s.cluster
      const operator = new Caller(groups.member(0).endpoint, 'operator', new Set(), users?.superUser)
      try {
        const { accepted } = await exceedQuota(
          topic,
          (change) => operator.ask('dledger.v1.Settings/Change', { changes: [change] }),
          (body) => producer.send(body),
        )
        const { summary } = await groups.member(0).admin.describeTopic(topic)
        mustEqual(summary.messageCount, accepted, 'stored messages')
      } finally {
        operator.close()
      }
    },
  },
  {
    name: 'auto-create',
    about: 'The first send creates a topic.',
    needs: ['messaging'],
    when: 'open',
    async run(s) {
      const topic = s.name('t')
      await (await s.producer(topic)).send('first')
      // The Go library refuses to start a consumer until the name server has the route.
      await mustReceive(await eventually(() => s.consumer(topic)), ['first'])
    },
  },
]
