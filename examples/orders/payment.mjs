/**
 * A payment and the message that tells of it happen both or not at all: the message is sent first, invisible; then
 * the local transaction runs; then its outcome makes the message visible or removes it. When the program dies in
 * between, the broker asks any producer of the topic, whose checker looks into the database.
 *
 *   node examples/orders/payment.mjs localhost:8081
 */
import { connect } from 'dledger'

const topic = 'payments'
const client = await connect({ endpoints: process.argv[2] ?? 'localhost:8081' })
await client.admin.createTopic(topic, { type: 'TRANSACTION' })
/** The database of this example: the outcome of each payment, under a unique key. */
const outcomes = new Map()

/** The first outcome wins, so a payment that the checker has rolled back can no longer be booked. */
function decide(id, outcome) {
  if (!outcomes.has(id)) outcomes.set(id, outcome)
  return outcomes.get(id)
}

const producer = await client.transactionalProducer({
  topic,
  checker: (message) => decide(message.text(), 'rollback'),
})

/** `fails`: the card is declined. `dies`: the program is gone before it can tell the broker. */
async function pay(id, { fails = false, dies = false } = {}) {
  const transaction = await producer.begin({ body: id })
  const outcome = decide(id, fails ? 'rollback' : 'commit')
  if (dies) return
  await (outcome === 'commit' ? transaction.commit() : transaction.rollback())
}

const run = Date.now()
const [good, declined, unclear] = ['good', 'declined', 'unclear'].map((name) => `${name}-${run}`)
await pay(good)
await pay(declined, { fails: true })
await pay(unclear, { dies: true })

const stop = new AbortController()
const shipped = new Set()
await client.consumer({ topic, group: 'shipping' }).run(
  (message) => {
    shipped.add(message.text())
    if (shipped.has(good) && shipped.has(unclear)) stop.abort()
  },
  { signal: stop.signal },
)

console.log(`shipped: ${[...shipped].join(', ')}`)
if (shipped.has(declined)) throw new Error('a declined payment was shipped')
await client.close()
