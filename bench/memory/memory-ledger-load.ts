/**
 * `UNTIL_MS CONNECTIONS ADDRESS...`: appends 4 MiB entries, and prints its tally as one JSON line. It is a process of its
 * own, because encoding them would delay the calls that the bench times.
 */
import { floodGrpc, Tally } from './memory-floods.ts'

const [untilMs, connections, ...addresses] = process.argv.slice(2)
const body = Buffer.alloc(4 * 1024 * 1024, 'x')
const tally = new Tally()
await floodGrpc(addresses, Number(connections), Number(untilMs), tally, async (client) => {
  await client.ledger('bench').append([body])
  return 1
})
console.log(JSON.stringify({ accepted: tally.accepted, busy: tally.busy, reasons: [...tally.reasons] }))
