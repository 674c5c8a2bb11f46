/**
 * An outbox: the program writes what it wants to tell into its own database, in the same transaction as the work,
 * and a relay sends from there in order, until the broker has answered. Nothing is lost when the program dies
 * anywhere; a message may be stored twice, so it carries a key by which readers know it (idempotent-consumer.mjs).
 *
 *   node examples/orders/outbox.mjs localhost:8081
 */
import { connect } from 'dledger'

const topic = 'customer-events'
const client = await connect({ endpoints: process.argv[2] ?? 'localhost:8081' })
await client.admin.createTopic(topic)
/** The database of this example: a table of customers and the outbox, changed in one transaction. */
const database = { customers: new Map(), outbox: [] }

function rename(customer, name) {
  database.customers.set(customer, name)
  database.outbox.push({ key: `${customer}-${database.outbox.length}`, body: JSON.stringify({ customer, name }) })
}

/** Sends the oldest entry until the broker has it, then removes it. An error only means: try again. */
async function relay() {
  while (database.outbox.length > 0) {
    const { key, body } = database.outbox[0]
    try {
      await client.send(topic, { keys: [key], body })
      database.outbox.shift()
    } catch (error) {
      console.log(`${key}: ${error}, again in a second`)
      await new Promise((resolve) => setTimeout(resolve, 1_000))
    }
  }
}

const run = Date.now()
const customers = Array.from({ length: 20 }, (_, n) => `customer-${run}-${n}`)
for (const customer of customers) rename(customer, `name of ${customer}`)
await relay()

const stop = new AbortController()
const seen = new Map()
await client.consumer({ topic, group: 'mailing' }).run(
  (message) => {
    const { customer, name } = JSON.parse(message.text())
    seen.set(customer, name)
    if (customers.every((one) => seen.has(one))) stop.abort()
  },
  { signal: stop.signal },
)

console.log(`${seen.size} customers, ${database.outbox.length} left in the outbox`)
await client.close()
