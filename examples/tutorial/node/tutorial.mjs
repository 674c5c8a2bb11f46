/** The Node program of docs/tutorial.md. */
import { setTimeout as sleep } from 'node:timers/promises'
import { format } from 'node:util'
import { context, propagation, trace } from '@opentelemetry/api'
import { NodeTracerProvider } from '@opentelemetry/sdk-trace-node'
import { Producer, SimpleConsumer } from 'rocketmq-client-nodejs'
import definitions from 'rocketmq-client-nodejs/proto/apache/rocketmq/v2/definition_pb.js'
import { Failover } from './failover.mjs'

const { ENDPOINTS, ACCESS_KEY, SECRET_KEY } = process.env
const ADDRESSES = ENDPOINTS.split(';')
const options = {
  namespace: '',
  requestTimeout: 10_000,
  logger: { debug() {}, info() {}, warn() {}, error: (...parts) => console.error(format(...parts).split('\n')[0]) },
  ...(ACCESS_KEY && { sslEnabled: true, sessionCredentials: { accessKey: ACCESS_KEY, accessSecret: SECRET_KEY } }),
}
new NodeTracerProvider().register()
const tracer = trace.getTracer('tutorial')

async function send(topic, messageGroup, bodies) {
  const producers = new Failover(ADDRESSES, (endpoints) => new Producer({ ...options, endpoints, topic }))
  for (const body of bodies) {
    const span = tracer.startSpan('send')
    const carrier = {}
    propagation.inject(trace.setSpan(context.active(), span), carrier)
    const properties = new Map(Object.entries(carrier))
    await producers.retrying((producer) => producer.send({ topic, body: Buffer.from(body), messageGroup, properties }))
    span.end()
    console.log(`sent ${body} trace=${span.spanContext().traceId}`)
    await sleep(250) // The pause leaves you time to kill the leader.
  }
  await producers.shutdown()
}

async function consume(topic, consumerGroup) {
  const consumers = new Failover(ADDRESSES, (endpoints) => {
    const subscriptions = new Map([[topic, '*']])
    const consumer = new SimpleConsumer({ ...options, endpoints, consumerGroup, subscriptions, awaitDuration: 3000 })
    return consumer
  })
  while (await consumers.retrying(consumeOne)) {}
  await consumers.shutdown()
}

/** Returns whether a message arrived. */
async function consumeOne(consumer) {
  const messages = await consumer.receive(1, 30_000)
  for (const message of messages) {
    if (processMessage(message)) await consumer.ack(message)
    else await consumer.changeInvisibleDuration(message, 1000)
  }
  return messages.length > 0
}

function processMessage({ body, deliveryAttempt, properties }) {
  const parent = propagation.extract(context.active(), Object.fromEntries(properties))
  const span = tracer.startSpan('process', {}, parent)
  const ok = body.toString() !== 'flaky' || deliveryAttempt > 1
  console.log(`${ok ? 'processed' : 'failed'} ${body} attempt=${deliveryAttempt} trace=${span.spanContext().traceId}`)
  span.end()
  return ok
}

async function pay(topic, payments) {
  // A real checker reads a database that all producers share, and gives no resolution while a payment is in progress.
  const booked = new Set()
  const { COMMIT, ROLLBACK } = definitions.TransactionResolution
  const checker = { check: async ({ body }) => (booked.has(body.toString()) ? COMMIT : ROLLBACK) }
  const producers = new Failover(ADDRESSES, (endpoints) => new Producer({ ...options, endpoints, topic, checker }))
  const producer = await producers.client()
  for (const payment of payments) {
    const transaction = producer.beginTransaction()
    await producer.send({ topic, body: Buffer.from(payment) }, transaction)
    if (payment === 'declined') {
      await transaction.rollback()
    } else {
      booked.add(payment)
      await transaction.commit()
    }
  }
  await producers.shutdown()
}

const [command, topic, ...args] = process.argv.slice(2)
if (command === 'send') await send(topic, undefined, args)
else if (command === 'ordered') await send(topic, args[0], args.slice(1))
else if (command === 'pay') await pay(topic, args)
else if (command === 'consume') await consume(topic, args[0])
else throw new Error('usage: send|pay TOPIC BODY... | ordered TOPIC MESSAGE_GROUP BODY... | consume TOPIC GROUP')
process.exit() // The client of a dead member would keep reconnecting.
