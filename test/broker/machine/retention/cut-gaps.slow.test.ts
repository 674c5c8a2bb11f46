import { presentCount, presentRanges, startOfNewest } from '../../../../src/base/gaps.ts'
import { expect, test } from 'vitest'
import { BULK_STEP_COST_MAX, QUEUE_GAPS_MAX, QUEUE_PAGE_POINTERS } from '../../../../src/base/limits.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { pageOf } from '../../../../src/broker/machine/queue/consume-queue.ts'
import { SUMMARIES_END, SUMMARIES_START } from '../../../../src/broker/machine/queue/page-summaries.ts'
import { TABLE_PAGE, TABLE_QUEUE } from '../../../../src/broker/machine/rows/tables.ts'
import { resumeMachine, withPageSummaries } from '../../../../src/broker/resume-machine.ts'
import { SimKv } from '../../../support/simulated/sim-kv.ts'
import { stateOf } from '../support/aged.ts'
import { KeepingScene } from '../support/keeping-scene.ts'
import { clientHash, requestKey, storedMessage } from '../support/messages.ts'
import { range, receiptsOf } from '../support/scene.ts'

const sizeAt = (offset: number): number => 50 + ((offset * offset) % 97)

/** Queue 1 begins with unowned messages, and a monitor reads from their end. */
class GapScene extends KeepingScene {
  readonly monitor: number

  constructor(unowned = 40) {
    super()
    this.one({ type: 'deleteGroup', name: 'shop' })
    this.append(unowned)
    this.monitor = this.join('monitor', 'latest')
  }

  get queue() {
    return this.machine.queue(1)
  }

  get pageNumbers(): number[] {
    const pages = [...this.table.values()].filter(({ key }) => key[1] === TABLE_PAGE)
    return pages.map(({ key }) => Buffer.from(key).readUInt32BE(10)).sort((one, other) => one - other)
  }

  append(count: number): void {
    const { queue } = this
    for (let left = count; left > 0; left--)
      queue.append(stateOf(this.machine).rows, 1, sizeAt(queue.nextOffset), 0)
    this.later(1)
  }

  /** The monitor passes `count` new messages, and holds those at `offsets`. */
  pass(count: number, offsets: readonly number[] = []) {
    this.append(count)
    const held = this.claim({ groupId: this.monitor, parts: [{ offsets }] })
    this.release(this.queue.nextOffset)
    return receiptsOf(held, this.monitor)
  }

  /** Returns the number of steps. */
  cut(end = 2 ** 40, terms: object = {}): number {
    const queues = [{ queue: 1, minOffset: end, asGap: true, ...terms }]
    let steps = 1
    while (this.one({ type: 'trim', queues, barred: [] }).type === 'unfinished') steps++
    return steps
  }

  get gaps(): string {
    return this.queue.gaps.map(({ start, end }) => `${start}-${end}`).join(' ')
  }
}

test('a gap takes no unowned, held or unreleased message, and closes when the held one is acknowledged', () => {
  const scene = new GapScene()
  const held = scene.pass(960, [500])
  scene.append(10)
  scene.cut()
  expect(scene.gaps).toBe('40-500 501-1000')
  scene.ack(held)
  scene.cut()
  scene.restart()
  expect([scene.gaps, scene.pageNumbers]).toEqual(['40-1000', [0, 7]])
})

test('a claim that was planned before a cut is refused, and its reader loses the messages once', () => {
  const scene = new GapScene()
  scene.pass(60)
  const groupId = scene.join('late')
  scene.cut(70)
  expect(scene.claim({ groupId, parts: [{ end: 41 }] })).toEqual([])
  expect(scene.claim({ groupId, parts: [{ end: 40 }] })).toHaveLength(40)
  scene.cut(80)
  expect(scene.machine.consumer(groupId, 1).cursor).toBe(80)
  expect(scene.balance(groupId)).toEqual({ entered: 100, inFlight: 40, lost: 40, waiting: 20 })
  expect(scene.reload().missed(groupId, 1)).toBe(40)
})

test('expired messages join the gap only from the mark on, and are no loss', () => {
  const scene = new GapScene()
  scene.pass(10)
  scene.append(20)
  scene.cut(60, { ended: { from: 51, reason: 'expired' } })
  scene.cut(60, { ended: { from: 50, reason: 'expired' }, retentionMs: 5 })
  expect(scene.gaps).toBe('40-50')
  scene.cut(60, { ended: { from: 50, reason: 'expired' } })
  expect([scene.gaps, scene.queue.keptFrom]).toEqual(['40-60', 60])
  expect(scene.balance(scene.monitor)).toEqual({ entered: 30, filtered: 10, expired: 10, waiting: 10 })
})

test('the row of a queue with a gap keeps its bytes', () => {
  const scene = new GapScene()
  scene.pass(10)
  scene.cut(45)
  const { value } = scene.drain().find(({ key }) => key[1] === TABLE_QUEUE)
  const offsets = (...all: number[]): string => all.map((one) => one.toString(16).padStart(16, '0')).join('')
  expect(Buffer.from(value).toString('hex')).toBe(
    `030000000100000000${offsets(0, 50, 50, 50)}01${offsets(40, 45)}`,
  )
})

test('a gap ends at a parked message, and an ordered claim of a deleted one is refused', () => {
  const scene = new GapScene()
  scene.pass(60)
  scene.one({ type: 'createGroup', name: 'fifo', start: { from: 'earliest' }, ...plainPolicy(3), fifo: true })
  const { groupId } = scene.one({ type: 'contact', group: 'fifo', topicId: 1, timeOffsets: [] })
  const claim = (first: number) =>
    scene.one({
      type: 'claimInOrder',
      request: requestKey(first),
      client: clientHash(1),
      groupId,
      topicId: 1,
      invisibleMs: 1_000,
      autoRenew: false,
      lanes: [],
      cursors: [{ queue: 1, start: 0, end: 100 }],
      messages: [first, 70].map((offset) => ({
        queue: 1,
        offset,
        orderHash: 7,
        handedOut: offset === first,
      })),
    }).messages
  scene.cut(50)
  expect([claim(45).length, claim(60).length]).toEqual([0, 1])
  scene.cut()
  scene.restart()
  expect(scene.gaps).toBe('40-60 61-70')
})

test('at the limit, gaps grow but no new one begins', () => {
  const scene = new GapScene()
  const held = scene.pass(
    1_000,
    range(5, 10 + QUEUE_GAPS_MAX).map((at) => 10 * at),
  )
  scene.cut()
  expect([scene.queue.gaps.length, scene.machine.canCutGap(1, 1_040)]).toEqual([QUEUE_GAPS_MAX, false])
  scene.ack(held)
  scene.cut()
  expect(scene.gaps).toBe('40-1040')
})

test('a long gap is cut in steps, and a deleted queue leaves no page, also through a restart', () => {
  const scene = new GapScene()
  scene.pass(5_000 * QUEUE_PAGE_POINTERS)
  expect(scene.cut()).toBe(2)
  scene.restart()
  expect(scene.pageNumbers).toEqual([0, 5_000])
  scene.one({ type: 'deleteTopic', name: 'orders' })
  scene.restart()
  expect([scene.pageNumbers, scene.tableDigest()]).toEqual([[], scene.digest])
})

test.each(range(1, 9))('seed %i: a queue with gaps equals an array of its offsets', async (seed) => {
  const prng = new Prng(seed)
  const length = (): number => [1, 88, 128, 300, 8_192, 17_000][prng.below(6)]
  const unowned = length()
  const scene = new GapScene(unowned)
  const kv = new SimKv()
  const late = scene.join('late', 'latest')
  let present: number[] = range(0, unowned)
  let held = []
  let [cursor, lost] = [unowned, 0]
  const anyOffset = (): number => prng.below(scene.queue.nextOffset + 1)
  const countFrom = (start: number): number => present.filter((offset) => offset >= start).length
  const flush = () => withPageSummaries(kv, scene.machine).batch(scene.drain())
  const seek = (offset: number): void => {
    const request = Uint8Array.from({ length: 16 }, () => prng.below(256))
    scene.one({ type: 'resetOffsets', request, groupId: late, queues: [{ queue: 1, offset }] })
    cursor = offset
  }
  const send = (): void => {
    const added = range(scene.queue.nextOffset, scene.queue.nextOffset + length())
    scene.append(added.length)
    present = present.concat(added)
    scene.claim({ groupId: late, parts: [{ offsets: [] }] })
    cursor = scene.queue.nextOffset
    held.push(...scene.pass(0, prng.below(2) === 0 ? [] : [added[prng.below(added.length)]]))
  }
  const cut = (): void => {
    const end = prng.below(2) === 0 ? anyOffset() : scene.queue.nextOffset
    const before = countFrom(cursor)
    scene.cut(end)
    if (present[0] < unowned)
      present = present.filter((at) => at < unowned || at >= end || held.some(({ offset }) => offset === at))
    lost += before - countFrom(cursor)
  }
  const purge = (minOffset: number): void => {
    scene.one({ type: 'purge', queues: [{ queue: 1, minOffset }] })
    if (prng.below(2) === 0) scene.one({ type: 'dropPages', queue: 1, endPage: 2 ** 30 })
    present = present.filter((offset) => offset >= minOffset)
    held = held.filter(({ offset }) => offset >= minOffset)
  }
  const move = async (): Promise<void> => {
    const offset = anyOffset()
    scene.one({ type: 'moveUp', items: [{ queue: 1, offset, position: 1, stored: storedMessage(1) }] })
    await flush()
    const row = await kv.get(scene.machine.pageKey(1, offset))
    if (row && prng.below(3) > 0)
      scene.one({ type: 'mergeMoved', pages: [{ queue: 1, page: pageOf(offset), row }] })
  }
  const restart = async (): Promise<void> => {
    await flush()
    const expected = [...scene.machine.pageSummaries.missing(() => false)].map(({ key }) => String([...key]))
    for await (const rows of kv.scan(SUMMARIES_START, SUMMARIES_END))
      for (const [key] of rows) expect(expected).toContain(String([...key]))
    const { machine, problems } = await resumeMachine(kv)
    expect([problems, machine.digests().applied.digest, scene.tableDigest()]).toEqual([
      [],
      scene.digest,
      scene.digest,
    ])
    if (prng.below(2) === 0) scene.machine = machine
    else scene.restart()
    const needed = new Set(present.map(pageOf))
    const spare = scene.pageNumbers.filter(
      (page) => page >= pageOf(scene.queue.minOffset) && !needed.has(page),
    )
    expect(spare.length).toBeLessThanOrEqual(Math.max(1, scene.queue.gaps.length))
  }
  const bytesIn = (start: number, end: number): number =>
    present.reduce((sum, at) => (at >= start && at < end ? sum + sizeAt(at) : sum), 0)
  const measure = (): void => {
    const { headSizes } = scene.machine
    for (let head = headSizes.next(); head; head = headSizes.next())
      head.measured(bytesIn(head.start, head.end))
    expect(scene.machine.storedBytes(1)).toBe(bytesIn(0, Infinity))
  }
  const ack = () => held.length > 0 && scene.ack(held.splice(prng.below(held.length), 1))
  const steps: (() => unknown)[] = [
    send,
    send,
    cut,
    cut,
    ack,
    move,
    restart,
    measure,
    () => seek(anyOffset()),
  ]
  for (let step = 1; step <= 70; step++) {
    if (step % 8 === 0) purge(step < 50 ? prng.below(unowned) : anyOffset())
    await steps[prng.below(steps.length)]()
    const { queue, machine } = scene
    const offsets = presentRanges(queue).flatMap(({ start, end }) => range(start, end))
    expect([presentCount(queue), offsets.findIndex((offset, at) => offset !== present[at])]).toEqual([
      present.length,
      -1,
    ])
    expect(startOfNewest(queue, 100)).toBe(present.at(-100) ?? queue.minOffset)
    expect(machine.balance(late)).toMatchObject({ waiting: countFrom(cursor), lost })
    expect(machine.faults()).toEqual([])
  }
  await restart()
  measure()
})

test('a reader that starts at the end of the unowned messages takes no room in their row', () => {
  const scene = new GapScene()
  const early = scene.join('early')
  expect([...scene.queue.unowned.readings.keys()]).toEqual([early])
})

test('a size that was measured before a cut is discarded', () => {
  const scene = new GapScene()
  const { headSizes } = scene.machine
  const bytesIn = ({ start, end }): number =>
    presentRanges(scene.queue, start, end)
      .flatMap((part) => range(part.start, part.end))
      .reduce((sum, offset) => sum + sizeAt(offset), 0)
  scene.pass(960)
  scene.cut(100)
  const stale = headSizes.next()
  const bytes = bytesIn(stale)
  scene.cut(205)
  stale.measured(bytes)
  for (let head = headSizes.next(); head; head = headSizes.next()) head.measured(bytesIn(head))
  expect(scene.machine.storedBytes(1)).toBe(bytesIn({ start: 0, end: 1_000 }))
})

test('the moved rows that a gap deletes count toward the cost of a step', () => {
  const scene = new GapScene()
  const count = BULK_STEP_COST_MAX + 100
  scene.pass(count)
  const stored = storedMessage(1)
  for (const offset of range(40, 40 + count))
    scene.one({ type: 'moveUp', items: [{ queue: 1, offset, position: 1, stored }] })
  expect([scene.cut(), scene.queue.moved.size]).toEqual([2, 0])
})

test('expired messages join no gap while a reset is in progress', () => {
  const scene = new GapScene()
  const expired = { ended: { from: 70, reason: 'expired' } }
  scene.pass(30, range(50, 70))
  scene.append(10)
  Object.assign(stateOf(scene.machine), { bulkStepCostMax: 4 })
  const queues = [{ queue: 1, offset: 50 }]
  scene.one({ type: 'resetOffsets', request: requestKey(1_000), groupId: scene.monitor, queues })
  expect(scene.machine.bulkOperation).toBeDefined()
  scene.cut(80, expired)
  expect(presentCount(scene.queue, 70)).toBe(10)
  scene.bulkStep()
  scene.cut(80, expired)
  scene.finishBulk()
  expect(presentCount(scene.queue, 50)).toBe(30)
})
