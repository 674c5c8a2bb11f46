import { link, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { logPosition } from '../../../../src/base/brand.ts'
import { RETENTION_CHECK_MS } from '../../../../src/base/limits.ts'
import { DirectoryUsage } from '../../../../src/broker/retention/space/directory-usage.ts'
import { segmentPath } from '../../../../src/dledger/log/files/segment.ts'
import { NodeDisk } from '../../../../src/store/node-disk.ts'
import { ManualClock, QuietLogger, settle } from '../../../support/simulated/manual-clock.ts'

test('each file counts once toward its part, and set-aside data does not count', async () => {
  const root = await mkdtemp(join(tmpdir(), 'directory-usage-'))
  onTestFinished(() => rm(root, { recursive: true }))
  const sizes = {
    [segmentPath(0)]: 900,
    'log/checkpoint': 10,
    'log/checkpoint.new': 5,
    'tables/1.ldb': 20,
    'index/1.ldb': 40,
    ballast: 7,
    'before-restore-0123abcd/meta': 1_000,
  }
  for (const [path, bytes] of Object.entries(sizes)) {
    await mkdir(dirname(join(root, path)), { recursive: true })
    await writeFile(join(root, path), Buffer.alloc(bytes))
  }
  await link(join(root, 'tables/1.ldb'), join(root, 'tables/2.ldb'))
  const usage = new DirectoryUsage({
    disk: new NodeDisk(root),
    retained: {
      span: { start: logPosition(0), end: logPosition(900), segmentBytes: 1_000 },
      bytesBetween: () => 900,
    },
    isIndexRebuilding: () => false,
    clock: new ManualClock(),
    logger: new QuietLogger(),
  })
  await usage.measure()
  expect(usage.parts).toEqual({
    logBytes: 900,
    tableBytes: 20,
    indexBytes: 40,
    checkpointBytes: 15,
    otherBytes: 7,
  })
})

test('an index that is being rebuilt counts with its former share of the log', async () => {
  const span = { start: logPosition(0), end: logPosition(1_000), segmentBytes: 1_000 }
  const index = { name: '1.ldb', identity: '1', bytes: 200 }
  let isRebuilding = false
  const usage = new DirectoryUsage({
    disk: { fileSizes: async (folder) => (folder === 'index' ? [index] : []) },
    retained: { span, bytesBetween: (start, end) => end - start },
    isIndexRebuilding: () => isRebuilding,
    clock: new ManualClock(),
    logger: new QuietLogger(),
  })
  await usage.measure()
  isRebuilding = true
  index.bytes = 30
  span.end = logPosition(2_000)
  await usage.measure()
  expect([usage.parts.indexBytes, usage.size.otherBytes]).toEqual([30, 400])
  isRebuilding = false
  await usage.measure()
  expect(usage.size.otherBytes).toBe(30)
})

test.each([
  ['one stalled measurement does not delay the next', [30_000], 3, 4],
  ['a directory that is always slow to measure is measured less often', [1_000, 1_000, 1_000], 3, 2],
  ['repeated stalls delay the next measurement by at most five minutes', [30_000, 30_000], 31, 3],
])('%s', async (_, durationsMs, rounds, expected) => {
  const clock = new ManualClock()
  let measurements = 0
  const usage = new DirectoryUsage({
    disk: {
      async fileSizes(folder) {
        if (folder === '.') clock.advance(durationsMs[measurements++] ?? 0)
        return []
      },
    },
    retained: {
      span: { start: logPosition(0), end: logPosition(0), segmentBytes: 1_000 },
      bytesBetween: () => 0,
    },
    isIndexRebuilding: () => false,
    clock,
    logger: new QuietLogger(),
  })
  usage.start()
  await settle()
  for (let round = 0; round < rounds; round++) {
    clock.advance(RETENTION_CHECK_MS)
    await settle()
  }
  usage.stop()
  expect(measurements).toBe(expected)
})

test('a log that shrinks keeps the share of its peak for ten minutes', async () => {
  const clock = new ManualClock()
  const span = { start: logPosition(0), end: logPosition(900), segmentBytes: 100 }
  const index = { name: '1.ldb', identity: '1', bytes: 100 }
  const usage = new DirectoryUsage({
    disk: { fileSizes: async (folder) => (folder === 'index' ? [index] : []) },
    retained: { span, bytesBetween: (start, end) => end - start },
    isIndexRebuilding: () => false,
    clock,
    logger: new QuietLogger(),
  })
  const shareAfter = async (ms: number): Promise<number> => {
    clock.advance(ms)
    await usage.measure()
    return usage.logShare
  }
  expect(await shareAfter(3_600_000)).toBe(0.9)
  span.start = logPosition(600)
  expect([await shareAfter(599_999), await shareAfter(1)]).toEqual([0.9, 0.75])
})
