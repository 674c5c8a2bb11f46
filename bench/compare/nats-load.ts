/**
 * `nats-load PORT SUBJECT CONNECTIONS INFLIGHT WARM SECONDS`: publishes 1 KiB messages to a JetStream stream. Each connection
 * has INFLIGHT unacknowledged ones. Like the gRPC generator, it writes prebuilt bytes, and it prints the same lines.
 */
import { TimedRun } from '../timed-run.ts'
import { openNats } from './nats-connection.ts'

const BODY = 'x'.repeat(1024)

const [port, subject, connections, inflight, warm, duration] = process.argv.slice(2)
const run = new TimedRun()
const sockets = Array.from({ length: Number(connections) }, () => {
  const sentAt = new Float64Array(Number(inflight))
  const publish = (slot: number, now: number): void => {
    sentAt[slot] = now
    socket.write(frames[slot] ?? '')
  }
  const { socket, inbox } = openNats(Number(port), (slot, payload) => {
    const now = performance.now()
    if (payload.includes('"error"')) run.failed(payload)
    else run.accepted(sentAt[slot] ?? now, now)
    publish(slot, now)
  })
  const frames = Array.from(sentAt, (_, slot) =>
    Buffer.from(`PUB ${subject} ${inbox}.${slot} ${BODY.length}\r\n${BODY}\r\n`),
  )
  for (const slot of frames.keys()) publish(slot, performance.now())
  return socket
})

await run.measure(Number(warm), Number(duration))
for (const socket of sockets) socket.destroy()
