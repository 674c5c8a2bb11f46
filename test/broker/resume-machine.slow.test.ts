import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { logPosition, type QueueOffset } from '../../src/base/brand.ts'
import { DEFERRED_DELETES_MAX, QUEUE_PAGE_POINTERS } from '../../src/base/limits.ts'
import type { Kv, KvWrite } from '../../src/base/ports.ts'
import { Prng } from '../../src/base/prng.ts'
import { loadVerifiedMachine } from '../../src/broker/load-machine.ts'
import { SUMMARIES_END, SUMMARIES_START } from '../../src/broker/machine/queue/page-summaries.ts'
import { rowCrc } from '../../src/broker/machine/rows/digest.ts'
import { pageRowKey, TABLE_PAGE } from '../../src/broker/machine/rows/tables.ts'
import { resumeMachine, withPageSummaries } from '../../src/broker/resume-machine.ts'
import type { Row } from '../../src/dledger/snapshot/row-pages.ts'
import { TableStore } from '../../src/dledger/tables/table-store.ts'
import { allRows, recover } from '../support/simulated/derived-data.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'
import { SimDisk } from '../support/simulated/sim-disk.ts'
import { SimKv } from '../support/simulated/sim-kv.ts'
import { MERGE_MOVED_LEVEL } from '../../src/broker/machine/levels.ts'
import { fillQueue } from './machine/support/aged.ts'
import { storedMessage } from './machine/support/messages.ts'
import { Scene } from './machine/support/scene.ts'

const ANYWHERE = logPosition(2 ** 50)

/** A machine with the queues 1 and 2, and its tables. */
class Member {
  readonly scene = new Scene({ queues: 2 })
  readonly kv = new SimKv()
  /** Writes as a version does that knows no summaries. */
  isOlder = false

  async append(queue: number, pages: number, sinceSeconds = 0): Promise<void> {
    fillQueue(this.scene.machine, queue, pages, sinceSeconds)
    this.scene.later(1)
    await this.flush()
  }

  async dropBelow(queue: number, endPage: number): Promise<void> {
    const minOffset = (endPage * QUEUE_PAGE_POINTERS) as QueueOffset
    this.scene.apply([
      { type: 'trim', queues: [{ queue, minOffset }] },
      { type: 'dropPages', queue, endPage },
    ])
    await this.flush()
  }

  async deleteTopic(): Promise<void> {
    this.scene.one({ type: 'deleteTopic', name: 'orders' })
    await this.flush()
  }

  flush(): Promise<void> {
    const { machine } = this.scene
    return (this.isOlder ? this.kv : withPageSummaries(this.kv, machine)).batch(machine.drain())
  }
}

async function filled(pages = 200): Promise<Member> {
  const member = new Member()
  await member.append(1, pages)
  return member
}

async function summariesIn(kv: Kv): Promise<Row[]> {
  const found: Row[] = []
  for await (const rows of kv.scan(SUMMARIES_START, SUMMARIES_END)) found.push(...rows)
  return found
}

/** Resumes the machine, compares it with that of a full scan, and returns how many pages were read. */
async function pagesRead(kv: Kv): Promise<number> {
  let count = 0
  const { machine: whole } = await loadVerifiedMachine(kv)
  const { machine } = await resumeMachine({
    ...withPageSummaries(kv, whole),
    batch: (writes) => kv.batch(writes),
    async *scan(start, end) {
      for await (const rows of kv.scan(start, end)) {
        count += rows.filter(([key]) => key[1] === TABLE_PAGE).length
        yield rows
      }
    },
  })
  expect(machine.digests()).toEqual(whole.digests())
  expect(machine.faults()).toEqual([])
  expect(machine.storedBytes(1)).toBe(whole.storedBytes(1))
  expect(machine.movedBytes).toBe(whole.movedBytes)
  expect([...machine.latePages(1, ANYWHERE)]).toEqual([...whole.latePages(1, ANYWHERE)])
  const differing = (await allRows(kv)).filter(
    ([key, value]) =>
      key[1] === TABLE_PAGE && machine.audit.check(key, value) !== whole.audit.check(key, value),
  )
  expect(differing).toEqual([])
  return count
}

test.each([
  [64, 64],
  [65, 1],
  [128, 64],
  [200, 8],
  [648, 8],
])('a start with a queue of %i pages reads %i of them', async (pages, read) => {
  expect(await pagesRead((await filled(pages)).kv)).toBe(read)
})

test('summaries are not among the rows of checkpoints, states and backups', async () => {
  const older = Object.assign(new Member(), { isOlder: true })
  await older.append(1, 200)
  const { kv } = await filled()
  expect(await summariesIn(kv)).toHaveLength(3)
  expect(await allRows(kv)).toEqual(await allRows(older.kv))
})

test('a summary is deleted with its first page, and a resumed machine drops pages that it never read', async () => {
  const member = await filled()
  member.scene.machine = (await resumeMachine(member.kv)).machine
  await member.dropBelow(1, 70)
  expect(await summariesIn(member.kv)).toHaveLength(1)
  expect(await pagesRead(member.kv)).toBe(128 - 70 + 8)
})

test('the deletion of a large topic is resumed after a start, and leaves no summary', async () => {
  const member = await filled(DEFERRED_DELETES_MAX + 200)
  await member.deleteTopic()
  expect(await pagesRead(member.kv)).toBe(8)
  member.scene.machine = (await resumeMachine(member.kv)).machine
  await member.flush()
  expect(await summariesIn(member.kv)).toEqual([])
  expect(await pagesRead(member.kv)).toBe(0)
})

test.each<[string, (member: Member) => Promise<void>, number]>([
  ['appended pages', (member) => member.append(1, 128), 8],
  ['filled another queue', (member) => member.append(2, 130), 10],
  ['dropped pages', (member) => member.dropBelow(1, 70), 66],
  ['deleted the topic', (member) => member.deleteTopic(), 0],
])('a start notices that an older version %s, and corrects the summaries', async (_, change, read) => {
  const member = await filled()
  member.isOlder = true
  await change(member)
  await pagesRead(member.kv)
  expect(await pagesRead(member.kv)).toBe(read)
})

test('a start reads the pages of a summary that is missing or has any changed byte, and replaces it', async () => {
  const { kv } = await filled(129)
  const intact = await summariesIn(kv)
  const [key, value] = intact[0] as Row
  const flipped = [0, 1, 200, 512, 513, 516].map((at) => value.map((byte, n) => (n === at ? byte ^ 1 : byte)))
  for (const damaged of [null, value.subarray(1), ...flipped]) {
    await kv.batch([{ key, value: damaged }])
    expect(await pagesRead(kv)).toBe(65)
    expect(await summariesIn(kv)).toEqual(intact)
  }
})

test.each([0, 1, 3])(
  'a summary of other pages with a valid checksum causes a full scan (block %i)',
  async (block) => {
    const { kv } = await filled()
    const intact = await summariesIn(kv)
    const [key, value] = (intact[2] as Row).map((bytes) => Buffer.from(bytes)) as [Buffer, Buffer]
    key[14] = 64 * block
    value.writeUInt32BE(rowCrc(key, value.subarray(0, -4)), value.length - 4)
    await kv.batch([{ key: new Uint8Array(key), value: new Uint8Array(value) }])
    expect(await pagesRead(kv)).toBeGreaterThanOrEqual(200)
    expect(await summariesIn(kv)).toEqual(intact)
  },
)

test('after a crash at any write, the summaries fit the rows', async () => {
  const member = new Member()
  const batches: (readonly KvWrite[])[] = []
  const batch = member.kv.batch.bind(member.kv)
  member.kv.batch = (writes) => {
    batches.push(writes)
    return batch(writes)
  }
  const prng = new Prng(1)
  for (let step = 0; step < 6; step++) await member.append(1 + (step % 2), 40 + prng.below(40))
  await member.dropBelow(1, 10)
  await member.dropBelow(1, 64)
  await member.deleteTopic()
  const survived = new SimKv()
  for (const writes of batches) {
    await survived.batch(writes)
    survived.hook = (call) => expect(call).not.toBe('batch')
    await pagesRead(survived)
    survived.hook = undefined
  }
})

test('a crash that loses the summaries of a first start costs only another full scan', async () => {
  const member = Object.assign(new Member(), { isOlder: true })
  await member.append(1, 200)
  member.kv.settle()
  expect(await pagesRead(member.kv)).toBe(200)
  expect(await pagesRead(member.kv.durable())).toBe(200)
  expect(await pagesRead(member.kv)).toBe(8)
})

test('damage of a row that is read at the start is found there', async () => {
  const { kv } = await filled()
  await kv.batch([{ key: pageRowKey(1, 195), value: null }])
  await expect(resumeMachine(kv)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
})

test.each(['changed', 'missing'])('a summarized page that is %s is never used', async (damage) => {
  const { kv } = await filled()
  const key = pageRowKey(1, 100)
  const changed = (await kv.get(key))?.map((byte, at) => (at === 30 ? byte ^ 1 : byte)) ?? null
  await kv.batch([{ key, value: damage === 'missing' ? null : changed }])
  const { machine } = await resumeMachine(kv)
  const failures: unknown[] = []
  const failed = (error: unknown): void => void failures.push(error)
  const tables = new TableStore(kv, new ManualClock(), () => machine.drain(), failed, machine)
  expect(await tables.get(pageRowKey(1, 99))).not.toBeNull()
  await expect(tables.get(key)).rejects.toMatchObject({ code: 'CLOSED' })
  expect(failures).toMatchObject([{ code: 'DATA_DAMAGED' }])
  const stopped = { disk: new SimDisk(), kv }
  expect(await recover(stopped, { resume: resumeMachine, knownDamage: 'a page' })).toMatchObject({
    isRebuilt: true,
  })
})

/** 65 pages, of which the second and third have late pointers. */
async function withLatePages(isOlder: boolean): Promise<Member> {
  const member = Object.assign(new Member(), { isOlder })
  await member.append(1, 1)
  await member.append(1, 2, 7)
  await member.append(1, 62)
  return member
}

function summaryFixture(version: number): KvWrite & { readonly value: Uint8Array } {
  const bytes = new Uint8Array(
    readFileSync(new URL(`../formats/page-summary-${version}.bin`, import.meta.url)),
  )
  return { key: bytes.slice(0, 15), value: bytes.slice(15) }
}

test('a start knows the late pointers of pages that it does not read', async () => {
  const member = await withLatePages(false)
  const late = [
    { page: 1, position: QUEUE_PAGE_POINTERS + 1 },
    { page: 2, position: 1 },
  ]
  expect([...member.scene.machine.latePages(1, ANYWHERE)]).toMatchObject(late)
  expect(await pagesRead(member.kv)).toBe(1)
  const { machine } = await resumeMachine(member.kv)
  expect([...machine.latePages(1, ANYWHERE)]).toMatchObject(late)
  expect([...machine.latePages(1, logPosition(QUEUE_PAGE_POINTERS + 1))]).toMatchObject(late.slice(1))
})

test.each([1, 2])('a summary of the older version %i is replaced at the first start', async (version) => {
  const older = Object.assign(new Member(), { isOlder: true })
  await older.append(1, 65)
  await older.kv.batch([summaryFixture(version)])
  expect(await pagesRead(older.kv)).toBe(65)
  expect(await pagesRead(older.kv)).toBe(1)
})

test('a summary of version 3 is written and read as it always was', async () => {
  const { key, value } = summaryFixture(3)
  const { kv } = await withLatePages(true)
  await kv.batch([{ key, value }])
  expect(await pagesRead(kv)).toBe(1)
  expect(await summariesIn((await withLatePages(false)).kv)).toEqual([[Buffer.from(key), value]])
})

test('a summary follows a page that takes a moved pointer, in version 4', async () => {
  const member = await withLatePages(false)
  const { scene, kv } = member
  const offset = (5 * QUEUE_PAGE_POINTERS + 7) as QueueOffset
  const row = (await kv.get(scene.machine.pageKey(1, offset))) ?? new Uint8Array()
  scene.skipTo(1 << 20)
  scene.apply([
    { type: 'activate', level: MERGE_MOVED_LEVEL },
    { type: 'moveUp', items: [{ queue: 1, offset, position: logPosition(1), stored: storedMessage(1) }] },
    { type: 'mergeMoved', pages: [{ queue: 1, page: 5, row }] },
  ])
  await member.flush()
  expect(await pagesRead(kv)).toBe(1)
  const { key, value } = summaryFixture(4)
  expect(await summariesIn(kv)).toEqual([[Buffer.from(key), value]])
})
