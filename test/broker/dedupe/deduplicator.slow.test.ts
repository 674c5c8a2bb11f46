import { expect, test } from 'vitest'
import { DEDUPE_MS } from '../../../src/base/limits.ts'
import { IDLE_IDS_MAX } from '../../../src/broker/dedupe/window-expiry.ts'
import type { Reply } from '../../../src/broker/machine/commands.ts'
import { encodeCommand, encodeSend } from '../../../src/broker/machine/index.ts'
import { LEADER_DEDUPE_LEVEL, NEWEST_LEVEL, SERVED_LEVEL } from '../../../src/broker/machine/levels.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { delayed, message, SimBroker } from '../../support/simulated/sim-broker.ts'
import { stateOf } from '../machine/support/aged.ts'
import { delayedMessage, sendMany, sendOf, storedMessage } from '../machine/support/messages.ts'
import { Scene, type SceneOptions } from '../machine/support/scene.ts'
import { keyAt } from '../../../src/broker/machine/dedupe/message-key.ts'
import { SEND_PAGE_SLOTS } from '../../../src/broker/machine/dedupe/send-page.ts'
import { viewOf } from '../../../src/base/bytes.ts'
import { SteppedLeader } from './support.ts'

function leaderAt(level = LEADER_DEDUPE_LEVEL, options: SceneOptions = {}): SteppedLeader {
  const scene = new Scene(options)
  scene.one({ type: 'activate', level })
  return new SteppedLeader(scene)
}

/** The offsets of a reply; those of repeats are negative. */
function offsetsOf(reply: Reply): number[] {
  return reply.type === 'sent'
    ? reply.messages.map(({ offset, repeated }) => (repeated ? 0 - offset : offset))
    : []
}

test('a retry is answered without a log entry, and no other topic waits for its page', async () => {
  const leader = leaderAt()
  await leader.run(sendMany(1, 0, 200))
  await leader.restart()
  const retry = leader.propose(sendMany(1, 5, 1))
  void leader.propose(sendMany(2, 200, 1))
  expect([leader.reads.length, leader.queued.length]).toEqual([1, 1])
  leader.commit()
  const entries = leader.harness.log.length
  await leader.finish()
  expect(offsetsOf(await retry)).toEqual([-5])
  expect(leader.harness.log).toHaveLength(entries)
})

test('a retry is recognized while its full page is settled but not yet in the tables', async () => {
  const leader = leaderAt()
  await leader.run(sendMany(1, 0, SEND_PAGE_SLOTS))
  leader.harness.machine.digests()
  await leader.run(sendMany(1, SEND_PAGE_SLOTS, 1))
  expect(await leader.run(sendMany(1, 5, 1))).toMatchObject({ messages: [{ offset: 5, repeated: true }] })
})

test('sends that follow a partly repeated batch keep their order, and read their pages meanwhile', async () => {
  const leader = leaderAt()
  await leader.run(sendMany(1, 0, 300))
  await leader.restart()
  const batches = [[5, 300], [301], [130, 302], [303]].map((ids) => ids.map((id) => storedMessage(id)))
  const replies = Promise.all(batches.map((batch) => leader.propose(sendOf(1, batch))))
  expect(leader.reads).toHaveLength(2)
  leader.reads.pop()?.()
  await leader.finish()
  expect((await replies).map(offsetsOf)).toEqual([[-5, 300], [301], [-130, 302], [303]])
  void leader.propose(sendMany(1, 304, 1))
  expect(leader.queued).toHaveLength(1)
})

test('no send overtakes a batch that waits for its pending original', async () => {
  const leader = leaderAt()
  const sends = [sendMany(1, 0, 2), sendMany(1, 1, 2), sendMany(1, 3, 1)]
  const replies = Promise.all(sends.map((send) => leader.propose(send)))
  await leader.finish()
  expect((await replies).map(offsetsOf)).toEqual([[0, 1], [-1, 2], [3]])
})

test('a fingerprint alone drops no message', async () => {
  const leader = leaderAt()
  await leader.run(sendMany(1, 0, 1))
  stateOf(leader.harness.machine).sends.fingerprints.add(keyAt(viewOf(storedMessage(1)), 0, 1), 0)
  expect(await leader.run(sendMany(1, 1, 1))).toMatchObject({ messages: [{ offset: 1, repeated: false }] })
})

test('a retry of a send whose outcome is unknown has an unknown outcome', async () => {
  const leader = leaderAt()
  const calls = Promise.allSettled([leader.propose(sendMany(1, 0, 1)), leader.propose(sendMany(1, 0, 1))])
  expect(leader.queued).toHaveLength(1)
  leader.loseLeadership(1)
  expect(await calls).toMatchObject([{ reason: { outcome: 'unknown' } }, { reason: { outcome: 'unknown' } }])
})

test('a retry is stored if its pending original is refused', async () => {
  const leader = leaderAt()
  leader.isBusy = true
  const original = expect(leader.propose(sendMany(1, 0, 1))).rejects.toMatchObject({ code: 'BUSY' })
  leader.isBusy = false
  expect(await leader.run(sendMany(1, 0, 1))).toMatchObject({ messages: [{ repeated: false }] })
  await original
})

test('sends on both sides of the activation are stored once, in order', async () => {
  const leader = leaderAt(LEADER_DEDUPE_LEVEL - 1)
  leader.harness.apply([sendMany(1, 0, 2), { type: 'activate', level: SERVED_LEVEL }])
  const replies = Promise.all([
    leader.propose(sendMany(1, 1, 1)),
    leader.propose(sendMany(1, 2, 1)),
    leader.propose(sendMany(1, 3, 1)),
  ])
  await leader.finish()
  expect((await replies).map(offsetsOf)).toEqual([[-1], [2], [3]])
})

test('a message is recognized wherever its chunks end', async () => {
  const leader = leaderAt()
  await leader.run(sendMany(1, 0, 3))
  const bytes = Buffer.concat([1, 2].map((id) => storedMessage(id)))
  for (let cut = 0; cut <= bytes.length; cut++) {
    const command = encodeSend(1, 2, [bytes.subarray(0, cut), bytes.subarray(cut)], bytes.length)
    expect(offsetsOf(await leader.run(command))).toEqual([-1, -2])
  }
  expect(await leader.run(encodeSend(1, 3, [bytes], bytes.length))).toMatchObject({ code: 'BAD_REQUEST' })
})

test('a repeated delayed message of a classic producer has the position of the original', async () => {
  const leader = leaderAt()
  const send = sendOf(1, [delayedMessage(1, leader.harness.nowMs + 1000)])
  const first = await leader.run({ ...send, type: 'sendToQueue', queueId: 0 })
  const again = await leader.run({ ...send, type: 'sendToQueue', queueId: 0 })
  expect(again).toMatchObject({ position: first.type === 'sent' && first.position })
})

test('one id with many bodies takes the fast path, and is counted', async () => {
  const leader = leaderAt()
  for (let body = 0; body < 300; body++) {
    void leader.propose(sendOf(1, [storedMessage(1, `body ${body}`)]))
    expect(leader.queued).toHaveLength(1)
    leader.commit()
    leader.harness.drain()
  }
  await settle()
  expect(leader.deduplicator.conflicts).toBe(299)
  leader.harness.nowMs += DEDUPE_MS
  await leader.run(sendOf(1, [storedMessage(1, 'later')]))
  expect(leader.deduplicator.conflicts).toBe(299)
})

test('a full window forgets the same messages as below the level', async () => {
  const old = leaderAt(LEADER_DEDUPE_LEVEL - 1, { dedupeIdsMax: 128 }).harness
  const leader = leaderAt(LEADER_DEDUPE_LEVEL, { dedupeIdsMax: 128 })
  for (const first of [0, 300, 600, 512, 384, 383, 0, 700, 1000, 900]) {
    const send = sendMany(1, first, first % 300 ? 1 : 300)
    const [before, since] = [old.one(send), await leader.run(send)]
    if (first % 300 !== 0) expect(since).toMatchObject(before)
    await leader.restart()
  }
  expect([old, leader.harness].map(({ machine }) => machine.dedupeWindow().ids <= 512)).toEqual([true, true])
})

test('a broker answers a retry from its tables, and frees the window when it is idle', async () => {
  const sim = await SimBroker.start({ tickMs: 100 })
  await sim.run(2_000, 100)
  const { log, machine, operations } = sim.broker
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.send('t', ['first'])
  for (let first = 0; first <= IDLE_IDS_MAX; first += 1024)
    await sim.finish(log.propose(encodeCommand(sendMany(machine.topic('t')?.id ?? 0, first, 1024))))
  await sim.run(3_000, 100)
  expect(machine.sendSlotsInMemory(0)).toBeUndefined()
  expect(await sim.finish(operations.send(message('t', 'first')))).toMatchObject([
    { offset: 0, repeated: true },
  ])
  await sim.run(DEDUPE_MS + 60_000, 1_000)
  expect(machine.dedupeWindow().ids).toBe(0)
  expect(machine.memory.sends.sums.count).toBe(1)
  expect(await sim.finish(operations.send(message('t', 'first')))).toMatchObject([{ repeated: false }])
  await sim.finish(sim.broker.close())
})

test('a repeated delayed message of a classic producer keeps its token across the activation', async () => {
  const sim = await SimBroker.start({ tickMs: 100, oldLevel: LEADER_DEDUPE_LEVEL - 1 })
  await sim.run(2_000, 100)
  const { classic, machine } = sim.broker
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  const request = { ...delayed('t', 'later', sim.broker.now() + 3_600_000), queueId: 0 }
  const [first] = await sim.finish(classic.send(request))
  expect(machine.level).toBe(LEADER_DEDUPE_LEVEL - 1)
  await sim.upgrade()
  await sim.run(20_000, 100)
  expect([machine.level, machine.timerInMemory(first?.timer?.id ?? -1)]).toEqual([NEWEST_LEVEL, undefined])
  expect(await sim.finish(classic.send(request))).toEqual([{ ...first, repeated: true }])
  await sim.finish(sim.broker.close())
})
