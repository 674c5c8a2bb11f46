/** Transactional sends, and the broker's checks of open ones. */
import type { Resolution } from 'dledger'
import type { Run } from '../run.ts'
import { connectClient, DELIVERY_FIELDS, fieldsOf, MESSAGE_FIELDS, untyped } from './client.ts'
import { createTopic } from './topics.ts'

export async function observeTransactions(run: Run): Promise<void> {
  const { member } = await run.startBroker()
  await createTopic(member, 'paid', 'TRANSACTION')
  await createTopic(member, 'orders')
  const client = await connectClient(run, member.endpoint)
  let checked: unknown
  const producerOf = (topic: string) =>
    client.transactionalProducer({
      topic,
      checker(message): Resolution {
        if (message.text() !== 'left open') return 'unknown'
        checked = fieldsOf(message, MESSAGE_FIELDS)
        return 'commit'
      },
    })
  for (const topic of ['absent', 'orders'])
    await run.attempt(
      `a transaction in the topic ${topic}`,
      async () => void (await (await producerOf(topic)).begin({ body: 'a' })),
    )
  await run.attempt('no checker', () => client.transactionalProducer(untyped({ topic: 'paid' })))
  await run.attempt('a plain send', () => client.send('paid', { body: 'a' }))

  const producer = await producerOf('paid')
  await run.attempt('an empty body', () => producer.begin({ body: '' }))
  await run.attempt('a delay', () => producer.begin(untyped({ body: 'a', delayMs: 1 })))
  for (const [end, opposite] of [
    ['rollback', 'commit'],
    ['commit', 'rollback'],
  ] as const) {
    const transaction = await producer.begin({ body: end })
    await run.attempt(end, () => transaction[end]())
    await run.attempt(`${end} again`, () => transaction[end]())
    await run.attempt(`${opposite} after ${end}`, () => transaction[opposite]())
  }
  await producer.begin({ body: 'left open', tag: 'paid', keys: ['a'], properties: { region: 'eu' } })
  for await (const message of client.consumer({ topic: 'paid', group: 'billing' })) {
    run.record(`the delivery of "${message.text()}"`, fieldsOf(message, DELIVERY_FIELDS))
    await message.ack()
    if (message.text() === 'left open') break
  }
  run.record('the checked message', checked)
  await producer.close()
  await run.attempt('begin after close', () => producer.begin({ body: 'a' }))
}
