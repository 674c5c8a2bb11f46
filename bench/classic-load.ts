/**
 * `classic-load ADDRESS TOPIC WARM SECONDS`: sends 1 KiB messages as a Java producer does, with 64 in flight on each of four
 * Remoting connections, to eight queues in turn. It needs no JVM, and prints the same lines as the gRPC generator.
 */
import { randomBytes } from 'node:crypto'
import { RemotingClient } from '../src/remoting/client.ts'
import type { Request } from '../src/remoting/codec/command.ts'
import { RequestCode, ResponseCode } from '../src/remoting/codes.ts'
import { TimedRun } from './timed-run.ts'

const CONNECTIONS = 4
const INFLIGHT = 64
const QUEUES = 8
const BODY = Buffer.alloc(1024, 'x')
const ID_PREFIX = randomBytes(10).toString('hex').toUpperCase()

const [address = '', topic, warm, seconds] = process.argv.slice(2)
const run = new TimedRun()
const clients = await Promise.all(Array.from({ length: CONNECTIONS }, () => RemotingClient.connect(address)))
let count = 0
const stop = new AbortController()
const senders = clients.flatMap((client) => Array.from({ length: INFLIGHT }, () => sendAll(client)))
await run.measure(Number(warm), Number(seconds))
stop.abort()
await Promise.all(senders)
for (const client of clients) client.close()

async function sendAll(client: RemotingClient): Promise<void> {
  const { socket } = client
  while (!stop.signal.aborted) {
    // The requests of one turn leave in one write.
    if (socket.writableCorked === 0) {
      socket.cork()
      process.nextTick(() => socket.uncork())
    }
    const sentAt = performance.now()
    const { code, remark } = await client.request(nextSend())
    if (code === ResponseCode.SUCCESS) run.accepted(sentAt, performance.now())
    else run.failed(remark)
  }
}

/** The fields are those of `SendMessageRequestHeaderV2`. */
function nextSend(): Request {
  const id = ID_PREFIX + (++count).toString(16).toUpperCase().padStart(12, '0')
  const properties = `UNIQ_KEY\x01${id}\x02WAIT\x01true\x02TAGS\x01bench`
  const place = { a: 'bench', b: topic, c: 'TBW102', d: 4, e: count % QUEUES }
  const fields = { ...place, f: 0, g: Date.now(), h: 0, i: properties, j: 0, k: false, m: false }
  return { code: RequestCode.SEND_MESSAGE_V2, fields, body: BODY }
}
