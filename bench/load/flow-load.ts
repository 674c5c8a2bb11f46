/**
 * The load generator's consumer as a process. It either consumes `--drain` stored messages, or runs for `--seconds` beside a
 * producer that keeps at most 2,000 messages unconsumed. It prints
 * `{"event":"measuring"}` after the warm-up, and the result as one JSON line.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { securityOf } from '../../harness/clients/security.ts'
import { Load } from '../../src/load/load.ts'
import type { FlowResult } from './flow-result.ts'
import { topicNames } from './topic-names.ts'

const BACKLOG_MAX = 2_000
const CONNECTIONS = 4

const { values } = parseArgs({
  options: {
    address: { type: 'string', default: '' },
    topic: { type: 'string', default: 'bench' },
    topics: { type: 'string', default: '1' },
    group: { type: 'string', default: 'bench' },
    receivers: { type: 'string', default: '32' },
    batch: { type: 'string', default: '32' },
    size: { type: 'string', default: '1024' },
    drain: { type: 'string', default: '0' },
    rate: { type: 'string', default: '0' },
    warm: { type: 'string', default: '2' },
    seconds: { type: 'string', default: '5' },
  },
})
const drain = Number(values.drain)
const produce = {
  connections: CONNECTIONS,
  inflight: 256,
  bodyBytes: Number(values.size),
  batch: 1,
  rate: Number(values.rate),
  callsMax: Number.POSITIVE_INFINITY,
  attemptsMax: 1,
  attemptMsMax: 30_000,
}
const load = new Load({
  targets: [{ address: values.address, ...securityOf(values.address) }],
  topics: topicNames(values.topic, Number(values.topics)),
  backoffMs: 0,
  backlogMax: BACKLOG_MAX,
  produce: drain > 0 ? undefined : produce,
  consume: {
    connections: CONNECTIONS,
    receivers: Number(values.receivers),
    group: values.group,
    messagesMax: Number(values.batch),
    pollSeconds: 20,
    invisibleSeconds: 60,
    rate: 0,
  },
})
const { tally } = load
// A drain would wait forever for a member that has exited.
const watchdog = setInterval(() => {
  if (tally.lastFailure?.message.includes('ECONNREFUSED') === true) throw new Error(tally.lastFailure.message)
}, 1_000)

await (drain > 0 ? consumed(1) : sleep(Number(values.warm) * 1000))
load.restartInterval()
console.log(JSON.stringify({ event: 'measuring' }))
const perSecondOfTenths: number[] = []
if (drain === 0) await sleep(Number(values.seconds) * 1000)
const tenths = drain > 0 ? 10 : 0
for (let tenth = 1; tenth <= tenths; tenth += 1) {
  const startedAt = performance.now()
  await consumed((tenth * drain) / 10)
  perSecondOfTenths.push(Math.round((100 * drain) / (performance.now() - startedAt)))
}
const { seconds, sent, consumed: messages, endToEndLatencyMs, cpuMicros } = load.measure()
clearInterval(watchdog)
await load.stop()
const result: FlowResult = {
  event: 'result',
  seconds,
  messages,
  sentPerSecond: Math.round(sent / seconds),
  ackedPerSecond: Math.round(messages / seconds),
  perSecondOfTenths,
  latencyMs: endToEndLatencyMs,
  failed: tally.errors + tally.busy,
  cpuMicrosPerMessage: cpuMicros / Math.max(1, messages),
  lastError: tally.lastFailure?.message ?? '',
}
console.log(JSON.stringify(result))

function consumed(count: number): Promise<void> {
  return new Promise((resolve) => {
    load.onAcknowledged = () => {
      if (tally.consumed >= count) resolve()
    }
    load.onAcknowledged()
  })
}
