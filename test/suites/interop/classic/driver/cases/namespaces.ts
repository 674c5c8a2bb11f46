/** Clients that call `setNamespaceV2`, beside clients that use the same names without a namespace. */
import { must, until } from '../../../driver/case.ts'
import { publish } from '../../../driver/users.ts'
import { mustEqual, mustReceive, numbered, WAIT_MS_MAX } from '../checks.ts'
import { type Case, QUEUES_PER_GROUP, type Scenario } from '../scenario.ts'

/** The client skips the heartbeat of a rebalance while another is in flight, and cannot pull until it has sent the next. */
const PLAIN = { heartbeatMs: 2_000 }
const LIVE = { ...PLAIN, namespace: 'live' }

export const NAMESPACES: readonly Case[] = [
  {
    name: 'namespace',
    about:
      'With `setNamespaceV2`, sends, batches, ordered messages, retries, transaction checks and replies work, apart from clients that use the same names without a namespace.',
    needs: ['namespace'],
    async run(s) {
      await Promise.all([sends(s), order(s), retry(s), transactionCheck(s), requestReply(s)])
    },
  },
]

async function sends(s: Scenario): Promise<void> {
  const [topic, group] = [await topicInBoth(s), s.name('g')]
  await Promise.all(
    Object.entries({ live: LIVE, plain: PLAIN }).map(async ([side, options]) => {
      const producer = await s.producer(topic, options)
      const batch = numbered(`${side}-batch`, 4)
      await producer.send(side)
      await producer.send(
        batch.map((body) => ({ body })),
        { mode: 'batch' },
      )
      const consumer = await s.consumer(topic, { ...options, group })
      await mustReceive(consumer, [side, ...batch], `the ${side} consumer`)
      mustEqual([...new Set(consumer.received.map((one) => one.topic))], [topic], 'topics')
    }),
  )
}

/** The consumer without a namespace starts first, so a shared group would leave it the queue's lock. */
async function order(s: Scenario): Promise<void> {
  const [topic, group] = [await topicInBoth(s), s.name('g')]
  for (const [side, options] of Object.entries({ plain: PLAIN, live: LIVE })) {
    const bodies = numbered(side, 8)
    await (await s.producer(topic, options)).sendAll(bodies, { mode: 'selector', key: 'key' })
    const { received } = await s.consumer(topic, { ...options, group, kind: 'orderly' })
    await until(WAIT_MS_MAX, () => received.length >= bodies.length)
    mustEqual(
      received.map(({ body }) => body),
      bodies,
      `the ${side} orderly consumer`,
    )
  }
}

async function retry(s: Scenario): Promise<void> {
  const topic = await topicInBoth(s)
  const { id } = await (await s.producer(topic, LIVE)).send({ body: 'm', properties: { fail: '1' } })
  const { received, group } = await s.consumer(topic, { ...LIVE, retryLevel: 1 })
  await until(WAIT_MS_MAX, () => received.length >= 2)
  mustEqual(
    received.map((one) => [one.attempt, one.id, one.topic]),
    [1, 2].map((attempt) => [attempt, id, topic]),
    'deliveries',
  )
  // A client whose send-back fails retries by itself, with the same deliveries.
  const stored = await Promise.allSettled(
    s.cluster.groups.groups.map((_, index) =>
      s.cluster.groups.member(index).admin.describeTopic(`%RETRY%live%${group}`),
    ),
  )
  must(
    stored.some((one) => one.status === 'fulfilled' && one.value.summary.messageCount > 0),
    'the retry topic of the namespace has no message',
  )
}

/** Each side answers a check in its own way, so a check that reaches the wrong one has the wrong result. */
async function transactionCheck(s: Scenario): Promise<void> {
  const [topic, group] = [await topicInBoth(s), s.name('g')]
  const [live, plain, consumer] = await Promise.all([
    s.producer(topic, { ...LIVE, group, check: 'commit' }),
    s.producer(topic, { ...PLAIN, group, check: 'rollback' }),
    s.consumer(topic, LIVE),
  ])
  await plain.send('plain', { mode: 'transaction', end: 'unknown' })
  for (const end of ['commit', 'rollback', 'unknown'] as const)
    await live.send(end, { mode: 'transaction', end })
  await until(WAIT_MS_MAX, () => plain.checks.length > 0)
  await mustReceive(consumer, ['commit', 'unknown'], 'the consumer of transactions')
  mustEqual(
    [live, plain].map(({ checks }) => [...new Set(checks.map((one) => `${one.topic} ${one.body}`))]),
    [[`${topic} unknown`], [`${topic} plain`]],
    'checks',
  )
}

async function requestReply(s: Scenario): Promise<void> {
  const topic = await topicInBoth(s)
  const responder = await s.consumer(topic, {
    ...LIVE,
    reply: true,
    grants: publish('DefaultCluster_REPLY_TOPIC'),
  })
  // A request has a timeout, so the responder must already be pulling.
  await (await s.producer(topic, LIVE)).send('ready')
  await mustReceive(responder, ['ready'], 'the responder')
  const producer = await s.producer(topic, LIVE)
  mustEqual((await producer.send('question', { mode: 'request' })).reply, 're: question', 'reply')
}

/** Creates a topic of one name inside and outside the namespace. */
async function topicInBoth(s: Scenario): Promise<string> {
  const topic = await s.topic()
  await s.cluster.createTopic(`live%${topic}`, QUEUES_PER_GROUP)
  return topic
}
