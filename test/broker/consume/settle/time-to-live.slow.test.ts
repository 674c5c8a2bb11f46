import { beforeEach, expect, test, vi } from 'vitest'
import { COMMAND_KINDS } from '../../../../src/broker/machine/codec/command-encode.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { LogPosition, QueueOffset } from '../../../../src/base/brand.ts'
import { BufferLoan } from '../../../../src/base/memory/buffer-loan.ts'
import { bufferPool } from '../../../../src/base/memory/buffer-pool.ts'
import type { ReceivedMessage } from '../../../../src/broker/leader-port.ts'
import { traceLog } from '../../../../src/broker/query/trace.ts'
import { messageIdOf } from '../../../../src/broker/queue/stored-field.ts'
import { ALL_MESSAGES as ALL } from '../../../../src/broker/filter/tag-filter.ts'
import { verdictOf } from '../../../../src/broker/delivery/verdict.ts'
import { retryMessage } from '../../../../src/broker/classic/retry-message.ts'
import { expiresAtOf, TIME_TO_LIVE_PROPERTY } from '../../../../src/broker/consume/settle/time-to-live.ts'
import { cutSendRequest } from '../../../../src/messaging/send/cut-message.ts'
import { draftMessage, sendBytes, systemOf } from '../../../frontends/grpc/support/facade-world.ts'
import { requestKey, SimBroker } from '../../../support/simulated/sim-broker.ts'

let sim: SimBroker

beforeEach(async () => {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('orders', 0, 1))
})

/** A message as a client sends it; without `ttl` it has no time to live. */
function cut(messageId: string, ttl?: string, deliveryMs?: number) {
  const draft = draftMessage({
    body: Buffer.from(messageId),
    userProperties: ttl === undefined ? {} : { [TIME_TO_LIVE_PROPERTY]: ttl },
    systemProperties: systemOf({
      messageId,
      ...(deliveryMs !== undefined && { deliveryTimestamp: { seconds: deliveryMs / 1000, nanos: 0 } }),
    }),
  })
  return cutSendRequest(sendBytes(draft), 'client', sim.broker.now())
}

async function send(messageId: string, ttl?: string): Promise<void> {
  await sim.finish(sim.broker.operations.send(cut(messageId, ttl)))
}

const receive = (group = 'g', invisibleMs = 10_000) =>
  sim.finish(sim.receive({ group, topic: 'orders', invisibleMs }))
const ids = (messages: readonly ReceivedMessage[]) => messages.map(({ stored }) => messageIdOf(stored))

test('a message is given out within its time to live and not after it, and that is counted', async () => {
  await send('short', '5000')
  await send('long', '60000')
  await send('endless')
  expect(ids(await receive('early'))).toEqual(['short', 'long', 'endless'])
  await sim.run(5_100)
  expect(ids(await receive())).toEqual(['long', 'endless'])
  await sim.run(100)
  expect(sim.broker.traffic.expiredMessages).toBe(1)
  const queue = sim.broker.machine.topic('orders')?.queues[0] ?? 0
  const group = sim.broker.machine.group('g')?.id ?? 0
  expect(sim.broker.machine.consumer(group, queue)).toMatchObject({ inFlight: 2, committed: 1 })
  const bodies = (position: LogPosition) => sim.broker.log.retained.bodiesFrom(position)
  const start = 0 as LogPosition
  const trace = await traceLog(
    bodies,
    start,
    [{ queue, offset: 0 as QueueOffset }],
    () => false,
    new AbortController().signal,
  )
  expect(trace.events.map(({ type, groupId }) => [type, groupId === group])).toEqual([
    ['delivered', false],
    ['expired', true],
  ])
})

test('it does not come again after its time, and may be acknowledged after it', async () => {
  await send('a', '5000')
  await send('b', '5000')
  const [first] = await receive()
  await sim.run(9_000)
  if (first === undefined) throw new Error('it was received')
  const acked = sim.broker.operations.ack({
    requestKey: requestKey(),
    clientId: 'c',
    receipts: [first.receipt],
  })
  expect(await sim.finish(acked)).toEqual([true])
  await sim.run(2_000)
  expect(await receive()).toEqual([])
  await sim.run(100)
  expect(sim.broker.traffic.expiredMessages).toBe(1)
})

test('a receiver that finds only such messages waits for others', async () => {
  await send('old', '1000')
  await sim.run(1_100)
  const waiting = sim.receive({ group: 'g', topic: 'orders', pollUntilMono: sim.clock.mono() + 5_000 })
  await sim.run(500)
  await send('new')
  expect(ids(await sim.finish(waiting))).toEqual(['new'])
})

test('it counts as consumed also if a full disk refuses to record the expiry', async () => {
  sim = await SimBroker.start()
  const { log } = sim.broker
  const { propose } = log
  const refusing: typeof propose = (command) =>
    command.chunks[0]?.[0] === COMMAND_KINDS.expire
      ? Promise.reject(new BrokerError('DISK_FULL', 'full'))
      : propose(command)
  Object.assign(log, { propose: refusing })
  await sim.finish(sim.admin.createTopic('orders', 0, 1))
  await send('old', '1000')
  await sim.run(1_100)
  expect(await receive()).toEqual([])
  await sim.run(100)
  expect(sim.admin.describeGroup('g').summary).toMatchObject({ lag: 0, inFlight: 0 })
})

test('a pull passes it over', async () => {
  await send('old', '1000')
  await send('new')
  await sim.run(1_100)
  const { filter, signal } = { filter: ALL, signal: new AbortController().signal }
  const pull = { group: 'p', topic: 'orders', queueId: 0, offset: 0, messagesMax: 32, pollUntilMono: 0 }
  const { messages, nextOffset } = await sim.finish(sim.broker.queueReads.pull({ ...pull, filter, signal }))
  expect(messages.map(({ stored }) => messageIdOf(stored))).toEqual(['new'])
  expect(nextOffset).toBe(2)
  expect(sim.broker.traffic.expiredMessages).toBe(1)
})

test('the time of a delayed message begins when it is due', () => {
  const dueMs = Math.ceil(sim.broker.now() / 1000 + 10) * 1000
  const stored = Buffer.concat(cut('later', '2000', dueMs).messages)
  const all = { matches: () => true, mismatch: 'filtered' } as const
  const at = (now: number) => verdictOf(sim.broker.machine, all, 0, undefined, stored, now)
  expect([at(dueMs + 1_999), at(dueMs + 2_000)]).toEqual(['deliver', 'expired'])
})

test('a classic retry expires with its message', () => {
  const stored = Buffer.concat(cut('m', '2000').messages)
  expect(expiresAtOf(retryMessage(stored, 1))).toBe(sim.broker.now() + 2_000)
})

test('a time to live that is no number of milliseconds is refused', () => {
  for (const wrong of ['', '0', '-1', '1.5', '5s', ' 5', '1e3', '9'.repeat(16)]) {
    expect(() => cut('m', wrong), wrong).toThrow('MESSAGE_TTL_MS')
  }
})

test('a dead letter that is given back to its group comes though its time is over', async () => {
  await send('late', '5000')
  const [message] = await receive()
  const { deadLetters } = sim.broker
  const dead = { group: 'g', topic: 'orders', clientId: 'any', receipt: message?.receipt, messageId: '' }
  expect(await sim.finish(deadLetters.forward({ ...dead, requestKey: requestKey() }))).toBe(true)
  await sim.run(6_000)
  const until = await sim.finish(deadLetters.planRedrive('g', 10))
  expect(await sim.finish(deadLetters.redrive({ group: 'g', to: '', until }))).toMatchObject({ moved: 1 })
  expect(ids(await receive())).toEqual(['late'])
})

test('a receive that drops expired messages retains none of their buffers while it polls on', async () => {
  await send('short', '5000')
  await sim.run(5_100)
  const loan = new BufferLoan()
  const pollUntilMono = sim.clock.mono() + 10_000
  const receiving = sim.receive({ topic: 'orders', loan, pollUntilMono })
  await sim.run(1_000)
  expect(sim.broker.traffic.expiredMessages).toBe(1)
  using release = vi.spyOn(bufferPool, 'release')
  loan.end()
  expect(release.mock.calls.length).toBe(0)
  await send('endless')
  expect(ids(await sim.finish(receiving))).toEqual(['endless'])
})
