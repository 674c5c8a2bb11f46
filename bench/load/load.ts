/**
 * The load generator's producer as a process. It prints `{"event":"measuring"}` after the warm-up, and the result as one
 * JSON line after `--seconds` or `--calls`. `--inflight` is per connection, and `--rate` counts calls.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { securityOf } from '../../harness/clients/security.ts'
import { Load } from '../../src/load/load.ts'
import type { LoadResult } from './load-result.ts'
import { topicNames } from './topic-names.ts'

const { values } = parseArgs({
  options: {
    addresses: { type: 'string', default: '' },
    topic: { type: 'string', default: 'bench' },
    topics: { type: 'string', default: '1' },
    size: { type: 'string', default: '1024' },
    batch: { type: 'string', default: '1' },
    connections: { type: 'string', default: '4' },
    inflight: { type: 'string', default: '64' },
    rate: { type: 'string', default: '0' },
    warm: { type: 'string', default: '2' },
    seconds: { type: 'string', default: '5' },
    calls: { type: 'string', default: '0' },
    backoff: { type: 'string', default: '0' },
    attempts: { type: 'string', default: '1' },
  },
})
if (values.addresses === '') throw new Error('--addresses host:port[,host:port] is missing')
const [batch, connections, callsMax] = [
  Number(values.batch),
  Number(values.connections),
  Number(values.calls),
]
const load = new Load({
  targets: values.addresses.split(',').map((address) => ({ address, ...securityOf(address) })),
  topics: topicNames(values.topic, Number(values.topics)),
  backoffMs: Number(values.backoff),
  produce: {
    connections,
    inflight: connections * Number(values.inflight),
    bodyBytes: Number(values.size),
    batch,
    rate: batch * Number(values.rate),
    callsMax: callsMax || Number.POSITIVE_INFINITY,
    attemptsMax: Number(values.attempts),
    attemptMsMax: 3_000,
  },
})
await sleep(Number(values.warm) * 1000)
load.restartInterval()
console.log(JSON.stringify({ event: 'measuring' }))
if (callsMax === 0) await sleep(Number(values.seconds) * 1000)
else while (!load.isProduced) await sleep(10)
const { seconds, sent, sendLatencyMs, longestGapMs, gapBeganAtMs, cpuMicros } = load.measure()
await load.stop()
const calls = sent / batch
const result: LoadResult = {
  event: 'result',
  seconds,
  calls,
  callsPerSecond: Math.round(calls / seconds),
  messagesPerSecond: Math.round(sent / seconds),
  failed: load.tally.abandoned,
  busy: load.tally.busy,
  retried: load.tally.retried,
  latencyMs: sendLatencyMs,
  longestGapMs,
  gapBeganAtMs,
  cpuMicrosPerCall: Math.round((cpuMicros / Math.max(1, calls)) * 10) / 10,
  lastError: (load.tally.lastError ?? load.tally.lastBusy)?.message ?? '',
}
console.log(JSON.stringify(result))
