/** The ways to consume a topic. */
import { must, pause, until } from '../../../driver/case.ts'
import { publish } from '../../../driver/users.ts'
import { eventually, mustEqual, mustFail, mustReceive, numbered, QUIET_MS, WAIT_MS_MAX } from '../checks.ts'
import { type Case, type Consumer, QUEUES_PER_GROUP, type Scenario } from '../scenario.ts'

const TRACE_TOPIC = 'RMQ_SYS_TRACE_TOPIC'
/** Clients rebalance by themselves every 20 s, so a shorter wait shows that the broker notified them. */
const PROMPT_MS_MAX = 15_000
/** Clients store their offsets every 5 s, the first time 10 s after they start. */
const OFFSETS_STORED_MS = 16_000
/** The Go client does not unlock a queue that it gives up in a rebalance, so the next consumer waits until the lock expires. */
const LOCK_EXPIRY_MS = 60_000

export const CONSUMING: readonly Case[] = [
  ...(
    [
      ['push', 'native'],
      ['pull', 'pull'],
      ['lite', 'lite-pull'],
    ] as const
  ).map(
    ([kind, feature]): Case => ({
      name: kind === 'lite' ? 'lite-pull' : kind,
      about: `A ${kind === 'lite' ? 'lite pull' : kind} consumer receives each message once, and its successor continues at the stored offsets.`,
      needs: [feature],
      async run(s) {
        const topic = await s.topic()
        const producer = await s.producer(topic)
        await producer.sendAll(numbered('early', 24))
        const first = await s.consumer(topic, { kind })
        await mustReceive(first, numbered('early', 24), 'the first consumer')
        // Only these libraries are sure to store their offsets when they stop.
        if (!s.client.name.startsWith('java') || kind === 'lite') await pause(OFFSETS_STORED_MS)
        await first.stop()
        await producer.sendAll(numbered('late', 24))
        await mustReceive(
          await s.consumer(topic, { kind, group: first.group }),
          numbered('late', 24),
          'its successor',
        )
      },
    }),
  ),
  {
    name: 'seek',
    about: 'A lite pull consumer that seeks to the beginning receives every message again.',
    needs: ['lite-pull'],
    async run(s) {
      const topic = await s.topic()
      const [producer, consumer] = await Promise.all([s.producer(topic), s.consumer(topic, { kind: 'lite' })])
      await producer.sendAll(numbered('m', 8))
      await mustReceive(consumer, numbered('m', 8))
      await s.agent.ask('seek', { name: consumer.name, topic })
      await eventually(() =>
        mustEqual(
          consumer.received
            .slice(8)
            .map(({ body }) => body)
            .sort(),
          numbered('m', 8),
          'after the seek',
        ),
      )
    },
  },
  {
    name: 'orderly',
    about:
      'A selector keeps each key in one queue, and an orderly consumer keeps its order around a message that fails twice.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const [producer, consumer] = await Promise.all([
        s.producer(topic),
        s.consumer(topic, { kind: 'orderly', maxRetries: 5 }),
      ])
      const keys = numbered('key', 4)
      await Promise.all(
        keys.map(async (key) => {
          const messages = numbered(key, 10).map((body, n) => ({
            body,
            properties: { fail: n === 3 ? '2' : '0' },
          }))
          const receipts = await producer.sendAll(messages, { mode: 'selector', key })
          mustEqual(new Set(receipts.map(({ queue }) => queue)).size, 1, `queues of ${key}`)
        }),
      )
      await until(WAIT_MS_MAX, () => consumer.received.length >= keys.length * 12)
      for (const key of keys) {
        const expected = numbered(key, 10).flatMap((body, n) => (n === 3 ? [body, body, body] : [body]))
        mustEqual(
          consumer.received.map(({ body }) => body).filter((body) => body.startsWith(key)),
          expected,
          key,
        )
      }
    },
  },
  {
    name: 'broadcast',
    about: 'Each broadcasting consumer of a group receives every message.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const options = { group: s.name('g'), broadcast: true }
      const consumers = [await s.consumer(topic, options), await s.consumer(topic, options)]
      await (await s.producer(topic)).sendAll(numbered('m', 16))
      await Promise.all(consumers.map((consumer) => mustReceive(consumer, numbered('m', 16))))
    },
  },
  ...(['average', 'circle', 'machine-room'] as const).map(
    (strategy): Case => ({
      name: `rebalance-${strategy}`,
      about: `With the ${strategy} strategy, two consumers divide the queues promptly, and one takes over when the other stops.`,
      needs: [strategy === 'machine-room' ? 'machine-room' : 'strategies'],
      async run(s) {
        const topic = await s.topic()
        const options = { group: s.name('g'), strategy }
        const first = await s.consumer(topic, options)
        await mustDivide(s, topic, [first], WAIT_MS_MAX)
        const second = await s.consumer(topic, options)
        await mustDivide(s, topic, [first, second], PROMPT_MS_MAX)
        await (await s.producer(topic)).sendAll(numbered('m', 16))
        await until(WAIT_MS_MAX, () => first.received.length + second.received.length >= 16)
        await mustReceive({ received: [...first.received, ...second.received] }, numbered('m', 16))
        mustEqual([first.received.length, second.received.length], [8, 8], 'shares')
        await second.stop()
        await mustDivide(s, topic, [first], PROMPT_MS_MAX)
      },
    }),
  ),
  {
    name: 'filters',
    about: 'Tag and SQL92 subscriptions receive only the messages that match.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const [producer, byTag, bySql] = await Promise.all([
        s.producer(topic),
        s.consumer(topic, { expression: 'A || C' }),
        s.consumer(topic, { sql: true, expression: "TAGS IN ('A', 'B') AND n BETWEEN 1 AND 4" }),
      ])
      await producer.sendAll(
        ['A', 'B', 'C', 'A', 'B', 'C'].map((tag, n) => ({
          body: tag + n,
          tag,
          properties: { n: String(n) },
        })),
      )
      await Promise.all([
        mustReceive(byTag, ['A0', 'C2', 'A3', 'C5'], 'tags'),
        mustReceive(bySql, ['B1', 'A3', 'B4'], 'SQL92'),
      ])
    },
  },
  ...(
    [
      ['push', 'native'],
      ['orderly', 'native'],
      ['lite', 'lite-pull'],
    ] as const
  ).map(
    ([kind, feature]): Case => ({
      name: `filter-change-${kind}`,
      about: `While a release widens the filter of ${kind} consumers, all 40 messages with the new tag arrive.`,
      needs: [feature],
      async run(s) {
        const topic = await s.topic()
        const producer = await s.producer(topic)
        const old = await s.consumer(topic, { kind, expression: 'paid' })
        const next = await s.consumer(topic, { kind, group: old.group, expression: 'paid || refunded' })
        await pause(QUIET_MS)
        const refunds = numbered('refund', 40)
        await producer.sendAll(
          refunds.flatMap((body, n) => [
            ...(n % 3 === 0 ? [{ body: `paid${n}`, tag: 'paid' }] : []),
            { body, tag: 'refunded' },
          ]),
        )
        // The old consumer commits whatever it has skipped.
        await pause(OFFSETS_STORED_MS)
        await old.stop()
        const arrived = (): number =>
          refunds.filter((one) => next.received.some(({ body }) => body === one)).length
        const lockMs = kind === 'orderly' && s.client.name.startsWith('go') ? LOCK_EXPIRY_MS : 0
        await until(lockMs + WAIT_MS_MAX, () => arrived() === refunds.length)
        must(arrived() === refunds.length, `${arrived()} of ${refunds.length} refunds arrived`)
      },
    }),
  ),
  {
    name: 'bad-filter',
    about: 'A consumer with an invalid SQL92 expression fails to start.',
    needs: ['lite-pull'],
    async run(s) {
      await mustFail(s.consumer(await s.topic(), { sql: true, expression: 'n >' }), /CODE: 23/, 'the start')
    },
  },
  {
    name: 'start-position',
    about:
      'A new group starts at the first offset or at a time, and one that starts at the last offset receives what follows.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const producer = await s.producer(topic)
      await producer.sendAll(numbered('old', 8))
      // Clients give the time in whole seconds.
      const timestamp = Math.ceil(Date.now() / 1_000) * 1_000 + 1_000
      await pause(timestamp + 200 - Date.now())
      await producer.sendAll(numbered('new', 8))
      const [first, timed, last] = await Promise.all([
        s.consumer(topic, { from: 'first' }),
        s.consumer(topic, { from: 'timestamp', timestamp }),
        s.consumer(topic, { from: 'last' }),
      ])
      await Promise.all([
        mustReceive(first, [...numbered('old', 8), ...numbered('new', 8)], 'from the first offset'),
        mustReceive(timed, numbered('new', 8), 'from a time'),
      ])
      await producer.sendAll(numbered('live', 8))
      await eventually(() =>
        mustEqual(
          last.received.filter(({ body }) => body.startsWith('live')).length,
          8,
          'from the last offset',
        ),
      )
    },
  },
  {
    name: 'back-off',
    about: 'A failed message returns after 10 s, with its topic, id and properties.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const [producer, consumer] = await Promise.all([s.producer(topic), s.consumer(topic)])
      const { id } = await producer.send({ body: 'm', tag: 'A', properties: { fail: '1' } })
      await until(WAIT_MS_MAX, () => consumer.received.length >= 2)
      const deliveries = consumer.received.map((one) => [one.attempt, one.id, one.topic, one.tag])
      mustEqual(
        deliveries,
        [1, 2].map((attempt) => [attempt, id, topic, 'A']),
        'deliveries',
      )
      const [first = 0, second = 0] = consumer.received.map(({ at }) => at)
      must(second - first >= 10_000, `the retry came after ${second - first} ms`)
    },
  },
  deadLetterCase(
    'dead-letter',
    'After its last retry, a message is in the dead-letter topic of its group.',
    2,
  ),
  deadLetterCase(
    'sixteen-retries',
    'By default, a message is retried 16 times before it is a dead letter.',
    undefined,
  ),
  {
    name: 'trace',
    about: 'The trace records of a send reach the trace topic.',
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const producer = await s.producer(topic, { trace: true, grants: publish(TRACE_TOPIC) })
      const { id } = await producer.send('traced')
      const reader = await s.consumer(TRACE_TOPIC)
      const traced = (): boolean =>
        reader.received.some(({ body }) => body.startsWith('Pub') && body.includes(id))
      must(await until(WAIT_MS_MAX, traced), 'no trace record names the message')
    },
  },
]

function deadLetterCase(name: string, about: string, maxRetries: number | undefined): Case {
  return {
    name,
    about,
    needs: ['native'],
    async run(s) {
      const topic = await s.topic()
      const options = { retryLevel: 1, ...(maxRetries !== undefined && { maxRetries }) }
      const [producer, consumer] = await Promise.all([s.producer(topic), s.consumer(topic, options)])
      const { id } = await producer.send({ body: 'poison', properties: { fail: '99' } })
      const attempts = Array.from({ length: (maxRetries ?? 16) + 1 }, (_, n) => n + 1)
      await until(2 * WAIT_MS_MAX, () => consumer.received.length >= attempts.length)
      await pause(2 * QUIET_MS)
      mustEqual(
        consumer.received.map(({ attempt }) => attempt),
        attempts,
        'attempts',
      )
      const reader = await s.consumer(`%DLQ%${consumer.group}`)
      must(await until(WAIT_MS_MAX, () => reader.received.length > 0), 'there is no dead letter')
      mustEqual([reader.received[0]?.id, reader.received[0]?.body], [id, 'poison'], 'the dead letter')
    },
  }
}

/** Waits until the consumers hold equal shares of the queues, with none left over. */
function mustDivide(
  s: Scenario,
  topic: string,
  consumers: readonly Consumer[],
  msMax: number,
): Promise<void> {
  const count = s.groupCount * QUEUES_PER_GROUP
  return eventually(async () => {
    const shares = await Promise.all(
      consumers.map(({ name }) => s.agent.ask<string[]>('assigned', { name, topic })),
    )
    mustEqual(
      shares.map(({ length }) => length),
      consumers.map(() => count / consumers.length),
      'shares',
    )
    mustEqual(new Set(shares.flat()).size, count, 'assigned queues')
  }, msMax)
}
