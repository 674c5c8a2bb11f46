/**
 * A message is delivered at least once: again when its acknowledgement did not arrive in time. A consumer that
 * writes down what it has done, in the same transaction as the work, does each thing once all the same. The key
 * comes from the business (here the payment's number), not from the message: a sender that tries again after an
 * unknown outcome may store a second message with the same key.
 *
 *   node examples/orders/idempotent-consumer.mjs localhost:8081
 */
import { connect } from 'dledger'

const topic = 'account-bookings'
const client = await connect({ endpoints: process.argv[2] ?? 'localhost:8081' })
await client.admin.createTopic(topic)
/** The database of this example. `done` has a unique key in a real one. */
const accounts = { done: new Set(), cents: 0 }

const run = Date.now()
for (let n = 0; n < 10; n++) {
  const payment = `payment-${run}-${n}`
  await client.send(topic, { keys: [payment], body: JSON.stringify({ payment, cents: 100 }) })
}

const stop = new AbortController()
let deliveries = 0
await client.consumer({ topic, group: 'account-service' }).run(
  (message) => {
    if (++deliveries === 20) stop.abort()
    const { payment, cents } = JSON.parse(message.text())
    if (!accounts.done.has(payment)) {
      // One transaction of the database: the work and the note that it is done.
      accounts.done.add(payment)
      accounts.cents += cents
    }
    // The first delivery fails after the work is done, as when the program dies before it acknowledges.
    if (message.attempt === 1) throw new Error('a simulated crash')
  },
  { signal: stop.signal },
)

console.log(`${deliveries} deliveries, ${accounts.cents} cents`)
if (accounts.cents !== 1_000) throw new Error('a booking was done twice or not at all')
await client.close()
