/** Retention removes no message because of another message, topic or group, whatever its kind, also after a restart. */
import { describe, expect, test } from 'vitest'
import { queueOffset } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { ReceivedMessage } from '../../../src/broker/leader-port.ts'
import { parseTransactionId } from '../../../src/broker/machine/index.ts'
import {
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
  MESSAGE_TYPE_TRANSACTION,
} from '../../../src/broker/machine/catalog/topics.ts'
import { ForwardAdmin } from '../../../src/broker/forward/forward-admin.ts'
import {
  bodyText,
  delayed,
  groupRequest,
  half,
  LONG_TICKS,
  requestKey,
  SimBroker,
  typed,
} from '../../support/simulated/sim-broker.ts'
import { LiteWorld } from '../support/lite-world.ts'

const SEGMENT_BYTES = 1 << 17
const SEGMENT_MESSAGES = 600
const HOUR_MS = 3_600_000
const OPTIONS = {
  ...LONG_TICKS,
  segmentBytes: SEGMENT_BYTES,
  retention: { hours: 1_000, bytes: 4 * SEGMENT_BYTES, awayBytes: 0 },
}
const BODIES = ['m0', 'm1', 'm2'].map((body) => body.padEnd(110, '-'))

let sent = 0

async function fill(sim: SimBroker, topic: string, segments: number): Promise<void> {
  for (let at = 0; at < segments * SEGMENT_MESSAGES; at += 50) {
    await sim.send(
      topic,
      Array.from({ length: 50 }, () => String(++sent).padEnd(100, '.')),
    )
  }
}

/** Fills the log until the floor has passed `position`. */
async function raiseFloor(sim: SimBroker, position: number): Promise<void> {
  while (sim.broker.machine.floor < position) {
    await fill(sim, 'bulk', 0.5)
    await sim.run(11_000, 1_000)
  }
}

/** Group `hog` holds more messages than all absent holders may keep, and never acknowledges them. */
async function startWithHog(): Promise<LiteWorld> {
  const world = await LiteWorld.start(OPTIONS)
  const { sim } = world
  for (const topic of ['hogged', 'bulk']) await sim.finish(sim.admin.createTopic(topic, 0, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('hog', 'earliest', 0, 9)))
  await fill(sim, 'hogged', 3)
  const request = { group: 'hog', topic: 'hogged', messagesMax: 1_000, invisibleMs: 12 * HOUR_MS }
  while ((await sim.finish(sim.receive(request))).length > 0);
  return world
}

async function create(sim: SimBroker, messageType: number, fifo = false): Promise<void> {
  await sim.finish(sim.admin.createTopic('t', messageType, 1))
  await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 9), fifo }))
}

async function ack(sim: SimBroker, messages: readonly ReceivedMessage[]): Promise<void> {
  const receipts = messages.map(({ receipt }) => receipt)
  await sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
}

async function drain(sim: SimBroker, topic = 't', group = 'g'): Promise<string[]> {
  const bodies: string[] = []
  for (;;) {
    const got = await sim.finish(sim.receive({ topic, group }))
    if (got.length === 0) return bodies
    bodies.push(...got.map(bodyText))
    await ack(sim, got)
  }
}

async function hold(sim: SimBroker): Promise<void> {
  expect(await sim.finish(sim.receive({ invisibleMs: HOUR_MS }))).toHaveLength(BODIES.length)
}

async function deadLetter(sim: SimBroker): Promise<void> {
  await create(sim, MESSAGE_TYPE_NORMAL)
  await sim.send('t', BODIES)
  for (const { receipt } of await sim.finish(sim.receive())) {
    const request = { requestKey: requestKey(), clientId: 'client', group: 'g', topic: 't', messageId: '' }
    await sim.finish(sim.broker.deadLetters.forward({ ...request, receipt }))
  }
}

/** Each leaves `BODIES` owed to group g, in the topic that it returns or else in `t`. */
const NEEDED: Record<string, (sim: SimBroker) => Promise<string | void>> = {
  'in flight': async (sim) => {
    await create(sim, MESSAGE_TYPE_NORMAL)
    await sim.send('t', BODIES)
    await hold(sim)
  },
  'in flight with a priority': async (sim) => {
    await create(sim, MESSAGE_TYPE_PRIORITY)
    for (const body of BODIES) {
      await sim.finish(sim.broker.operations.send(typed('t', body, { messageType: MESSAGE_TYPE_PRIORITY })))
    }
    await hold(sim)
  },
  'forwarded and in flight': async (sim) => {
    await create(sim, MESSAGE_TYPE_NORMAL)
    await sim.finish(sim.admin.createTopic('source', MESSAGE_TYPE_NORMAL, 1))
    const forwards = new ForwardAdmin(sim.broker.machine, sim.broker.log)
    await sim.finish(forwards.start({ from: 'source', to: 't', start: 'earliest' }))
    await sim.send('source', BODIES)
    await sim.run(2_000, 100)
    await hold(sim)
  },
  'parked behind a message that was acknowledged since': async (sim) => {
    await create(sim, MESSAGE_TYPE_FIFO, true)
    for (const body of ['first', ...BODIES]) {
      const request = typed('t', body, { messageType: MESSAGE_TYPE_FIFO, hash: 7n << 32n })
      await sim.finish(sim.broker.operations.send(request))
    }
    const first = await sim.finish(sim.receive({ messagesMax: 1 }))
    expect(await sim.finish(sim.receive())).toEqual([])
    await ack(sim, first)
  },
  'dead-lettered': async (sim) => {
    await deadLetter(sim)
    return '%DLQ%g'
  },
  redriven: async (sim) => {
    await deadLetter(sim)
    const until = await sim.finish(sim.broker.deadLetters.planRedrive('g', 100))
    await sim.finish(sim.broker.deadLetters.redrive({ group: 'g', to: 't', until }))
  },
}

async function restart(sim: SimBroker): Promise<SimBroker> {
  await sim.broker.close()
  return SimBroker.start({ ...OPTIONS, after: sim })
}

/** The start of the segment after the one that is written now. */
function nextSegment(sim: SimBroker): number {
  return Math.ceil(sim.broker.log.retained.span.end / SEGMENT_BYTES) * SEGMENT_BYTES
}

/** Stops retention and writes a whole retention size. Returns a floor above everything written before. */
async function overfill(sim: SimBroker): Promise<number> {
  const above = nextSegment(sim)
  sim.broker.retention.stop()
  await fill(sim, 'bulk', 4)
  return above
}

/** After a second round, the copies for `hog` would have pushed the messages out of the retention size. */
async function raiseFloorOnce(sim: SimBroker, position: number): Promise<void> {
  await fill(sim, 'bulk', 0.5)
  await sim.finish(sim.broker.retention.deleteExpired())
  expect(sim.broker.machine.floor).toBeGreaterThanOrEqual(position)
}

/** A cache could still serve bytes from below the floor, so delivery alone does not show that they were moved. */
async function expectAboveFloor(sim: SimBroker): Promise<void> {
  const { machine, reader } = sim.broker
  const queue = machine.topic('t')?.queues[0] ?? 0
  for (let offset = 0; offset < BODIES.length; offset++) {
    const pointer = await sim.finish(reader.pointer(queue, queueOffset(offset)))
    expect(pointer?.position).toBeGreaterThanOrEqual(machine.floor)
  }
}

describe('while another group yields', () => {
  test.each(Object.entries(NEEDED))(
    'messages that are %s survive a restart and the floor',
    async (_, owe) => {
      let { sim } = await startWithHog()
      const topic = (await owe(sim)) ?? 't'
      const above = nextSegment(sim)
      await fill(sim, 'bulk', 1)
      sim = await restart(sim)
      await raiseFloor(sim, above + 5 * SEGMENT_BYTES)
      expect(sim.admin.describeGroup('hog').losses.unacknowledged).toBeGreaterThan(0)
      await sim.run(HOUR_MS, 60_000)
      const bodies = await drain(sim, topic)
      expect(bodies.map((body) => body.slice(-110))).toEqual(BODIES)
      expect(sim.broker.machine.faults()).toEqual([])
    },
  )

  test('messages in flight in a lite topic survive a restart and the floor', async () => {
    const world = await startWithHog()
    await world.sync('client', ['chat'])
    await world.send('chat', BODIES)
    expect(await world.receive('client', { invisibleMs: HOUR_MS })).toHaveLength(BODIES.length)
    const above = nextSegment(world.sim)
    world.sim.crash(new Prng(1))
    const after = await LiteWorld.start({ ...OPTIONS, after: world.sim })
    await raiseFloor(after.sim, above)
    await after.sim.run(HOUR_MS, 60_000)
    await after.sync('client', ['chat'])
    expect(await after.take('client')).toEqual(BODIES)
  })

  test.each([false, true])('a due message from below the floor keeps its queue (fifo: %s)', async (fifo) => {
    const { sim } = await startWithHog()
    await create(sim, MESSAGE_TYPE_DELAY, fifo)
    const dueMs = sim.broker.now() + HOUR_MS
    for (const body of BODIES) await sim.finish(sim.broker.operations.send(delayed('t', body, dueMs)))
    const above = await overfill(sim)
    await sim.run(HOUR_MS - 10_000, 10_000)
    await sim.finish(sim.broker.operations.send(delayed('t', 'young', sim.broker.now() + 100)))
    await sim.run(20_000, 1_000)
    await raiseFloorOnce(sim, above)
    await expectAboveFloor(sim)
    expect((await drain(sim)).toSorted()).toEqual([...BODIES, 'young'])
  })

  test('delayed messages are still accepted', async () => {
    const { sim } = await startWithHog()
    await create(sim, MESSAGE_TYPE_DELAY)
    await raiseFloor(sim, 3 * SEGMENT_BYTES)
    const dueMs = sim.broker.now() + HOUR_MS
    for (const body of BODIES) await sim.finish(sim.broker.operations.send(delayed('t', body, dueMs)))
    expect(sim.broker.machine.timers.count).toBe(BODIES.length)
  })

  test('messages that were committed after the floor stay', async () => {
    const { sim } = await startWithHog()
    await create(sim, MESSAGE_TYPE_TRANSACTION)
    const { operations } = sim.broker
    const halves = await sim.finish(Promise.all(BODIES.map((body) => operations.send(half('t', body)))))
    const above = await overfill(sim)
    for (const [result] of halves) {
      const id = parseTransactionId(result?.transactionId ?? '')
      if (id === undefined) throw new Error('a half message has a transaction id')
      await sim.finish(operations.endTransaction({ topic: 't', id, resolution: 'commit' }))
    }
    await raiseFloorOnce(sim, above)
    await expectAboveFloor(sim)
    expect(await drain(sim)).toEqual(BODIES)
  })
})
