/** The log index is paged: its memory is bounded, and a page that left memory comes back from whatever is intact. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { logIndex, logPosition, term } from '../../../src/base/brand.ts'
import { INDEX_CACHE_BYTES_MAX, INDEX_PAGE_RECORDS, INDEX_TAIL_BYTES_MAX } from '../../../src/base/limits.ts'
import { EntryBodies } from '../../../src/dledger/log/entry-bodies.ts'
import { RECORD_HEADER_BYTES } from '../../../src/dledger/log/files/record-codec.ts'
import { segmentIndexPath, segmentPath } from '../../../src/dledger/log/files/segment.ts'
import { RecordIndex } from '../../../src/dledger/log/log-index.ts'
import type { LogStore } from '../../../src/dledger/log/log-store.ts'
import { allBytes, append, bodyOf, contentOf, openLog, SEGMENT } from '../../support/simulated/log-harness.ts'
import { openRepairing, serveOf, sourceOf } from '../../support/simulated/log-peers.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

/** One page in the cache, and no settled page in the tail but the last. */
const TIGHT = { indexLimits: { pageRecords: 4, tailBytesMax: 0, cacheBytesMax: 0 } }
const RECORD_BYTES = 100
const BODIES = Array.from({ length: 110 }, (_, n) => bodyOf(`r${n}`, RECORD_BYTES - RECORD_HEADER_BYTES))

async function apply(log: LogStore): Promise<void> {
  log.indexer.onApplied(log.lastIndex)
  await log.indexer.drained()
}

/** Two full segments of 40 records with their index files, and 30 records in the third. */
async function filled(disk: SimDisk, options = {}): Promise<LogStore> {
  const log = await openLog(disk, { create: true, ...options })
  await append(log, 1, BODIES)
  await apply(log)
  return log
}

describe('the memory of the index', () => {
  test('is bounded within one segment of millions of records', () => {
    const index = new RecordIndex(256 * 1024 * 1024)
    const count = 2_000_000
    for (let n = 0; n < count; n++) {
      index.append(term(1), n * RECORD_HEADER_BYTES, RECORD_HEADER_BYTES, n)
      if (n % 1_000 === 0) index.settle(n)
    }
    const summaries = (count / INDEX_PAGE_RECORDS) * 32
    expect(index.heldBytes).toBeLessThan(INDEX_TAIL_BYTES_MAX + INDEX_CACHE_BYTES_MAX + summaries)
  })

  test('grows by less than a byte per record while a log is written, reopened and read', async () => {
    const options = { segmentBytes: 16 * SEGMENT, indexLimits: { ...TIGHT.indexLimits, pageRecords: 128 } }
    async function held(count: number): Promise<number[]> {
      const disk = new SimDisk()
      const log = await openLog(disk, { create: true, ...options })
      await append(
        log,
        1,
        Array.from({ length: count }, () => new Uint8Array(0)),
      )
      await apply(log)
      await log.close()
      const again = await openLog(disk, { ...options, committedIndex: log.lastIndex })
      const opened = again.indexBytes
      await allBytes(again)
      return [log.indexBytes, opened, again.indexBytes]
    }
    const [short, long] = [await held(2_048), await held(8_192)]
    for (const [at, bytes] of long.entries()) expect(bytes - (short[at] ?? 0)).toBeLessThan(8_192 - 2_048)
  })

  test('keeps the pages of entries that may still be cut', async () => {
    const log = await openLog(new SimDisk(), { create: true, ...TIGHT })
    await append(log, 1, BODIES)
    log.indexer.onApplied(logIndex(8))
    await log.write([{ cut: log.adopt([], logIndex(9)), records: [] }])
    await append(log, 2, [bodyOf('next')])
    expect((await contentOf(log)).slice(6)).toEqual(['1:36:r6', '1:36:r7', '2:4:next'])
  })
})

test('a log with few pages in memory answers like one with all of them', async () => {
  const sizes = fc.array(fc.nat(400), { minLength: 1, maxLength: 80, size: 'max' })
  await fc.assert(
    fc.property(sizes, fc.boolean(), async (list, reopens) => {
      const [disk, wholeDisk] = [new SimDisk(), new SimDisk()]
      const whole = await openLog(wholeDisk, { create: true })
      let log = await openLog(disk, { create: true, ...TIGHT })
      const bodies = list.map((size, n) => bodyOf(`${n}`, size))
      const records = await append(whole, 1, bodies)
      await append(log, 1, bodies)
      await Promise.all([apply(log), apply(whole)])
      if (reopens) log = await log.close().then(() => openLog(disk, TIGHT))
      for (const path of wholeDisk.paths().filter((one) => one.endsWith('.index'))) {
        expect(disk.bytesOf(path)).toEqual(wholeDisk.bytesOf(path))
      }
      expect(await allBytes(log)).toEqual(await allBytes(whole))
      const source = new EntryBodies(log)
      for (const { index, position, size, bytes } of records.toReversed()) {
        expect(log.sizeAtMost(index)).toBeGreaterThanOrEqual(size)
        expect(log.start.endOf(index)).toBeLessThanOrEqual(position + size)
        expect(log.start.endOf(index)).toBeGreaterThanOrEqual(position - (position % SEGMENT))
        const entry = source.cachedBody(index) ?? (await source.readBody(index, index))
        expect(entry.position).toBe(position + RECORD_HEADER_BYTES)
        expect(Buffer.compare(await log.bytes.read(position, size), bytes)).toBe(0)
        expect(await log.start.firstFrom(position)).toBe(index)
        expect(await log.start.firstFrom(logPosition(position + 1))).toBe(index + 1)
      }
    }),
    { numRuns: 25 },
  )
})

describe('an index file', () => {
  const path = segmentIndexPath(SEGMENT)

  test.each([
    ['damaged', (disk: SimDisk) => disk.edit(path, (bytes) => bytes.fill(1, 240, 244))],
    ['cut short', (disk: SimDisk) => disk.edit(path, (bytes) => bytes.slice(0, 100))],
    ['deleted', (disk: SimDisk) => disk.remove(path)],
  ])('that is %s is written again, in a running log and after a start', async (_, harm) => {
    const disk = new SimDisk()
    const content = await contentOf(await filled(new SimDisk()))
    let log = await filled(disk, TIGHT)
    const intact = disk.bytesOf(path).slice()
    for (const restarts of [false, true]) {
      await Promise.resolve(harm(disk))
      if (restarts) log = await log.close().then(() => openLog(disk, TIGHT))
      expect(await contentOf(log)).toEqual(content)
      await apply(log)
      expect(disk.bytesOf(path)).toEqual(intact)
    }
  })
})

describe('damaged headers in a page that no index file holds', () => {
  const path = segmentPath(2 * SEGMENT)
  /** Records 86 and 87, in the page of 85 to 88. */
  const damage = (bytes: Uint8Array): Uint8Array => bytes.fill(0, 5 * RECORD_BYTES, 7 * RECORD_BYTES)

  async function damaged(
    ...peers: LogStore[]
  ): Promise<{ disk: SimDisk; log: LogStore; intact: Uint8Array }> {
    const disk = new SimDisk()
    await (await filled(disk)).close()
    const source = sourceOf(...peers.map((peer) => serveOf(peer)))
    const log = await openRepairing(disk, source, { ...TIGHT, committedIndex: logIndex(BODIES.length) })
    const intact = disk.bytesOf(path).slice()
    disk.edit(path, damage)
    return { disk, log, intact }
  }

  test('are repaired from the peer that has the same history', async () => {
    const [peer, stranger] = [await filled(new SimDisk()), await openLog(new SimDisk(), { create: true })]
    await append(stranger, 1, BODIES.toReversed())
    const { disk, log, intact } = await damaged(stranger, peer)
    expect(await contentOf(log)).toEqual(await contentOf(peer))
    expect(disk.bytesOf(path)).toEqual(intact)
    expect(log.integrity.damage).toEqual({ found: 2, repaired: 2, open: 0 })
  })

  test('are reported without a peer, and the scrub and other members get the other pages', async () => {
    const { log } = await damaged()
    await expect(log.readBody(logIndex(86))).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
    expect(log.integrity.damage).toEqual({ found: 1, repaired: 0, open: 1 })
    expect(await log.integrity.check(logIndex(85), SEGMENT)).toMatchObject({ next: 89, intact: false })
    expect((await log.integrity.serve(logIndex(81), SEGMENT)).records.byteLength).toBe(4 * RECORD_BYTES)
  })
})

test('a read whose page is being loaded is cancelled when retention deletes its segment', async () => {
  const disk = new SimDisk()
  const log = await filled(disk, TIGHT)
  const reads = [1, 9, 17].map((first) => log.readRecords(logIndex(first), logIndex(39), SEGMENT))
  const settled = Promise.allSettled(reads)
  await log.start.dropBelow(logPosition(SEGMENT))
  for (const one of await settled) expect(one).toMatchObject({ reason: { code: 'CANCELLED' } })
})
