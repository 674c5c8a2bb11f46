import { expect, test } from 'vitest'
import { queueOffset } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import { loadVerifiedMachine } from '../../../src/broker/load-machine.ts'
import { RecentRate } from '../../../src/broker/machine/catalog/recent-rate.ts'
import { TABLE_PAGE } from '../../../src/broker/machine/rows/tables.ts'
import { resumeMachine, withPageSummaries } from '../../../src/broker/resume-machine.ts'
import { Usage } from '../../../src/broker/usage/usage.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { delayed, groupRequest, half, message, requestKey } from '../../support/simulated/sim-broker.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'
import { stateOf } from '../machine/support/aged.ts'
import { Scene } from '../machine/support/scene.ts'
import { numbered, QUEUE, RetentionWorld, SEGMENT_BYTES } from '../support/retention-world.ts'

const sum = (sizes: readonly number[]): number => sizes.reduce((total, size) => total + size, 0)
const ignore = (): void => undefined
const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => logger }

/** One queue with messages of very different sizes, its tables, and the sizes that it should count. */
class Member {
  readonly scene = new Scene()
  readonly kv = new SimKv()
  readonly sizes: number[] = []
  reads = 0
  /** Runs during each read of a page. */
  meanwhile: () => void = ignore
  usage = this.#usage()

  #usage(): Usage {
    const readRow = async (key: Uint8Array): Promise<Uint8Array | null> => {
      if (key[1] === TABLE_PAGE) this.reads++
      this.meanwhile()
      return (await this.kv.get(key)) ?? null
    }
    return new Usage({ machine: this.scene.machine, log: { readRow }, clock: new ManualClock(), logger })
  }

  get minOffset(): number {
    return this.scene.machine.queue(1)?.minOffset ?? 0
  }

  append(count: number, prng: Prng): void {
    const { topics, rows } = stateOf(this.scene.machine)
    for (let left = count; left > 0; left--) {
      const size = 50 + prng.below(prng.below(20) === 0 ? 4_000_000 : 200)
      this.sizes.push(size)
      topics.queues.get(1)?.append(rows, 1, size, 0)
    }
    this.scene.later(1)
  }

  trim(offset: number): void {
    this.scene.one({ type: 'trim', queues: [{ queue: 1, minOffset: queueOffset(offset) }] })
  }

  flush(): Promise<void> {
    return withPageSummaries(this.kv, this.scene.machine).batch(this.scene.machine.drain())
  }

  async load(load: typeof resumeMachine): Promise<void> {
    await this.flush()
    this.scene.machine = (await load(this.kv)).machine
    this.usage = this.#usage()
  }

  async expectExact(): Promise<void> {
    await this.flush()
    this.usage.onApplied()
    await expect.poll(() => this.usage.isExact, { interval: 1, timeout: 20_000 }).toBe(true)
    expect(this.usage.storedBytes(1)).toBe(sum(this.sizes.slice(this.minOffset)))
  }
}

test.each([1, 2])('the size of a queue is exact through trims and restarts (seed %i)', async (seed) => {
  const prng = new Prng(seed)
  const member = new Member()
  const steps: (() => unknown)[] = [
    () => member.append(prng.below(12_000), prng),
    () => member.append(prng.below(200), prng),
    () => member.trim(member.minOffset + prng.below(10_000)),
    () => member.trim(member.minOffset + prng.below(100)),
    () => member.trim(8192 * Math.ceil(member.minOffset / 8192)),
    () => member.scene.one({ type: 'dropPages', queue: 1, endPage: 1_000_000 }),
    () => member.load(resumeMachine),
    () => member.load(loadVerifiedMachine),
  ]
  member.append(20_000, prng)
  for (let step = 0; step < 50; step++) {
    await prng.pick(steps)()
    if (prng.below(2) === 0) await member.expectExact()
  }
  member.trim(member.sizes.length)
  expect([member.usage.storedBytes(1), member.usage.isExact]).toEqual([0, true])
})

test('a trim and sends during a measurement are not lost, and small trims read one page each', async () => {
  const [member, prng] = [new Member(), new Prng(1)]
  member.append(5_000, prng)
  member.trim(10)
  member.meanwhile = () => {
    if (member.reads === 3) member.trim(20)
    if (member.reads < 45) member.append(1, prng)
  }
  await member.expectExact()
  member.trim(290)
  await member.expectExact()
  member.reads = 0
  member.trim(300)
  await member.expectExact()
  expect(member.reads).toBe(1)
})

function bytesOf(world: RetentionWorld, topic: string): number {
  return world.sim.broker.usage.storedBytes(world.machine.topic(topic)?.id ?? 0)
}

test('delayed and transactional messages count once: while pending, after a move, and in the queue', async () => {
  const retention = { hours: 72, bytes: 2 * SEGMENT_BYTES, awayBytes: 0 }
  const world = await RetentionWorld.start({ retention, countsOnlyLog: true })
  const late = [delayed('t', 'later', world.sim.broker.now() + 60_000), half('t', 'open', 3_600_000)]
  const plain = message('t', 'now')
  await world.send([...late, plain])
  const lateBytes = sum(late.map(({ bytes }) => bytes))
  expect(bytesOf(world, 't')).toBe(lateBytes + plain.bytes)
  await world.fillTo(4)
  await world.retain()
  expect(world.machine.queue(QUEUE)).toMatchObject({ minOffset: 1, nextOffset: 1 })
  expect(bytesOf(world, 't')).toBe(lateBytes)
  const filled = bytesOf(world, 'fill')
  expect(filled).toBeLessThanOrEqual(retention.bytes)
  await world.restart({ retention, countsOnlyLog: true })
  await world.sim.run(70_000, 1_000)
  expect(world.machine.queue(QUEUE)?.nextOffset).toBe(2)
  expect([bytesOf(world, 't'), bytesOf(world, 'fill')]).toEqual([lateBytes, filled])
  const id = world.machine.topic('t')?.id ?? 0
  await world.propose({ type: 'deleteTopic', name: 't' })
  expect(world.sim.broker.usage.storedBytes(id)).toBe(0)
})

test('a dead letter counts in its dead letter topic until it is redriven', async () => {
  const world = await RetentionWorld.start({ attemptsMax: 1 })
  const sent = message('t', 'poison')
  await world.send([sent])
  await world.sim.finish(world.sim.receive({ invisibleMs: 10_000 }))
  await world.sim.run(12_000, 500)
  expect([bytesOf(world, 't'), bytesOf(world, '%DLQ%g')]).toEqual([sent.bytes, sent.bytes])
  const until = [{ queueId: 0, offset: 1 }]
  await world.sim.finish(world.sim.broker.deadLetters.redrive({ group: 'g', to: 't', until }))
  expect([bytesOf(world, '%DLQ%g'), bytesOf(world, '%RETRY%g+t')]).toEqual([0, sent.bytes])
})

test('rates count sends without duplicates, acknowledgements, and the advance of classic offsets', async () => {
  const world = await RetentionWorld.start()
  const inLastMinute = (rate: Pick<RecentRate, 'at'> | undefined): number => {
    const { now } = world.machine
    return Math.round(((rate?.at(now).messagesPerSecond ?? 0) * (50_000 + (now % 10_000))) / 1000)
  }
  const sends = numbered('m', 5).map((body) => message('t', body))
  await world.send(sends)
  await world.send(sends)
  expect(inLastMinute(world.machine.topic('t')?.sent)).toBe(5)
  await world.consume()
  expect(inLastMinute(world.machine.group('g')?.consumed)).toBe(5)
  await world.sim.finish(world.sim.admin.createGroup(groupRequest('classic', 'earliest', 0, 3)))
  const groupId = world.machine.group('classic')?.id ?? 0
  await world.propose({ type: 'setProtocol', groupId, isClassic: true })
  for (const offset of [1, 4]) {
    const commit = { requestKey: requestKey(), group: 'classic', topic: 't', queueId: 0, offset }
    await world.sim.finish(world.sim.broker.classic.commitOffset(commit))
  }
  expect(inLastMinute(world.machine.group('classic')?.consumed)).toBe(3)
})

test('a rate covers the last minute, and forgets the future when log time is set back', () => {
  const rate = new RecentRate()
  for (let ms = 0; ms < 125_000; ms += 100) rate.add(ms, 1, 50)
  expect(rate.at(125_000)).toEqual({ messagesPerSecond: 10, bytesPerSecond: 500 })
  expect(rate.at(180_000).messagesPerSecond).toBe(0)
  rate.add(10_000, 50, 0)
  expect([rate.at(10_000).messagesPerSecond, rate.at(125_000).messagesPerSecond]).toEqual([1, 0])
})
