import { getEventListeners } from 'node:events'
import { expect, onTestFinished, test, vi } from 'vitest'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { broken } from '../../../../src/base/assert.ts'
import { PlanReads } from '../../../../src/broker/consume/receive/plan-reads.ts'
import type { SendRequest } from '../../../../src/broker/leader-port.ts'
import { RELEASE } from '../../../../src/messaging/consume/claim-reports.ts'
import { serveOperation } from '../../../frontends/grpc/support/leader-call.ts'
import {
  bodyText,
  groupRequest,
  requestKey,
  SimBroker,
  typed,
} from '../../../support/simulated/sim-broker.ts'
import { leaderContextOf } from '../../../support/simulated/sim-facade.ts'

const FIFO = 2
const MINUTE_MS = 60_000

/** One send of many messages, each of a message group of its own unless `hash` says which. */
function sendOf(bodies: readonly string[], hash?: bigint): SendRequest {
  const all = bodies.map((body, at) => {
    const own = BigInt((Number(body.slice(1)) || at) + 1_000) << 32n
    return typed('t', body, { messageType: FIFO, hash: hash ?? own })
  })
  return {
    topic: 't',
    count: all.length,
    messageTypes: new Set([FIFO]),
    messages: all.flatMap(({ messages }) => messages),
    bytes: all.reduce((sum, { bytes }) => sum + bytes, 0),
  }
}

test.each([
  ['topic "t"', 'TOPIC_NOT_FOUND', (sim: SimBroker) => sim.admin.deleteTopic('t')],
  ['consumer group "g"', 'GROUP_NOT_FOUND', (sim: SimBroker) => sim.admin.deleteGroup('g')],
])('a planning pass tells a waiting receive that %s was deleted', async (subject, code, remove) => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', FIFO, 1))
  const failure = sim.receive({ pollUntilMono: sim.clock.mono() + 10_000 }).catch((error: unknown) => error)
  await sim.run(200)
  await sim.finish(remove(sim))
  sim.broker.receivers.pumpAll()
  const message = `${subject} was deleted while the receiver waited`
  expect(await sim.finish(failure)).toMatchObject({ code, message })
})

test('a receive that has ended leaves no listener on its signal', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', FIFO, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  await sim.finish(sim.broker.operations.send(sendOf(['a1'])))
  const { signal } = new AbortController()
  for (const count of [1, 0]) expect(await sim.finish(sim.receive({ signal }))).toHaveLength(count)
  expect(getEventListeners(signal, 'abort')).toEqual([])
})

test('claims that the state refuses again and again do not fill the log', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', FIFO, 1))
  await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 9), fifo: true }))
  const { operations, machine, log } = sim.broker
  expect(await sim.finish(sim.receive())).toEqual([])
  await sim.finish(operations.send(sendOf(['a1', 'a2'], 7n << 32n)))
  // Each claim takes an entry, and has no effect.
  const { propose } = log
  Object.assign(log, { propose: () => propose(encodeCommand({ type: 'advance' })) })
  const before = machine.appliedIndex
  const waiting = sim.receive({ pollUntilMono: sim.clock.mono() + 2_000 })
  await sim.run(1_000)
  expect(machine.appliedIndex - before).toBeGreaterThan(1)
  expect(machine.appliedIndex - before).toBeLessThan(30)
  expect((await sim.finish(waiting)).map(bodyText)).toEqual([])
})

test('a receive that is tried again while its first claim is on the way keeps its messages when the first one is given up', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 4))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  await sim.finish(sim.receive())
  await sim.send('t', ['a', 'b', 'c', 'd'])
  const key = requestKey()
  const first = new AbortController()
  const lost = sim.receive({ requestKey: key, messagesMax: 1, signal: first.signal }).catch(() => [])
  const again = sim.receive({ requestKey: key, messagesMax: 1 })
  // Both are planned at once, before anything of them is in the log.
  while (sim.broker.receivers.parked < 2) await Promise.resolve()
  first.abort()
  const got = (await sim.finish(again)).map(bodyText)
  expect(await sim.finish(lost)).toEqual([])
  await sim.run(100)
  const others = (await sim.finish(sim.receive())).map(bodyText)
  expect(got).toHaveLength(1)
  expect([...got, ...others].toSorted()).toEqual(['a', 'b', 'c', 'd'])
})

test('a receiver that was gone before its turn does not wait, and leaves the messages where they are', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  await sim.finish(sim.receive())
  await sim.send('t', ['a'])
  const before = sim.broker.machine.appliedIndex
  const gone = sim.receive({ signal: AbortSignal.abort(), pollUntilMono: sim.clock.mono() + 10_000 })
  await sim.run(10)
  expect([sim.broker.receivers.parked, sim.broker.machine.appliedIndex]).toEqual([0, before])
  expect(await gone).toEqual([])
})

test('what receivers cost that come together grows with the messages that wait, not with both', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 8))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  const messages = 3_200
  for (let sent = 0; sent < messages; sent += 400) {
    await sim.send(
      't',
      Array.from({ length: 400 }, (_, at) => `m${sent + at}`),
    )
  }
  const receivers = 150
  const receiveAll = (): Promise<number[]> => {
    const all = Array.from({ length: receivers }, () => sim.receive())
    return sim.finish(Promise.all(all.map(async (one) => (await one).length)))
  }
  const looks = vi.spyOn(sim.broker.machine, 'pageKey')
  expect((await receiveAll()).reduce((sum, got) => sum + got)).toBe(messages)
  // Their pointers are no longer in memory when they are visible again.
  await sim.run(20_000, 500)
  looks.mockClear()
  expect((await receiveAll()).reduce((sum, got) => sum + got)).toBe(messages)
  expect(looks.mock.calls.length).toBeLessThan(20 * messages)
})

test('one disk read gets the missing data of all waiting receivers', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  await sim.send('t', ['a', 'b', 'c'])
  await sim.finish(sim.receive({ invisibleMs: 10_000 }))
  const pollUntilMono = sim.clock.mono() + MINUTE_MS
  const polls = [1, 2, 3].map(() => sim.receive({ messagesMax: 1, pollUntilMono }))
  await sim.run(1_000, 100)
  // No pointer is in memory until a read has started.
  const uncached = vi.spyOn(sim.broker.reader, 'cachedPointers').mockReturnValue(() => undefined)
  const start = vi.spyOn(PlanReads.prototype, 'start')
  onTestFinished(() => start.mockRestore())
  start.mockImplementationOnce(function (this: PlanReads, missing) {
    uncached.mockRestore()
    return this.start(missing)
  })
  expect((await sim.finish(Promise.all(polls))).flat().map(bodyText)).toEqual(['a', 'b', 'c'])
  expect(start.mock.calls[0][0]).toHaveLength(3)
})

test('a defect in planning for a waiting receiver fails that receiver alone', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  const pollUntilMono = sim.clock.mono() + MINUTE_MS
  const filter = {
    text: { language: 'opaque', expression: 'defect' },
    readsMessage: true,
    mayMatch: () => broken('a rule'),
    matches: () => true,
  }
  const failed = sim.receive({ filter, pollUntilMono }).catch((error: unknown) => error)
  await sim.run(500)
  const served = sim.receive({ pollUntilMono })
  await sim.run(500)
  await sim.send('t', ['a'])
  expect(await sim.finish(failed)).toMatchObject({ name: 'InvariantError' })
  expect(await sim.finish(served)).toHaveLength(1)
})

test('a retry finds the messages that a receive claimed after its key was used up', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  const request = { requestKey: requestKey() }
  await sim.send('t', ['a'])
  const [{ receipt }] = await sim.finish(sim.receive(request))
  await sim.finish(sim.broker.operations.release([receipt]))
  expect((await sim.finish(sim.receive(request))).map(bodyText)).toEqual(['a'])
  expect((await sim.finish(sim.receive(request))).map(bodyText)).toEqual(['a'])
})

test('only the leader confirms that there is nothing to release', async () => {
  const sim = await SimBroker.start()
  const call = () => serveOperation(leaderContextOf(sim), RELEASE, { group: 'g', handles: [] })
  await call()
  await sim.finish(sim.broker.close())
  await expect(call()).rejects.toMatchObject({ code: 'NOT_LEADER' })
})

test('a retry that is aborted during its repeat ends, although its messages were acknowledged meanwhile', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  await sim.send('t', ['a'])
  const key = requestKey()
  const receipts = (await sim.finish(sim.receive({ requestKey: key }))).map(({ receipt }) => receipt)
  const acked = sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts })
  const retry = sim.receive({
    requestKey: key,
    signal: AbortSignal.abort(),
    pollUntilMono: sim.clock.mono() + MINUTE_MS,
  })
  await sim.finish(acked)
  await sim.run(1_000)
  expect(sim.broker.receivers.parked).toBe(0)
  expect(await retry).toEqual([])
})

test('a receive that becomes idle after the leadership has ended fails, so that it retries at the new leader', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  await sim.finish(sim.receive())
  // The receive has passed the first check of the leadership, and has not reached its wait list.
  const late = sim.receive({ pollUntilMono: sim.clock.mono() + 1_000 }).catch((error: unknown) => error)
  const closed = sim.broker.close()
  expect([sim.broker.log.leading, sim.broker.receivers.parked]).toEqual([false, 0])
  expect(await sim.finish(late)).toMatchObject({ code: 'NOT_LEADER', outcome: 'none' })
  await sim.finish(closed)
})

test('an arrival plans only the wait lists of its topic', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  for (const topic of ['t', 'u']) await sim.finish(sim.admin.createTopic(topic, 1, 1))
  const pollUntilMono = sim.clock.mono() + MINUTE_MS
  const [poll] = ['t', 'u'].map((topic) => sim.receive({ topic, pollUntilMono }))
  await sim.run(1_000)
  const { machine, receivers } = sim.broker
  const planned = vi.spyOn(machine, 'hasWork')
  await sim.run(10_000, 500)
  expect(planned).not.toHaveBeenCalled()
  await sim.send('t', ['a'])
  expect(await poll).toHaveLength(1)
  expect(planned.mock.calls.map(([, queue]) => queue)).not.toContain(machine.topic('u')?.queues[0])
  expect(receivers.parked).toBe(1)
})
