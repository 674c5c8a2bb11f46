/** A broker whose clocks are set forward and back. Two simulated peers supply the other clocks of the majority. */
import { beforeEach, describe, expect, test } from 'vitest'
import { millis, nodeId } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { SendResult } from '../../../src/broker/leader-port.ts'
import { MESSAGE_TYPE_DELAY, MESSAGE_TYPE_TRANSACTION } from '../../../src/broker/machine/catalog/topics.ts'
import { SLOW_ROUND_MS } from '../../../src/broker/shared-rounds.ts'
import {
  bodyText,
  delayed,
  groupRequest,
  half,
  message,
  requestKey,
  SimBroker,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'
import { storedFor } from '../../support/stored.ts'
import { LiteWorld } from '../support/lite-world.ts'

const HOUR_MS = 3_600_000
const CENTURY_MS = 100 * 365 * 24 * HOUR_MS
const MIXED = 127

let sim: SimBroker
let options: SimBrokerOptions
let peerOffsetMs: number
let checks: number
/** How long a request for a peer's clock travels. The response takes no time. */
let requestMs: number

function trueTime(): number {
  return sim.clock.wall() - sim.clock.wallOffsetMs
}

async function start(more: SimBrokerOptions = {}): Promise<void> {
  let isStarted = false
  peerOffsetMs = 0
  checks = 0
  requestMs = 0
  const ask = async () => {
    if (!isStarted) throw new Error('not connected')
    if (requestMs > 0) await new Promise<void>((resolve) => sim.clock.timer(requestMs, resolve))
    return millis(trueTime() + peerOffsetMs)
  }
  const check = async () => ++checks > 0
  options = { peerClocks: { peers: () => [nodeId(2), nodeId(3)], ask }, relay: { check }, ...more }
  sim = await SimBroker.start(options)
  isStarted = true
  await sim.broker.clocks.measure()
  await sim.finish(sim.admin.createTopic('t', MIXED, 1))
}

function setClocks(offsetMs: number): void {
  sim.clock.wallOffsetMs = offsetMs
  peerOffsetMs = offsetMs
}

/** All clocks are ahead, and the log has recorded that time. */
async function runAhead(offsetMs = HOUR_MS): Promise<void> {
  setClocks(offsetMs)
  await sim.run(1_000)
  await sim.finish(sim.admin.createTopic(`ahead-${sim.clock.mono()}`, MESSAGE_TYPE_DELAY, 1))
  expect(sim.broker.machine.now).toBeGreaterThan(trueTime() + offsetMs - 1_000)
}

async function correct(): Promise<void> {
  setClocks(0)
  await sim.run(1_000)
}

async function restart(whileDown: () => void = () => undefined): Promise<void> {
  sim.crash(new Prng(1))
  whileDown()
  sim = await SimBroker.start({ ...options, after: sim })
}

async function sendAt(body: string, dueMs: number): Promise<SendResult | undefined> {
  return (await sim.finish(sim.broker.operations.send(delayed('t', body, dueMs))))[0]
}

async function received(waitMs: number, invisibleMs = 12 * HOUR_MS): Promise<string[]> {
  const pollUntilMono = sim.clock.mono() + waitMs
  return (await sim.finish(sim.receive({ pollUntilMono, invisibleMs }), 50)).map(bodyText)
}

function recall(sent: SendResult | undefined): Promise<void> {
  if (sent?.timer === undefined) throw new Error('the message has no timer')
  return sim.finish(
    sim.broker.operations.recall({ requestKey: requestKey(), topic: 't', topicId: 1, timer: sent.timer }),
  )
}

describe('after all clocks were ahead and are set right', () => {
  beforeEach(() => start())

  test.each([5_000, HOUR_MS, CENTURY_MS])('log time returns by %i ms and survives a restart', async (ms) => {
    await runAhead(ms)
    await correct()
    expect(Math.abs(sim.broker.storeTime() - trueTime())).toBeLessThan(50)
    expect(sim.broker.machine.now).toBeLessThanOrEqual(trueTime())
    expect(sim.broker.time.problems).toEqual([])
    await sim.run(5_000, 100)
    const { setBackMs } = sim.broker.machine
    await restart()
    expect(sim.broker.machine.setBackMs).toBe(setBackMs)
    expect(sim.broker.machine.faults()).toEqual([])
  })

  test('an idle leader records a step back that `verify` has found without waiting for the slow round', async () => {
    await runAhead()
    await sim.run(2 * SLOW_ROUND_MS - (sim.clock.mono() % SLOW_ROUND_MS) + 1_000, 100)
    setClocks(0)
    await sim.broker.time.verify()
    expect(sim.broker.time.setBackMs).toBeGreaterThan(HOUR_MS - 1_000)
    await sim.run(1_000)
    expect(sim.broker.machine.setBackMs).toBe(sim.broker.time.setBackMs)
  })

  test('a consumer group that was created at the wrong time skips no later message', async () => {
    await runAhead()
    await sim.finish(sim.admin.createTopic('plain', 1, 1))
    await sim.finish(sim.admin.createGroup(groupRequest('late', 'latest', 0, 3)))
    await correct()
    await sim.finish(sim.broker.operations.send(message('plain', 'a', '', sim.broker.storeTime())))
    await sim.run(100)
    expect((await sim.finish(sim.receive({ topic: 'plain', group: 'late' }))).map(bodyText)).toEqual(['a'])
  })

  test('a message sent in the same instant waits for its time', async () => {
    await runAhead()
    setClocks(0)
    await sendAt('a', trueTime() + 5_000)
    expect(await received(4_800)).toEqual([])
    expect(await received(500)).toEqual(['a'])
  })

  test('a message that was about to come by the wrong time waits', async () => {
    await runAhead()
    await sendAt('a', sim.clock.wall() + 50)
    setClocks(0)
    expect(await received(5_000)).toEqual([])
    expect(sim.broker.machine.timers.count).toBe(1)
  })

  test('nothing is early if the clocks were corrected while the group was down', async () => {
    await runAhead()
    await sendAt('a', sim.clock.wall() + 50)
    await restart(() => setClocks(0))
    await sendAt('b', trueTime() + 3_000)
    expect(await received(2_800)).toEqual([])
    expect(await received(500)).toEqual(['b'])
  })

  test('the invisible time of a message is neither shortened nor lengthened', async () => {
    await sim.send('t', ['a'])
    expect(await received(100, 10_000)).toEqual(['a'])
    await runAhead()
    await correct()
    expect(await received(7_000)).toEqual([])
    expect(await received(1_500)).toEqual(['a'])
  })

  test('a repeated send is still recognised', async () => {
    await sim.send('t', ['a'])
    await runAhead()
    await correct()
    expect(await sim.finish(sim.broker.operations.send(message('t', 'a')))).toMatchObject([
      { repeated: true },
    ])
  })

  test('a message that came by the wrong time cannot be recalled, and one that waits can', async () => {
    const came = await sendAt('came', trueTime() + HOUR_MS / 2)
    await runAhead()
    expect(await received(100)).toEqual(['came'])
    await correct()
    await sim.run(5_000, 100)
    await restart()
    await expect(recall(came)).rejects.toMatchObject({ code: 'ILLEGAL_OPERATION' })
    const waits = await sendAt('waits', trueTime() + HOUR_MS / 2)
    await recall(waits)
    await recall(waits)
    expect(sim.broker.machine.timers.count).toBe(0)
  })

  test('a transaction opened meanwhile is checked after the time that it asked for', async () => {
    await sim.finish(sim.admin.createTopic('tx', MESSAGE_TYPE_TRANSACTION, 1))
    await runAhead()
    await sim.finish(sim.broker.operations.send(half('tx', 'a', 10_000)))
    await correct()
    await sim.run(8_000, 100)
    expect(checks).toBe(0)
    await sim.run(3_000, 100)
    expect(checks).toBe(1)
  })
})

test('a lite lease renewed by the wrong time is limited to the corrected time', async () => {
  const world = await LiteWorld.start()
  sim = world.sim
  await runAhead()
  await world.sync('one', ['a'])
  await correct()
  expect([...sim.broker.machine.liteSubscriptions()].map(({ renewedAt }) => renewedAt <= trueTime())).toEqual(
    [true],
  )
})

test('a floor among the wrong stamps does not take a message that came due after the correction', async () => {
  const segmentBytes = 1 << 17
  await start({ segmentBytes, retention: { hours: 1_000, bytes: 3 * segmentBytes, awayBytes: 0 } })
  await sim.finish(sim.admin.createTopic('fill', 1, 1))
  await runAhead()
  for (let batch = 0; sim.log.end < 5 * segmentBytes; batch++) {
    await sim.send(
      'fill',
      Array.from({ length: 200 }, (_, at) => `${batch}.${at}`.padEnd(100)),
    )
  }
  await correct()
  await sendAt('young', trueTime() + 200)
  await sim.run(25_000, 100)
  expect(sim.broker.machine.floor).toBeGreaterThan(0)
  expect(await received(100)).toEqual(['young'])
})

describe('log time does not follow', () => {
  beforeEach(() => start())

  test("the leader's own clock", async () => {
    sim.clock.wallOffsetMs = -HOUR_MS
    await sendAt('a', trueTime() + 2_000)
    expect(await received(1_800)).toEqual([])
    expect(await received(500)).toEqual(['a'])
    expect(sim.broker.machine.setBackMs).toBe(0)
  })

  test('a majority that shows 1970, and status says so', async () => {
    setClocks(-trueTime())
    await sim.run(2_000)
    expect(sim.broker.machine.setBackMs).toBe(0)
    expect(sim.broker.time.problems).toEqual([expect.stringMatching(/ahead of the members' clocks.*NTP/)])
  })
})

describe('after all clocks are set forward', () => {
  beforeEach(() => start())

  test.each([30_000, HOUR_MS])('by %i ms, a message that is due comes at the next check', async (ms) => {
    await sendAt('a', trueTime() + ms)
    await sim.run(100)
    setClocks(ms)
    expect(await received(700)).toEqual(['a'])
  })

  test('a flood of due messages is fired in bounded entries', async () => {
    const count = 5_000
    const dueMs = trueTime() + HOUR_MS
    await sim.finish(
      Promise.all(
        Array.from({ length: count }, (_, at) => sim.broker.operations.send(delayed('t', `${at}`, dueMs))),
      ),
    )
    const waiting = [count]
    sim.onLedgers = () => waiting.push(sim.broker.machine.timers.count)
    setClocks(HOUR_MS)
    await sim.run(2_000)
    expect(waiting.at(-1)).toBe(0)
    expect(Math.max(...waiting.slice(1).map((left, at) => (waiting[at] ?? 0) - left))).toBe(512)
  })
})

test('a classic retry does not wait for log time to regain a step back, but a delayed message does', async () => {
  await start()
  setClocks(HOUR_MS)
  await sim.run(30_000, 500)
  const { classic, machine } = sim.broker
  const retry = { group: 'g', stored: storedFor({}), reconsumeTimes: 1, maxReconsumeTimes: 16 }
  for (const delayMs of [300_000, 2 * HOUR_MS]) {
    await sim.finish(classic.sendRetry({ ...retry, delayMs, requestKey: requestKey() }))
  }
  await sim.finish(sim.broker.operations.send(delayed('t', 'later', sim.broker.now() + 300_000)))
  setClocks(0)
  await sim.run(120_000, 500)
  const stored = (topic: string) => machine.queue(machine.topic(topic)?.queues[0] ?? 0)?.nextOffset
  expect(machine.setBackMs).toBeGreaterThan(0)
  expect([stored('%RETRY%g'), stored('t'), machine.timers.count]).toEqual([1, 0, 2])
})

describe('when requests for the clocks travel longer than the responses', () => {
  beforeEach(async () => {
    await start()
    requestMs = 200
  })

  /** Runs until the precise readings of the start have been replaced. */
  const outlastReadings = (): Promise<void> => sim.run(5 * SLOW_ROUND_MS, 50)

  async function expectOnTime(delayMs: number): Promise<void> {
    const dueMs = trueTime() + delayMs
    await sendAt('a', dueMs)
    const pollUntilMono = sim.clock.mono() + delayMs + 1_000
    expect((await sim.finish(sim.receive({ pollUntilMono }), 1)).map(bodyText)).toEqual(['a'])
    expect(trueTime() - dueMs).toBeGreaterThanOrEqual(0)
    expect(trueTime() - dueMs).toBeLessThan(50)
  }

  test('a message is not early after the clocks were apart', async () => {
    requestMs = 0
    peerOffsetMs = 40_000
    sim.clock.wallOffsetMs = -HOUR_MS
    await sim.run(SLOW_ROUND_MS, 50)
    requestMs = 200
    setClocks(0)
    await sim.run(2 * SLOW_ROUND_MS, 50)
    await expectOnTime(2_000)
  })

  test.each([0, 80, 500, -500, HOUR_MS, -HOUR_MS])(
    'a message is not early on a leader whose clock is off by %i ms',
    async (offsetMs) => {
      sim.clock.wallOffsetMs = offsetMs
      await outlastReadings()
      await expectOnTime(2_000)
    },
  )

  test.each([0, 500, HOUR_MS])(
    'a message that is due just after its send is not early on a leader whose clock is off by %i ms',
    async (offsetMs) => {
      sim.clock.wallOffsetMs = offsetMs
      await outlastReadings()
      await expectOnTime(60)
    },
  )

  test('a message is not early when the majority is lost afterwards', async () => {
    await outlastReadings()
    requestMs = HOUR_MS
    await sim.run(8 * SLOW_ROUND_MS, 50)
    expect(sim.broker.clocks.state.agreed).toBe(false)
    await expectOnTime(2_000)
  })
})
