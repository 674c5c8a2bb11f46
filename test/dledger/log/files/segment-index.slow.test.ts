import { beforeEach, describe, expect, test } from 'vitest'
import { logIndex, logPosition, term } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { LOG_FOLDER } from '../../../../src/dledger/log/files/segment.ts'
import type { LogStore } from '../../../../src/dledger/log/log-store.ts'
import {
  append,
  bodyOf,
  contentOf,
  openLog,
  SEGMENT,
  textOf,
} from '../../../support/simulated/log-harness.ts'
import { openRepairing, type Serve, sourceOf } from '../../../support/simulated/log-peers.ts'
import { ManualClock, settle } from '../../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../../support/simulated/sim-disk.ts'

let disk: SimDisk
let content: string[]

async function filled(on: SimDisk, name: string): Promise<LogStore> {
  const log = await openLog(on, { create: true })
  for (let i = 0; i < 18; i++) {
    await append(log, 1 + Math.floor(i / 5), [bodyOf(`${name}${i}`, 700 + 10 * i)])
  }
  return log
}

function indexPaths(of: SimDisk = disk): string[] {
  return of.paths().filter((path) => path.endsWith('.index'))
}

/** The segments that opening the log reads, by their number. */
async function segmentsRead(): Promise<{ read: number[]; log: LogStore }> {
  const read = new Set<number>()
  disk.hook = ({ kind, path }) => {
    const digits = /(\d{20})\.segment$/.exec(path)?.[1]
    if (kind === 'read' && digits !== undefined) read.add(Number(digits) / SEGMENT)
  }
  const log = await openLog(disk)
  disk.hook = undefined
  return { read: [...read].sort((a, b) => a - b), log }
}

beforeEach(async () => {
  disk = new SimDisk()
  const log = await filled(disk, 'r')
  content = await contentOf(log)
  log.indexer.onApplied(log.lastIndex)
  await log.indexer.drained()
  await log.close()
})

test('a start reads the last segment and takes the others from their index files', async () => {
  expect(indexPaths()).toHaveLength(4)
  const { read, log } = await segmentsRead()
  expect(read).toEqual([4])
  expect(await contentOf(log)).toEqual(content)
  await append(log, 9, [bodyOf('next')])
  await log.close()
  expect((await contentOf(await openLog(disk))).at(-1)).toBe('9:4:next')
})

describe('a record that is damaged and cannot be repaired', () => {
  /** Reads everything, for as long as the peer answers `records` and what it knows to be committed. */
  async function readDamaged(answer: Serve, alsoDamaged = false): Promise<string> {
    const [, index = ''] = indexPaths()
    disk.edit(index.replace('.index', '.segment'), (bytes) => {
      bytes.fill(0, 100, 200)
      return alsoDamaged ? bytes.fill(0, 1000, 1100) : bytes
    })
    const clock = new ManualClock()
    const log = await openRepairing(disk, sourceOf(answer), { clock })
    log.integrity.knowCommitted(() => log.lastIndex)
    const first = log.start.firstOfSegment(logPosition(SEGMENT))
    const reads = [first, (first + 1) as typeof first].map((at) => log.readBody(at))
    const codes = Promise.allSettled(reads)
    for (let i = 0; i < 60; i++) {
      await settle()
      clock.advance(200)
    }
    const bad = (await codes).filter(({ status }) => status === 'rejected')
    expect(bad).toHaveLength(alsoDamaged ? 2 : 1)
    for (const one of bad) expect(one).toMatchObject({ reason: { code: 'DATA_DAMAGED' } })
    await log.close()
    return index
  }

  const gone: Serve = async () => ({
    commitIndex: logIndex(18),
    lastTerm: term(4),
    records: new Uint8Array(0),
  })

  test('is left to the next start when the others have removed it: a state can take its place', async () => {
    const index = await readDamaged(gone)
    expect(indexPaths()).not.toContain(index)
    await expect(openLog(disk)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
  })

  test('keeps no start from serving the rest when nobody says that', async () => {
    const away: Serve = () => Promise.reject(new BrokerError('NO_LEADER', 'not connected'))
    const index = await readDamaged(away)
    expect(indexPaths()).toContain(index)
    const log = await openLog(disk)
    expect(log.lastIndex).toBe(18)
    expect(textOf(4, await log.readBody(log.lastIndex))).toBe(content.at(-1))
  })

  test('does not stop the log when another one of its segment is read at the same time', async () => {
    const index = await readDamaged(gone, true)
    expect(indexPaths()).not.toContain(index)
  })
})

test('a start lists the folder of the log equally often, however many segments there are', async () => {
  async function listings(on: SimDisk): Promise<number> {
    let count = 0
    on.hook = ({ kind, path }) => {
      if (kind === 'list' && path === LOG_FOLDER) count++
    }
    const log = await openLog(on)
    log.indexer.onApplied(log.lastIndex)
    await log.indexer.drained()
    await log.close()
    return count
  }
  const short = new SimDisk()
  const log = await openLog(short, { create: true })
  for (let i = 0; i < 6; i++) await append(log, 1, [bodyOf(`s${i}`, 900)])
  await log.close()
  expect(await listings(disk)).toBe(await listings(short))
})

test('a segment has no index file before everything in it is applied', async () => {
  const fresh = new SimDisk()
  const log = await filled(fresh, 'r')
  const second = log.start.firstOfSegment(logPosition(SEGMENT))
  log.indexer.onApplied((second - 1) as typeof second)
  await log.indexer.drained()
  expect(indexPaths(fresh)).toEqual([])
  log.indexer.onApplied(second)
  await log.indexer.drained()
  expect(indexPaths(fresh)).toHaveLength(1)
})

describe('an index file that is', () => {
  async function expectRead(segments: readonly number[]): Promise<void> {
    const { read, log } = await segmentsRead()
    expect(read).toEqual([...segments, 4])
    expect(await contentOf(log)).toEqual(content)
    await log.close()
  }

  test('damaged anywhere or cut short is not believed', async () => {
    const path = indexPaths()[1] ?? ''
    const whole = disk.bytesOf(path)
    for (let at = 0; at < whole.byteLength; at++) {
      const flipped = whole.slice()
      flipped[at] = (flipped[at] ?? 0) ^ 0x10
      disk.edit(path, () => flipped)
      await expectRead([1])
      disk.edit(path, () => whole.slice(0, at))
      await expectRead([1])
    }
    disk.edit(path, () => whole)
    await expectRead([])
  })

  test('missing costs a reading of its segment', async () => {
    await disk.remove(indexPaths()[2] ?? '')
    await expectRead([2])
  })

  test('of another log is not believed', async () => {
    const other = new SimDisk()
    const log = await filled(other, 'x')
    log.indexer.onApplied(log.lastIndex)
    await log.indexer.drained()
    const path = indexPaths()[1] ?? ''
    const foreign = other.bytesOf(path)
    disk.edit(path, () => foreign)
    await expectRead([1])
  })

  test('of a segment that has another size is not believed', async () => {
    const path = indexPaths()[1]?.replace('.index', '.segment') ?? ''
    disk.edit(path, (bytes) => bytes.slice(0, -10))
    await expect(openLog(disk)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
  })
})

test('index files go with their segments, and what a crash left of them goes at the next start', async () => {
  const log = await openLog(disk)
  const [first = ''] = indexPaths()
  const bytes = disk.bytesOf(first)
  await log.start.dropBelow(logPosition(2 * SEGMENT))
  expect(indexPaths()).toHaveLength(2)
  await log.close()
  const left = await disk.open(first, { create: true })
  await left.write([bytes], 0)
  const { read, log: again } = await segmentsRead()
  expect(read).toEqual([4])
  expect(indexPaths()).toHaveLength(2)
  expect(again.start.span.start).toBe(2 * SEGMENT)
})
