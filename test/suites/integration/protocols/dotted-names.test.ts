/** Each of this project's own interfaces takes the names that `topic create` takes, and all mean the same topic or group. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Client, connect } from '../../../../src/client/index.ts'
import { startBroker, type TestBroker } from '../../../../src/testing/index.ts'

let broker: TestBroker
let client: Client

beforeAll(async () => {
  const topics = ['orders.created', 'reminders.due:DELAY', 'paid.v2:TRANSACTION']
  broker = await startBroker({ topics, set: { 'transactions.checkAfterMs': 200 } })
  client = await connect({ endpoints: broker.endpoints })
})

afterAll(async () => {
  await client?.close()
  await broker?.stop()
})

interface Answer {
  readonly messages: readonly { readonly receipt: string }[]
  readonly error: { readonly code: string }
}

async function post(path: string, body: string) {
  const response = await fetch(`${broker.http}/v1/topics/${path}`, { method: 'POST', body })
  return { status: response.status, json: (await response.json()) as Answer }
}

test('a message sent over HTTP reaches the TypeScript client, under the name that it wrote', async () => {
  expect((await post('orders.created/messages', 'one')).status).toBe(200)
  for (const topic of ['orders.created', 'orders|2Ecreated']) {
    const group = `reads.${topic.length}`
    await client.admin.createSubscription(group, topic, { from: 'earliest' })
    expect(await client.admin.lag(group, { topic })).toBe(1)
    const [message] = await client.consumer({ topic, group }).receive()
    expect([message?.topic, message?.text()]).toEqual([topic, 'one'])
    await message?.ack()
    await broker.caughtUp(group, { topic })
  }
  expect(await broker.messages('orders.created')).toMatchObject([{ topic: 'orders.created' }])
  expect(await broker.messages('orders|2Ecreated')).toMatchObject([{ topic: 'orders|2Ecreated' }])
})

test.each(['jobs.new', '订单', 'eu/orders'])(
  'an HTTP worker reads what the client sends to %s',
  async (topic) => {
    await client.admin.createTopic(topic)
    await client.admin.createSubscription('http.workers', topic)
    await client.send(topic, { body: 'job' })
    const path = `${encodeURIComponent(topic)}/groups/http.workers`
    const { messages } = (await post(`${path}/receive`, '')).json
    expect(messages).toMatchObject([{ body: 'job' }])
    expect((await post(`${path}/ack`, JSON.stringify({ receipts: [messages[0].receipt] }))).status).toBe(200)
    expect(await client.admin.describeTopic(topic)).toMatchObject({ name: topic, messages: 1 })
    expect(await client.admin.lag('http.workers')).toBe(0)
  },
)

test('a checker and makeDue see the same names', async () => {
  const checked = new Promise((resolve) => {
    void client
      .transactionalProducer({ topic: 'paid.v2', checker: ({ topic }) => (resolve(topic), 'commit') })
      .then((producer) => producer.begin({ body: 'paid' }))
  })
  await client.send('reminders.due', { body: 'later', delayMs: 3_600_000 })
  await broker.makeDue('reminders.due')
  expect(await broker.messages('reminders.due')).toMatchObject([{ isDue: true }])
  expect(await checked).toBe('paid.v2')
})

test('text that is no name is still refused, with the characters that are allowed', async () => {
  await expect(client.send('two words', { body: 'x' })).rejects.toThrow('letters, digits')
  expect((await post('two%20words/messages', 'x')).json.error.code).toBe('ILLEGAL_TOPIC')
})
