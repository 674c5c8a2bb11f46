/** Repair while a log is in use: a read answers from a repaired copy, and never with wrong bytes. */
import { expect, test } from 'vitest'
import { logIndex } from '../../../src/base/brand.ts'
import { utf8Text } from '../../../src/base/bytes.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { LogStore } from '../../../src/dledger/log/log-store.ts'
import { RECORD_HEADER_BYTES } from '../../../src/dledger/log/files/record-codec.ts'
import {
  append,
  bodyOf,
  contentOf,
  openLog,
  prepare,
  segmentsOf,
} from '../../support/simulated/log-harness.ts'
import {
  openRepairing,
  repairFrom,
  serveOf,
  type Serve,
  sourceOf,
} from '../../support/simulated/log-peers.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { SimDisk, SimDiskError } from '../../support/simulated/sim-disk.ts'

const FIRST = 'log/00000000000000000000.segment'

/** Two equal logs on disks of their own: one repairs itself from the other. Everything is committed. */
async function pair(): Promise<{ disk: SimDisk; log: LogStore; peer: LogStore; clock: ManualClock }> {
  const disk = new SimDisk()
  const made = await openLog(disk, { create: true })
  for (let i = 0; i < 12; i++) await append(made, 1, [bodyOf(`m${i}`, 800)])
  await made.close()
  const peer = await openLog(disk.copy())
  const clock = new ManualClock()
  const log = await openRepairing(disk, sourceOf(serveOf(peer)), { clock })
  log.integrity.knowCommitted(() => log.lastIndex)
  return { disk, log, peer, clock }
}

function flip(disk: SimDisk, offset: number): void {
  disk.edit(FIRST, (bytes) => {
    bytes[offset] = (bytes[offset] ?? 0) ^ 4
    return bytes
  })
}

test.each([5, 36, 50, 63, 64, 500, 864 + 30])(
  'a consumer’s read of a record with a flipped bit at %i is answered from a repaired copy',
  async (offset) => {
    const { disk, log } = await pair()
    const intact = segmentsOf(disk)
    flip(disk, offset)
    const index = logIndex(offset < 864 ? 1 : 2)
    const position = log.positionOf(index) + RECORD_HEADER_BYTES
    const bytes = await log.bytes.read(position as typeof log.end, 800)
    expect(utf8Text(bytes)).toBe(`m${index - 1}`.padEnd(800, '.'))
    expect(segmentsOf(disk)).toEqual(intact)
    expect(log.integrity.damage).toEqual({ found: 1, repaired: 1, open: 0 })
  },
)

test('an append for a peer that is behind is read from repaired records', async () => {
  const { disk, log, peer } = await pair()
  for (const at of [100, 1000, 1900]) flip(disk, at)
  const all = await log.readRecords(logIndex(1), logIndex(8), 1 << 20)
  expect(Buffer.from(all)).toEqual(Buffer.from(await peer.readRecords(logIndex(1), logIndex(8), 1 << 20)))
  expect(log.integrity.damage).toEqual({ found: 3, repaired: 3, open: 0 })
})

test('many readers of one damaged record have it repaired once', async () => {
  const { disk, log } = await pair()
  flip(disk, 100)
  await Promise.all(Array.from({ length: 20 }, () => log.readBody(logIndex(1))))
  expect(log.integrity.damage).toEqual({ found: 1, repaired: 1, open: 0 })
})

test('a sector that cannot be read is written anew', async () => {
  const { disk, log } = await pair()
  let broken = true
  disk.hook = ({ kind, path }) => {
    if (path !== FIRST) return
    if (kind === 'write') broken = false
    if (kind === 'read' && broken) throw new SimDiskError('EIO')
  }
  expect(utf8Text(await log.readBody(logIndex(1)))).toBe('m0'.padEnd(800, '.'))
})

test('a record that is whole but another one is not written: the next peer is asked', async () => {
  const { disk, log, peer } = await pair()
  const intact = segmentsOf(disk)
  await log.close()
  const other: Serve = async (_, bytesMax) => serveOf(peer)(logIndex(2), bytesMax)
  const again = await openRepairing(disk, sourceOf(other, serveOf(peer)))
  again.integrity.knowCommitted(() => again.lastIndex)
  flip(disk, 100)
  const body = again.readBody(logIndex(1))
  await settle()
  expect(segmentsOf(disk)).toEqual(intact)
  expect(utf8Text(await body)).toBe('m0'.padEnd(800, '.'))
})

test('an intact record of another term at the same index and position is never written', async () => {
  const { disk, log, peer } = await pair()
  await log.close()
  const diverged = await openLog(new SimDisk(), { create: true })
  await append(diverged, 2, [bodyOf('other', 800)])
  const again = await openRepairing(disk, sourceOf(serveOf(diverged), serveOf(peer)))
  again.integrity.knowCommitted(() => again.lastIndex)
  flip(disk, 100)
  let writes = 0
  disk.hook = ({ kind, path }) => {
    if (kind === 'write' && path === FIRST) writes++
  }
  expect(utf8Text(await again.readBody(logIndex(1)))).toBe('m0'.padEnd(800, '.'))
  expect(writes).toBe(1)
})

test('a repair that the disk does not give back is made again', async () => {
  const { disk, log, clock } = await pair()
  let writes = 0
  disk.hook = ({ kind, path }) => {
    if (path !== FIRST) return
    if (kind === 'write') writes++
    if (kind === 'read' && writes < 2) throw new SimDiskError('EIO')
  }
  const body = log.readBody(logIndex(1))
  body.catch(() => undefined)
  for (let i = 0; i < 20; i++) {
    await settle()
    clock.advance(100)
  }
  expect(utf8Text(await body)).toBe('m0'.padEnd(800, '.'))
  expect(log.integrity.damage).toEqual({ found: 1, repaired: 1, open: 0 })
})

test('a record that no peer can give stays an error, and the next read tries again', async () => {
  const { disk, log, peer, clock } = await pair()
  await log.close()
  let answers: Serve = () => Promise.reject(new BrokerError('NO_LEADER', 'not connected'))
  const source = sourceOf((first, bytesMax) => answers(first, bytesMax))
  const again = await openRepairing(disk, source, { clock })
  again.integrity.knowCommitted(() => again.lastIndex)
  flip(disk, 100)
  const failed = again.readBody(logIndex(1)).then(
    () => undefined,
    (error: unknown) => error,
  )
  for (let i = 0; i < 60; i++) {
    await settle()
    clock.advance(200)
  }
  expect(await failed).toMatchObject({ code: 'DATA_DAMAGED' })
  answers = serveOf(peer)
  expect(utf8Text(await again.readBody(logIndex(1)))).toBe('m0'.padEnd(800, '.'))
  expect(again.integrity.damage).toEqual({ found: 1, repaired: 1, open: 0 })
})

test('what is not committed is repaired too: a leader could never commit what it cannot read', async () => {
  const { disk, log } = await pair()
  log.integrity.knowCommitted(() => logIndex(1))
  flip(disk, 1000)
  expect(utf8Text(await log.readBody(logIndex(2)))).toBe('m1'.padEnd(800, '.'))
})

test('a record that is cut at any moment of its repair is not written into the log that follows', async () => {
  for (let turns = 0; turns < 120; turns++) {
    const { disk, log, clock } = await pair()
    log.integrity.knowCommitted(() => logIndex(1))
    flip(disk, 1000)
    // The repair opens the file for itself: there it is slow.
    const open = disk.open.bind(disk)
    disk.open = (path, options) => settle().then(() => open(path, options))
    const read = log
      .readBody(logIndex(2))
      .catch((error: unknown) => expect(error).toBeInstanceOf(BrokerError))
    for (let turn = 0; turn < turns; turn++) await Promise.resolve()
    await log.write([{ cut: log.adopt([], logIndex(2)), records: [] }])
    await settle()
    clock.advance(200)
    await read
    expect(await (await open(FIRST, { create: false })).size()).toBe(log.end)
  }
})

test('a record that is replaced while a peer is asked for it does not overwrite its successor', async () => {
  const { disk, log, peer, clock } = await pair()
  await log.close()
  const answers: (() => void)[] = []
  const slow: Serve = async (first, bytesMax) => {
    await new Promise<void>((resolve) => answers.push(resolve))
    return serveOf(peer)(first, bytesMax)
  }
  const again = await openRepairing(disk, sourceOf(slow), { clock })
  again.integrity.knowCommitted(() => logIndex(1))
  flip(disk, 1000)
  const read = again.readBody(logIndex(2)).catch((error: unknown) => error)
  await settle()
  expect(answers).toHaveLength(1)
  await again.write([{ cut: again.adopt([], logIndex(2)), records: [] }])
  await append(again, 2, [bodyOf('successor', 800)])
  const replaced = segmentsOf(disk)
  for (const answer of answers) answer()
  await settle()
  expect(segmentsOf(disk)).toEqual(replaced)
  clock.advance(200)
  expect(await read).toBeInstanceOf(BrokerError)
})

test('a repair that the disk does not take stops the log for good', async () => {
  const { disk, log } = await pair()
  flip(disk, 100)
  disk.hook = ({ kind }) => {
    if (kind === 'sync') throw new SimDiskError('EIO')
  }
  await expect(log.readBody(logIndex(1))).rejects.toMatchObject({ code: 'STORAGE_FAILED' })
  disk.hook = undefined
  await expect(log.readBody(logIndex(5))).rejects.toMatchObject({ code: 'STORAGE_FAILED' })
})

test('a peer that asks when the log was closed is told so', async () => {
  const { log } = await pair()
  await log.close()
  await expect(log.integrity.serve(logIndex(1), 1)).rejects.toMatchObject({ code: 'CLOSED' })
})

test('a peer that asks when a recovery has failed is told so', async () => {
  const { disk, log } = await pair()
  await log.close()
  flip(disk, 3000)
  let serve: Serve | undefined
  const stop = new AbortController()
  const gone: Serve = () => {
    stop.abort(new BrokerError('CLOSED', 'the member is stopping'))
    return Promise.reject(new BrokerError('NO_LEADER', 'not connected'))
  }
  const repair = { ...repairFrom(sourceOf(gone), stop.signal), recovering: (by: Serve) => (serve = by) }
  await expect(openLog(disk, { repair })).rejects.toMatchObject({ code: 'CLOSED' })
  await expect(serve?.(logIndex(1), 1)).rejects.toMatchObject({ code: 'CLOSED' })
})

test('a peer is told only what is durable, sound and whole, and never waits for a repair here', async () => {
  const { disk, log } = await pair()
  flip(disk, 1000)
  const { records, commitIndex } = await log.integrity.serve(logIndex(1), 1 << 20)
  expect(commitIndex).toBe(12)
  expect(records.byteLength).toBe(864)
  await expect(log.integrity.serve(logIndex(2), 1)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
  expect((await log.integrity.serve(logIndex(3), 1)).records.byteLength).toBe(864)
  expect((await log.integrity.serve(logIndex(13), 1)).records.byteLength).toBe(0)
  // In memory and not on the disk yet.
  prepare(log, 1, [bodyOf('m12', 800)])
  log.integrity.knowCommitted(() => log.lastIndex)
  expect(await log.integrity.serve(logIndex(13), 1)).toMatchObject({
    commitIndex: 12,
    records: { byteLength: 0 },
  })
  expect(log.integrity.damage.found).toBe(0)
  expect(await contentOf(log)).toHaveLength(13)
})
