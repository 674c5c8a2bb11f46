/** How a rise and a compaction are divided into steps, and when they stop, on a made-up log of 1000-byte segments. */
import { describe, expect, test } from 'vitest'
import { COMMAND_KINDS } from '../../../../src/broker/machine/codec/command-encode.ts'
import { PIN_NAMES } from '../../../../src/broker/machine/retention/pins.ts'
import { Compaction } from '../../../../src/broker/retention/floor/compaction.ts'
import { FloorRaiser } from '../../../../src/broker/retention/floor/floor-raiser.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'

/** What a move costs besides the data. */
const OVERHEAD = 64
const KINDS = new Map(Object.entries(COMMAND_KINDS).map(([name, kind]) => [kind, name]))

/**
 * The only live data are timers, whose copies cost `costs[N]` bytes in segment N. Each command has its full effect, unless
 * it is `ignored`. `events` lists the commands with the end of their step.
 */
function setUp({
  costs = [] as number[],
  roomBytes = 10_000,
  pinned = {},
  ignored = '',
  config = {},
  ...state
} = {}) {
  const events: string[] = []
  let [nowMs, end] = [0, 0]
  const floors = { position: 0, rising: 0, ...state.floors }
  const view = {
    isCompacting: false,
    mqtt: { filters: new Map(), cluster: { fields: {} } },
    queues: () => [],
    stranded: () => [],
    copiedBytesFrom: () => 0,
    lowestPinned: (name: string) => pinned[name] ?? Number.POSITIVE_INFINITY,
    ...state,
    floors,
  }
  const span = { start: 0, end: 5_500, segmentBytes: 1_000 }
  const retained = {
    span,
    appliedEnd: 5_500,
    sharedEnd: 5_500,
    bytesBetween: (from: number, to: number) => to - from,
    drained: async () => (span.start = floors.position),
  }
  const log = {
    leading: true,
    requests: { readIndex: async () => 0 },
    waitApplied: async () => {},
    async propose({ chunks }) {
      const kind = KINDS.get(chunks[0][0])
      events.push(`${kind} ${end}`)
      if (kind === ignored) return { reply: { type: 'changedMeanwhile' } }
      if (kind === 'compact') Object.assign(view, { isCompacting: true }).floors.rising = end
      else floors.position = end
      return { reply: { type: 'done' } }
    },
  }
  const extents = costs.flatMap((bytes, at) =>
    bytes === 0 ? [] : { position: 1_000 * at, size: bytes - OVERHEAD },
  )
  const moverOf = (name: string) => ({
    moveAbove: async (target: number) => (end = target),
    extentsBelow: () =>
      name === 'timers' ? extents.filter(({ position }) => position >= floors.position) : [],
  })
  const options = {
    view,
    log,
    retained,
    reader: { pace: async () => {} },
    clock: { mono: () => nowMs, timer: (ms, fire) => ((nowMs += ms), fire()) },
    logger: new QuietLogger(),
    kept: { stranded: () => [] },
    movers: Object.fromEntries(PIN_NAMES.map((name) => [name, moverOf(name)])),
    room: async () => ({ member: 2, bytes: roomBytes }),
    exclusively: (work) => work(),
    passed: () => events.push('passed'),
  }
  const raiser = new FloorRaiser(options)
  const compaction = new Compaction({ ...options, raiser, config: { awayBytes: 1, ...config } })
  return { raiser, compaction, events, log, retained, elapsedMs: () => nowMs }
}

async function eventsOf(target: number, options: object): Promise<string> {
  const { raiser, events } = setUp(options)
  await raiser.raise(target)
  return events.join(', ')
}

describe('a rise', () => {
  test('passes one segment at a time, and may use all the room', async () => {
    expect(await eventsOf(2_000, { costs: [500, 500], roomBytes: 500 })).toBe(
      'compact 1000, passFloor 1000, passed, compact 2000, passFloor 2000, passed',
    )
  })

  test.each([
    ['a ledger holds the rising floor', { pinned: { ledgers: 999 } }, ''],
    ['a transaction holds the floor', { pinned: { transactions: 999 } }, 'compact 1000'],
    ['retention has begun a rise', { floors: { rising: 500 } }, ''],
    ['its first command has no effect', { ignored: 'compact' }, 'compact 1000'],
    [
      'nothing: its pins are at the end',
      { pinned: { ledgers: 1_000 } },
      'compact 1000, passFloor 1000, passed',
    ],
    [
      'nothing: it continues a step',
      { floors: { rising: 1_000 }, isCompacting: true },
      'passFloor 1000, passed',
    ],
  ])('stops if %s', async (_, options, events) => {
    expect(await eventsOf(1_000, options)).toBe(events)
  })

  test('waits ten seconds for room, but only while this member leads', async () => {
    const { raiser, events, log, elapsedMs } = setUp({ costs: [501], roomBytes: 500 })
    await expect(raiser.raise(1_000)).rejects.toThrow('the disk of member 2 needs 1 MiB more')
    expect([events, elapsedMs()]).toEqual([[], 10_000])
    log.leading = false
    await expect(raiser.raise(1_000)).rejects.toMatchObject({ code: 'NOT_LEADER' })
  })

  test('starts at the segment of the floor, or at the start of the log if that is later', () => {
    const { raiser, retained } = setUp({ floors: { position: 1_200 } })
    expect(raiser.start).toBe(1_000)
    retained.span.start = 2_000
    expect(raiser.start).toBe(2_000)
  })
})

describe('a compaction', () => {
  const STEP = { ignoreLagging: false, target: 5_000 }

  test('plans the segments that it can free', async () => {
    expect(await setUp({ costs: [100] }).compaction.plan(STEP)).toEqual({
      floor: 0,
      target: 5_000,
      logBytes: 5_500,
      copiedBytes: 100,
      freedBytes: 4_900,
      limit: 'newestSegment',
    })
  })

  test.each([
    [{}, {}, 2_000],
    [{ ignoreLagging: true }, {}, 5_000],
    [{}, { awayBytes: 0 }, 5_000],
  ])('with %j and the retention %j keeps what a member lacks from %i on', async (request, config, target) => {
    const { compaction, retained } = setUp({ config })
    retained.sharedEnd = 3_000
    expect(await compaction.plan({ ...STEP, ...request })).toMatchObject({ target })
  })

  test('is busy if the floor does not rise, or if the old segment is not deleted', async () => {
    await expect(setUp({ pinned: { ledgers: 0 } }).compaction.step(STEP)).rejects.toThrow(
      'changed the oldest segment',
    )
    const { compaction, retained, events } = setUp()
    retained.drained = async () => 0
    for (const _ of [1, 2])
      await expect(compaction.step(STEP)).rejects.toThrow('has not deleted its old segments')
    expect(events).toHaveLength(3)
  })

  test('finishes a begun step although a member lacks the segment, and does nothing at its target', async () => {
    const { compaction, retained, events } = setUp({ floors: { rising: 1_000 }, isCompacting: true })
    retained.sharedEnd = 500
    expect([await compaction.step(STEP), await compaction.step({ ...STEP, target: 1_000 })]).toEqual([
      1_000, 1_000,
    ])
    await expect(compaction.step(STEP)).rejects.toThrow('a member may lack the oldest segment')
    expect(events).toHaveLength(2)
  })
})
