/** `verify` against a model broker with deliberate faults, on a manual clock. */
import { expect, test } from 'vitest'
import { ownerOf } from '../../../src/base/cluster/placement.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { reportOf, type VerifyReport } from '../../../src/ops/verify/report.ts'
import { type Messaging, Traffic } from '../../../src/ops/verify/traffic.ts'
import { planOf } from '../../../src/cli/verify/verify-command.ts'
import { reportText } from '../../../src/cli/verify/verify-text.ts'
import type { Delivery, OutgoingMessage, Sent } from '../../../src/client/tools/messaging.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'

const VICTIM = 'lane3:2'
const keyOf = ({ body }: { readonly body: Uint8Array }): string => Buffer.from(body).toString()
const unavailable = (): BrokerError => new BrokerError('NO_LEADER', 'no leader', { outcome: 'unknown' })

/** One queue that delivers in order, one batch at a time. */
class ModelBroker implements Messaging {
  readonly clock = new ManualClock()
  queue: Delivery[] = []
  nextOffset = 0
  placement: string[] = []
  invisibleUntilMs = 0
  /** What is stored for a send. */
  store = (message: Delivery): Delivery[] => [message]
  failsSend = (): boolean => false
  failsReceive = (): boolean => false
  failsAck = (_batch: readonly Delivery[]): boolean => false
  #ids = 0

  newMessageId(): string {
    return String(this.#ids++)
  }

  async send(_topic: string, messages: readonly OutgoingMessage[]): Promise<Sent[]> {
    if (this.failsSend()) throw unavailable()
    return messages.map(({ messageId = '', body }) => {
      const offset = this.nextOffset++
      const rest = { queueId: 0, attempt: 0, tag: '', keys: [], bornMs: 0, receiptHandle: '' }
      this.queue.push(...this.store({ ...rest, messageId, body, offset }))
      return { messageId, offset }
    })
  }

  async receive(): Promise<Delivery[]> {
    if (this.failsReceive()) throw unavailable()
    if (this.clock.mono() < this.invisibleUntilMs || this.queue.length === 0) return []
    this.invisibleUntilMs = this.clock.mono() + 10_000
    this.queue = this.queue.map((message) => ({ ...message, attempt: message.attempt + 1 }))
    return [...this.queue]
  }

  async acknowledge(_topic: string, _group: string, batch: readonly Delivery[]): Promise<void> {
    if (this.failsAck(batch)) throw unavailable()
    this.queue = this.queue.filter((message) => !batch.includes(message))
    this.invisibleUntilMs = 0
  }
}

/** Broker groups with offsets of their own. */
class ModelCluster extends ModelBroker {
  override placement = ['a', 'b']
  readonly offsets = new Map<string, number>()
  isDown = (_group: string): boolean => false

  override async send(topic: string, messages: readonly OutgoingMessage[]): Promise<Sent[]> {
    const group = ownerOf(messages[0]?.messageGroup ?? '', this.placement)
    if (this.isDown(group)) throw unavailable()
    this.nextOffset = this.offsets.get(group) ?? 0
    this.offsets.set(group, this.nextOffset + 1)
    this.store = (message) => [{ ...message, receiptHandle: `handle.${group}` }]
    return super.send(topic, messages)
  }
}

async function run(
  broker: ModelBroker,
  durationMs = 10_000,
  stop = new AbortController().signal,
): Promise<VerifyReport> {
  const traffic = new Traffic(
    broker,
    broker.clock,
    { name: 't', rate: 10, durationMs, drainMsMax: 30_000 },
    broker.placement,
  )
  const state = { isOver: false }
  const running = traffic.run(stop, new AbortController().signal).finally(() => (state.isOver = true))
  while (!state.isOver) {
    await settle()
    broker.clock.advance(100)
  }
  return reportOf(await running, planOf({ rate: 10 }).outageMsMax)
}

/** A broker that stores `copy(victim)` behind the first message that it gets `delayMs` after the victim. */
function repeating(delayMs: number, copy: (victim: Delivery, broker: ModelBroker) => Delivery): ModelBroker {
  const broker = new ModelBroker()
  let held: { readonly victim: Delivery; readonly dueMs: number } | undefined
  broker.store = (message) => {
    if (keyOf(message) === VICTIM) held = { victim: message, dueMs: broker.clock.mono() + delayMs }
    if (held === undefined || broker.clock.mono() < held.dueMs) return [message]
    const { victim } = held
    held = undefined
    return [message, copy(victim, broker)]
  }
  return broker
}

const CLEAN = { lost: 0, duplicated: 0, reordered: 0, unexpected: 0 }

test('a correct broker passes, at the requested rate', async () => {
  const report = await run(new ModelBroker())
  expect(report).toMatchObject({ ...CLEAN, verdict: 'pass', redelivered: 0, received: report.sent })
  expect(report.sent).toBeGreaterThanOrEqual(100)
  expect(report.sent).toBeLessThanOrEqual(101 + 16)
})

test('a dropped message is lost, and is not also counted as reordered', async () => {
  const broker = new ModelBroker()
  broker.store = (message) => (keyOf(message) === VICTIM ? [] : [message])
  const report = await run(broker)
  expect(report).toMatchObject({ ...CLEAN, verdict: 'fail', lost: 1 })
  expect(reportText(report)).toMatch(/lost +1 \(lane3:2\)[^]*FAIL/)
})

test('the loss of the last messages of a run is found', async () => {
  const broker = new ModelBroker()
  let dropped = 0
  broker.store = (message) => {
    if (broker.clock.mono() < 9_000 || broker.clock.mono() > 11_000) return [message]
    dropped++
    return []
  }
  const report = await run(broker)
  expect(dropped).toBeGreaterThan(16)
  expect(report).toMatchObject({ ...CLEAN, verdict: 'fail', lost: dropped })
})

test('messages that the log drops after they were consumed are lost', async () => {
  const broker = new ModelBroker()
  broker.clock.timer(9_950, () => (broker.nextOffset -= 40))
  expect(await run(broker)).toMatchObject({ verdict: 'fail', lost: 40 })
})

test('a message that arrives after its successor is reordered', async () => {
  const broker = repeating(3_000, (victim) => victim)
  const { store } = broker
  broker.store = (message) => store(message).slice(keyOf(message) === VICTIM ? 1 : 0)
  const report = await run(broker)
  expect(report).toMatchObject({ ...CLEAN, verdict: 'fail', reordered: 1, examples: { reordered: [VICTIM] } })
})

test('a delivery after a successful acknowledgement is a duplicate', async () => {
  const report = await run(
    repeating(12_000, (victim) => victim),
    20_000,
  )
  expect(report).toMatchObject({ ...CLEAN, verdict: 'fail', duplicated: 1, redelivered: 0 })
})

test('a second stored copy is a duplicate within the deduplication window, and allowed after it', async () => {
  const copy = (victim: Delivery, broker: ModelBroker): Delivery => ({
    ...victim,
    offset: broker.nextOffset++,
  })
  expect(await run(repeating(1_000, copy))).toMatchObject({ ...CLEAN, verdict: 'fail', duplicated: 1 })
  expect(await run(repeating(121_000, copy), 130_000)).toMatchObject({ verdict: 'pass', redelivered: 1 })
})

test('redelivery after a failed acknowledgement passes', async () => {
  const broker = new ModelBroker()
  broker.failsAck = (batch) => batch.some((message) => keyOf(message) === VICTIM && message.attempt === 1)
  const report = await run(broker)
  expect(report).toMatchObject({ ...CLEAN, verdict: 'pass' })
  expect(report.redelivered).toBeGreaterThan(0)
})

test('an altered body is unexpected, and the original is lost', async () => {
  const broker = new ModelBroker()
  broker.store = (message) => [keyOf(message) === VICTIM ? { ...message, body: Buffer.from('x') } : message]
  expect(await run(broker)).toMatchObject({ ...CLEAN, verdict: 'fail', unexpected: 1, lost: 1 })
})

test('an outage is measured and passes', async () => {
  const broker = new ModelBroker()
  broker.failsSend = () => broker.clock.mono() > 2_000 && broker.clock.mono() < 7_000
  expect(await run(broker)).toMatchObject({ verdict: 'pass', longestOutageMs: 5_000 })
})

test.each(['failsSend', 'failsReceive'] as const)(
  'a run that cannot drain is inconclusive: %s',
  async (fault) => {
    const broker = new ModelBroker()
    broker[fault] = () => broker.clock.mono() > 5_000
    const report = await run(broker)
    expect(report).toMatchObject({ ...CLEAN, verdict: 'inconclusive', lastError: 'no leader' })
    expect(report.unverified).toBe(report.acknowledged - report.received)
    expect(report.longestDeliveryGapMs).toBeGreaterThan(30_000)
  },
)

test('an interrupt ends the traffic, and the run still drains', async () => {
  const broker = new ModelBroker()
  const stop = new AbortController()
  broker.clock.timer(2_000, () => stop.abort())
  expect(await run(broker, 60_000, stop.signal)).toMatchObject({ verdict: 'pass', durationMs: 2_000 })
})

test('a run beyond the limits is refused', () => {
  expect(() => planOf({ rate: 1_000, duration: 3_600_000 })).toThrow('120000 messages, which is 2m at 1000')
  expect(() => planOf({ rate: 1, duration: 7 * 3_600_000 })).toThrow('limited to 6h')
  expect(() => planOf({ rate: 1, timeout: 30_000 })).toThrow('--timeout would end the run')
})

test.each([2, 20])('a healthy cluster of %i groups passes, and each group gets traffic', async (length) => {
  const cluster = new ModelCluster()
  cluster.placement = Array.from({ length }, (_, index) => `broker-${index}`)
  expect(await run(cluster)).toMatchObject({
    ...CLEAN,
    verdict: 'pass',
    brokerGroups: cluster.placement.toSorted(),
  })
})

test('messages that one group of a cluster drops after they were consumed are lost', async () => {
  const cluster = new ModelCluster()
  cluster.clock.timer(9_950, () => cluster.offsets.set('b', (cluster.offsets.get('b') ?? 0) - 5))
  expect(await run(cluster)).toMatchObject({ verdict: 'fail', lost: 5 })
})

test('a long outage of one group fails the run, although the other group serves', async () => {
  const cluster = new ModelCluster()
  cluster.isDown = (group) => group === 'b' && cluster.clock.mono() < 80_000
  const report = await run(cluster, 90_000)
  expect(report).toMatchObject({ ...CLEAN, verdict: 'fail' })
  expect(reportText(report)).toMatch(/FAIL: an outage of (79|80)\.\d s exceeded --max-outage \(30.0 s\)/)
})

test('a long pause in the deliveries of one lane fails the run', async () => {
  const broker = new ModelBroker()
  const held: Delivery[] = []
  broker.store = (message) => {
    if (!keyOf(message).startsWith('lane3:')) return [message]
    held.push(message)
    return broker.clock.mono() < 40_000 ? [] : held.splice(0)
  }
  expect(await run(broker, 45_000)).toMatchObject({ ...CLEAN, verdict: 'fail' })
})

test('a copy at the same offset of another group is a duplicate, but a group may join a cluster', async () => {
  const copied = new ModelBroker()
  copied.store = (message) =>
    (keyOf(message) === VICTIM ? ['h.a', 'h.b'] : ['h.a']).map((receiptHandle) => ({
      ...message,
      receiptHandle,
    }))
  expect(await run(copied)).toMatchObject({ ...CLEAN, verdict: 'fail', duplicated: 1 })

  const joining = new ModelBroker()
  joining.failsAck = (batch) => batch.some((message) => keyOf(message) === VICTIM && message.attempt === 1)
  joining.clock.timer(8_000, () => {
    joining.store = (message) => [{ ...message, receiptHandle: 'h.a' }]
    joining.queue = joining.queue.flatMap(joining.store)
  })
  expect(await run(joining)).toMatchObject({ ...CLEAN, verdict: 'pass' })
})

test('dropped messages fail a run that cannot deliver them', async () => {
  const cluster = new ModelCluster()
  cluster.failsReceive = () => cluster.clock.mono() > 5_000
  cluster.clock.timer(9_950, () => cluster.offsets.set('b', (cluster.offsets.get('b') ?? 0) - 5))
  expect(await run(cluster)).toMatchObject({ verdict: 'fail', drained: false, lost: 5 })
})
