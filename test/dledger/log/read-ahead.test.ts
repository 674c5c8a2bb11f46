import { expect, test } from 'vitest'
import { logIndex } from '../../../src/base/brand.ts'
import { append, bodyOf, openLog, prepare } from '../../support/simulated/log-harness.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

const KIB = 1024
const RECORDS = 600
const SEGMENT = 'log/00000000000000000000.segment'
const positionOf = (n: number): number => n * KIB + 64
const textOf = (n: number): string => String(n).padStart(3, '0')
const series = (count: number, step = 1, first = 0): number[] =>
  Array.from({ length: count }, (_, n) => first + n * step)

/** A log of records of 1 KiB, numbered from 0, none of them in memory. */
async function backlog(readCacheBytesMax = 8 * KIB * KIB) {
  const disk = new SimDisk()
  const sizes = { segmentBytes: 256 * KIB, writeBytesMax: 128 * KIB, readCacheBytesMax }
  const written = await openLog(disk, { create: true, ...sizes })
  await append(
    written,
    1,
    series(RECORDS).map((n) => bodyOf(textOf(n), 960)),
  )
  await written.close()
  const log = await openLog(disk, sizes)
  // Loads the index pages, so that only the reads of records are counted.
  for (const n of [0, 256, 512]) await log.bytes.isInRecord(positionOf(n), 3)
  const counts = { reads: 0 }
  disk.hook = ({ kind }) => {
    if (kind === 'read') counts.reads++
  }
  const read = async (n: number, upcoming: number[] = []): Promise<string> =>
    Buffer.from(await log.bytes.read(positionOf(n), 3, upcoming.map(positionOf))).toString()
  const drain = async (queue: number[]): Promise<void> => {
    for (const [at, n] of queue.entries()) expect(await read(n, queue.slice(at + 1))).toBe(textOf(n))
  }
  const cached = async (): Promise<number[]> => {
    await settle()
    return series(RECORDS).filter((n) => log.bytes.cached(positionOf(n), 3) !== undefined)
  }
  return { disk, log, counts, read, drain, cached }
}

test('interleaved queues share one read ahead', async () => {
  const { counts, drain } = await backlog()
  await drain(series(100, 2))
  expect(counts.reads).toBe(2)
  await drain(series(98, 2, 3))
  expect(counts.reads).toBe(2)
})

test('a sparse queue reads only its own records, each once', async () => {
  const { counts, read, drain, cached } = await backlog()
  const queue = series(12, 50)
  await read(0, queue)
  expect(await cached()).toEqual(queue)
  await drain(queue)
  expect(counts.reads).toBe(12)
})

test('concurrent consumers of a backlog stay within the cache', async () => {
  const { drain, cached } = await backlog(128 * KIB)
  await Promise.all(series(12).map((n) => drain(series(200, 2, 15 * n))))
  expect((await cached()).length).toBeLessThanOrEqual(128)
})

test('the window shrinks while records are evicted unread, and recovers', async () => {
  const { read, drain, cached } = await backlog(128 * KIB)
  for (const n of series(59, 10)) await read(n, series(9, 1, n + 1))
  expect((await cached()).filter((n) => n > 580).length).toBeLessThan(4)
  await drain(series(RECORDS))
  await read(0, series(20))
  expect((await cached()).filter((n) => n < 20)).toEqual(series(9))
})

test.each([
  ['damaged', (bytes: Uint8Array) => bytes.fill(0, 20 * KIB + 500, 20 * KIB + 501)],
  ['cut off', (bytes: Uint8Array) => bytes.subarray(0, 20 * KIB + 500)],
])('a record that is %s on disk fails only its own read, and is read ahead once', async (_, damage) => {
  const { disk, counts, read } = await backlog()
  disk.edit(SEGMENT, damage)
  for (const n of series(20)) expect(await read(n, series(30))).toBe(textOf(n))
  expect(counts.reads).toBeLessThanOrEqual(22)
  await expect(read(20)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
})

test('records that are truncated while they are read ahead are not cached for their successors', async () => {
  const { disk, log, read } = await backlog()
  const held: (() => void)[] = []
  disk.hook = () => new Promise<void>((resolve) => held.push(resolve))
  const wanted = read(0, series(10))
  await settle()
  expect(held).toHaveLength(2)
  disk.hook = undefined
  const cut = log.adopt([], logIndex(6))
  for (const resume of held) resume()
  expect(await wanted).toBe('000')
  await settle()
  await log.write([{ cut, records: prepare(log, 2, [bodyOf('new', 960)]) }])
  for (let n = 0; n < 3; n++) await append(log, 2, [bodyOf('more', 960)])
  expect(await read(5)).toBe('new')
})

test('positions outside the log are ignored', async () => {
  const { read, cached } = await backlog()
  expect(await read(3, [-5, 4, RECORDS + 1])).toBe('003')
  expect(await cached()).toEqual([3, 4])
})
