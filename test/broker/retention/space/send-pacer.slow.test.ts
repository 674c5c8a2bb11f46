import { describe, expect, test, vi } from 'vitest'
import { SendPacer } from '../../../../src/broker/retention/space/send-pacer.ts'
import { ManualClock, QuietLogger, settle } from '../../../support/simulated/manual-clock.ts'

const UNBOUNDED = { limitBytes: Infinity, allowedBytes: 0, excessBytesMax: Infinity }
const EMPTY_LOG = { limitBytes: () => Infinity, logBytes: () => 0, retainNow: () => undefined }

test('answers wait in order for what clients wrote, and not at all before the floor is late', async () => {
  const clock = new ManualClock()
  const progress = () => ({ floor: 0, dueFloor: 1_000, toleranceBytes: 10, ...UNBOUNDED })
  const pacer = new SendPacer({ ...EMPTY_LOG, progress, clock, logger: new QuietLogger() })
  pacer.start()
  const answer = Promise.resolve('early')
  // Copies of 8 bytes a millisecond allow clients 1.
  for (let second = 0; second < 21; second++) {
    expect(pacer.pace(answer)).toBe(answer)
    pacer.appended(8_000, 1_000_000)
    clock.advance(1_000)
  }
  const answered: string[] = []
  const send = async (name: string, bytes: number): Promise<void> => {
    pacer.appended(0, bytes)
    void pacer.pace(Promise.resolve(name)).then((value) => answered.push(value))
    await settle()
  }
  const answeredAfter = async (ms: number): Promise<string> => {
    clock.advance(ms)
    await settle()
    return answered.join()
  }
  await send('small', 100)
  await send('huge', 1_000_000)
  pacer.stop()
  await send('last', 1)
  const seen = [
    await answeredAfter(99),
    await answeredAfter(1),
    await answeredAfter(899),
    await answeredAfter(1),
  ]
  expect(seen).toEqual(['', 'small', 'small', 'small,huge,last'])
  expect(pacer.pace(answer)).toBe(answer)
})

test('the start and the end of pacing are each logged once', () => {
  const [clock, logger] = [new ManualClock(), new QuietLogger()]
  const progress = { floor: 0, dueFloor: 1_000, toleranceBytes: 10, ...UNBOUNDED }
  const pacer = new SendPacer({ ...EMPTY_LOG, progress: () => progress, clock, logger })
  pacer.start()
  for (let second = 0; second < 60; second++) {
    if (second === 30) progress.floor = progress.dueFloor
    pacer.appended(8_000, 0)
    clock.advance(1_000)
  }
  pacer.stop()
  expect(logger.phrases).toEqual(['sends are slowed until retention catches up'])
  expect(logger.events).toEqual([{ phrase: 'sends are no longer slowed for retention' }])
})

test('the bound follows the log down to a lowered limit, and an election does not raise it', () => {
  const clock = new ManualClock()
  const progress = { floor: 0, dueFloor: 0, allowedBytes: 100, toleranceBytes: 10, excessBytesMax: 30 }
  let logBytes = 500
  const pacer = new SendPacer({
    ...EMPTY_LOG,
    progress: () => progress,
    logBytes: () => logBytes,
    clock,
    logger: new QuietLogger(),
  })
  const isRefusedAt = (bytes: number): boolean => {
    logBytes = bytes
    pacer.stop()
    pacer.start()
    return pacer.isRefusing
  }
  expect([529, 530, 300, 329, 330, 50, 129, 130].filter(isRefusedAt)).toEqual([530, 330, 130])
})

test('a member that is elected while the log shrinks to a lowered limit refuses no sender', () => {
  const progress = { floor: 0, dueFloor: 0, toleranceBytes: 10, excessBytesMax: 30 }
  let [limitBytes, logBytes] = [500, 0]
  const pacer = new SendPacer({
    ...EMPTY_LOG,
    progress: () => ({ ...progress, limitBytes, allowedBytes: limitBytes }),
    logBytes: () => logBytes,
    clock: new ManualClock(),
    logger: new QuietLogger(),
  })
  logBytes = 500
  limitBytes = 100
  pacer.start()
  expect(pacer.isPacing).toBe(false)
  logBytes = 530
  pacer.stop()
  pacer.start()
  expect(pacer.isRefusing).toBe(true)
})

test('the excess over a new limit counts from the next entry, and not from the next check', () => {
  const progress = { floor: 0, dueFloor: 0, toleranceBytes: 10, excessBytesMax: 30 }
  let [limitBytes, logBytes] = [1_000, 500]
  const clock = new ManualClock()
  const pacer = new SendPacer({
    ...EMPTY_LOG,
    progress: () => ({ ...progress, limitBytes, allowedBytes: limitBytes }),
    limitBytes: () => limitBytes,
    logBytes: () => logBytes,
    clock,
    logger: new QuietLogger(),
  })
  pacer.start()
  limitBytes = 100
  pacer.appended(0, 1)
  logBytes = 530
  clock.advance(1_000)
  expect(pacer.isRefusing).toBe(true)
})

describe('the pacer of an idle leader', () => {
  /** `checksIn` advances the clock and counts the checks, each of which reads the progress once. */
  function resting(): { pacer: SendPacer; checksIn: (ms: number) => number } {
    const clock = new ManualClock()
    const progress = vi.fn(() => ({ floor: 0, dueFloor: 0, toleranceBytes: 10, ...UNBOUNDED }))
    const pacer = new SendPacer({ ...EMPTY_LOG, progress, clock, logger: new QuietLogger() })
    const checksIn = (ms: number): number => {
      progress.mockClear()
      clock.advance(ms)
      return progress.mock.calls.length
    }
    pacer.start()
    clock.advance(5_000)
    return { pacer, checksIn }
  }

  test('checks only in the slow round, and within a second of the next entry', () => {
    const { pacer, checksIn } = resting()
    expect(checksIn(10_000)).toBe(2)
    pacer.appended(0, 1)
    expect(checksIn(1_000)).toBe(1)
  })

  test('checks within a second of a new election', () => {
    const { pacer, checksIn } = resting()
    pacer.stop()
    pacer.start()
    expect(checksIn(1_000)).toBe(1)
  })
})
