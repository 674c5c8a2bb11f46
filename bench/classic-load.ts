/**
 * `classic-load ADDRESS TOPIC WARM SECONDS`: sends 1 KiB messages as a Java producer does, with 64 in flight on each of four
 * Remoting connections, to eight queues in turn. It needs no JVM, and prints the same lines as the gRPC generator.
 */
import { RemotingClient } from '../src/frontends/classic/client.ts'
import { ResponseCode } from '../src/frontends/classic/codes.ts'
import { sendClassic } from './classic/send-request.ts'
import { TimedRun } from './timed-run.ts'

const CONNECTIONS = 4
const INFLIGHT = 64

const [address = '', topic = '', warm, seconds] = process.argv.slice(2)
const run = new TimedRun()
const clients = await Promise.all(Array.from({ length: CONNECTIONS }, () => RemotingClient.connect(address)))
const stop = new AbortController()
const senders = clients.flatMap((client) => Array.from({ length: INFLIGHT }, () => sendAll(client)))
await run.measure(Number(warm), Number(seconds))
stop.abort()
await Promise.all(senders)
for (const client of clients) client.close()

async function sendAll(client: RemotingClient): Promise<void> {
  while (!stop.signal.aborted) {
    const sentAt = performance.now()
    const { code, remark } = await sendClassic(client, topic)
    if (code === ResponseCode.SUCCESS) run.accepted(sentAt, performance.now())
    else run.failed(remark)
  }
}
