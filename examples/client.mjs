/**
 * The client of this package: sends, consumes and writes a ledger. With the development cluster running:
 * `node examples/client.mjs localhost:8081,localhost:8082,localhost:8083 [SPOOL_DIRECTORY]`. It uses the topic `hello`.
 */
import { connect } from 'dledger'

const [endpoints = 'localhost', directory] = process.argv.slice(2)
const client = await connect({ endpoints, spool: directory === undefined ? undefined : { directory } })
try {
  const sent = await client.send('hello', { body: 'order 42', tag: 'example', properties: { region: 'eu' } })
  console.log(`${sent.status} ${sent.messageId}`)
  // During an outage the message is in the spool, and this waits until the broker group has it.
  await client.spool?.flush()

  const ledger = client.ledger('example-audit')
  await ledger.create()

  for await (const message of client.consumer({ topic: 'hello', group: 'example', filter: { tags: ['example'] } })) {
    console.log(`received ${message.text()}`)
    // The key makes the append idempotent if the message is redelivered.
    await ledger.append([message.body], { idempotencyKey: message.messageId })
    await message.ack()
    if (message.messageId === sent.messageId) break
  }

  for await (const entry of ledger.read()) console.log(`entry ${entry.index}: ${entry.text()}`)
} finally {
  await client.close()
}
