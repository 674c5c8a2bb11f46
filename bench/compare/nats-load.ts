/**
 * `nats-load PORT SUBJECT INFLIGHT WARM SECONDS`: publishes 1 KiB messages to a JetStream stream over four connections, each
 * with INFLIGHT unacknowledged ones. Like the gRPC generator, it writes prebuilt bytes, and it prints the same lines.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { Interval } from '../../src/load/tally.ts'
import type { LoadResult } from '../load-result.ts'
import { openNats } from './nats-connection.ts'

const CONNECTIONS = 4
const BODY = 'x'.repeat(1024)

const [port, subject, inflight, warm, duration] = process.argv.slice(2)
let interval = new Interval(performance.now())
let failed = 0
let lastError = ''
const sockets = Array.from({ length: CONNECTIONS }, () => {
  const sentAt = new Float64Array(Number(inflight))
  const publish = (slot: number, now: number): void => {
    sentAt[slot] = now
    socket.write(frames[slot] ?? '')
  }
  const { socket, inbox } = openNats(Number(port), (slot, payload) => {
    const now = performance.now()
    if (payload.includes('"error"')) [failed, lastError] = [failed + 1, payload]
    else interval.accepted(1, sentAt[slot] ?? now, now)
    publish(slot, now)
  })
  const frames = Array.from(sentAt, (_, slot) =>
    Buffer.from(`PUB ${subject} ${inbox}.${slot} ${BODY.length}\r\n${BODY}\r\n`),
  )
  for (const slot of frames.keys()) publish(slot, performance.now())
  return socket
})

await sleep(Number(warm) * 1000)
interval = new Interval(performance.now())
const cpu = process.cpuUsage()
console.log(JSON.stringify({ event: 'measuring' }))
await sleep(Number(duration) * 1000)
const { user, system } = process.cpuUsage(cpu)
const seconds = (performance.now() - interval.startedAt) / 1000
const gap = interval.longestGap(performance.now())
for (const socket of sockets) socket.destroy()
const perSecond = Math.round(interval.sent / seconds)
const result: LoadResult = {
  event: 'result',
  seconds,
  calls: interval.sent,
  callsPerSecond: perSecond,
  messagesPerSecond: perSecond,
  failed,
  busy: 0,
  retried: 0,
  latencyMs: interval.sendLatency.latencies(),
  longestGapMs: Math.round(gap.ms),
  gapBeganAtMs: Math.round(performance.timeOrigin + gap.startedAt),
  cpuMicrosPerCall: (user + system) / Math.max(1, interval.sent),
  lastError,
}
console.log(JSON.stringify(result))
