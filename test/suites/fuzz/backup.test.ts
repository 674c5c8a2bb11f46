/**
 * Damaged and made-up backup files, most of them with correct checksums. Verifying or restoring one ends with a result or
 * a `BrokerError`, and writes only files of a data directory, no larger than the backup.
 */
import { Readable } from 'node:stream'
import * as fc from 'fast-check'
import { beforeAll, expect, test } from 'vitest'
import { restoreBackup } from '../../../src/backup/backup-restore.ts'
import { saveBackup } from '../../../src/backup/backup-save.ts'
import { verifyBackup } from '../../../src/backup/backup-verify.ts'
import { logPosition, nodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { Disk } from '../../../src/base/ports.ts'
import {
  readBackup,
  BackupEncoder,
  type BackupFrame,
  type BackupManifest,
  type BackupRow,
} from '../../../src/dledger/snapshot/backup-frames.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { groupRequest, SimBroker, SMALL_LOG } from '../../support/simulated/sim-broker.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'

const RUNS = Number(process.env['FUZZ_REQUESTS'] ?? 25_000) / 250
const SEED = Number(process.env['FUZZ_SEED'] ?? 1)
const SEGMENT_BYTES = 1 << 17
const OWN_FILE = /^(meta|restore\.json|log\/[\w.-]+)$/
const REFUSALS = ['DATA_DAMAGED', 'FOLDER_REFUSED', 'CONFIG_INVALID']

let manifest: BackupManifest
/** The frames after the manifest. */
let frames: readonly BackupFrame[]
let file: Buffer

beforeAll(async () => {
  const sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES })
  await sim.finish(sim.admin.createTopic('t', 0, 2))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 3)))
  for (let n = 0; n < 16; n++) await sim.send('t', [`small ${n}`, `${n}`.padEnd(10_000, 'x')])
  await sim.finish(sim.receive({ invisibleMs: 3_600_000 }))
  await sim.broker.close()
  const parts: Uint8Array[] = []
  const identity = { clusterId: 'old', group: 'g', members: [nodeId(1)] }
  const saved = { disk: sim.disk, kv: sim.kv, identity, clock: sim.clock, limits: SMALL_LOG }
  manifest = await saveBackup(saved, async (chunks) => void parts.push(Buffer.concat(chunks)))
  file = Buffer.concat(parts)
  const all: BackupFrame[] = []
  for await (const frame of read(file)) all.push(frame)
  frames = all.slice(1)
})

function read(bytes: Buffer): AsyncIterable<BackupFrame> {
  return readBackup(Readable.from([bytes]))
}

function encode(rest: readonly BackupFrame[], first: BackupManifest = manifest): Buffer {
  const encoder = new BackupEncoder()
  return Buffer.concat([...encoder.start(first), ...rest.flatMap((frame) => encoder.frame(frame))])
}

async function outcomeOf(work: Promise<unknown>): Promise<string> {
  try {
    await work
    return 'ok'
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    expect(REFUSALS, error.message).toContain(error.code)
    return error.code
  }
}

/** Verifies and restores a file, and checks what was written. */
async function attempt(bytes: Buffer): Promise<{ readonly verified: string; readonly restored: string }> {
  const disk = new SimDisk()
  const paths: string[] = []
  const open = disk.open.bind(disk)
  const watched: Disk['open'] = (path, options) => {
    paths.push(path)
    return open(path, options)
  }
  const target = {
    disk: Object.assign(disk, { open: watched }),
    kv: new SimKv(),
    clock: new ManualClock(),
    logger: new QuietLogger(),
    shape: { ...SMALL_LOG, segmentBytes: SEGMENT_BYTES },
  }
  const verified = await outcomeOf(verifyBackup(read(bytes)))
  const restored = await outcomeOf(restoreBackup(read(bytes), target))
  expect(paths.filter((path) => !OWN_FILE.test(path))).toEqual([])
  expect(new Set(paths.filter((path) => path.endsWith('.segment'))).size).toBeLessThanOrEqual(3)
  if (restored === 'ok') expect(verified).toBe('ok')
  return { verified, restored }
}

const DAMAGED = { verified: 'DATA_DAMAGED', restored: 'DATA_DAMAGED' }
const OPTIONS = { numRuns: RUNS, seed: SEED, endOnFailure: true }
const numbers = fc.oneof(
  fc.nat(40),
  fc.constantFrom(SEGMENT_BYTES - 1, SEGMENT_BYTES, 2 ** 31, 2 ** 32, 2 ** 40, 2 ** 52, 2 ** 53 - 1),
)
const edits = fc.array(fc.tuple(fc.nat(), fc.integer({ min: 1, max: 255 })), { minLength: 1, maxLength: 3 })

function edited(bytes: Uint8Array, changes: readonly (readonly [number, number])[]): Buffer {
  const result = Buffer.from(bytes)
  for (const [at, mask] of changes) {
    if (result.length > 0) result.writeUInt8(result.readUInt8(at % result.length) ^ mask, at % result.length)
  }
  return result
}

function withRows(change: (rows: readonly BackupRow[]) => readonly BackupRow[]): Buffer {
  const rows = change(frames.flatMap((frame) => (frame.type === 'rows' ? frame.rows : [])))
  const rest = frames.filter(({ type }) => type !== 'rows')
  return encode([
    { type: 'rows', rows },
    ...rest.map((frame) => (frame.type === 'end' ? { ...frame, rows: rows.length } : frame)),
  ])
}

test('the unchanged file verifies and restores', async () => {
  expect(frames.filter(({ type }) => type === 'log').length).toBe(2)
  expect(await attempt(encode(frames))).toEqual({ verified: 'ok', restored: 'ok' })
})

test('a file with changed bytes or another length is refused', async () => {
  const property = fc.property(edits, fc.nat(), fc.nat(2), async (changes, at, how) => {
    const cut = file.subarray(0, at % file.length)
    const bytes = [edited(file, changes), cut, Buffer.concat([file, cut, Buffer.of(0)])][how] ?? cut
    expect(Object.values(await attempt(bytes))).not.toContain('ok')
  })
  await fc.assert(property, OPTIONS)
})

test('a manifest with made-up fields gives a result or a refusal', async () => {
  const fields = ['appliedIndex', 'term', 'segmentBytes', 'end', 'savedAtMs'] as const
  const inner = ['position', 'index', 'term', 'chain'] as const
  const changes = fc.oneof(
    fc.tuple(fc.constantFrom(...fields), numbers).map(([name, value]) => ({ [name]: value })),
    fc
      .tuple(fc.constantFrom(...inner), numbers)
      .map(([name, n]) => ({ base: { ...manifest.base, [name]: n } })),
    fc.record({
      formatVersion: fc.constant(2),
      tail: fc.record({
        lastIndex: fc.oneof(numbers, fc.constant(manifest.appliedIndex)),
        lastTerm: numbers,
        inDoubt: fc.boolean(),
      }),
    }),
    fc.record({ members: fc.array(numbers), group: fc.constantFrom('../../x', '/', '\0', '') }),
  )
  const property = fc.property(changes, async (change) => {
    const { restored } = await attempt(encode(frames, { ...manifest, ...change }))
    // A member whose vote is of an older term than its log must never start.
    if ('tail' in change && change.tail.lastTerm !== manifest.term) expect(restored).not.toBe('ok')
  })
  await fc.assert(property, OPTIONS)
})

test('frames that are missing, doubled or misplaced are refused by both', async () => {
  const property = fc.property(fc.nat(), fc.nat(), numbers, fc.nat(3), async (a, b, position, how) => {
    const changed = [...frames]
    const at = a % frames.length
    const frame = frames[at]
    if (frame === undefined) return
    if (how === 0) changed.splice(at, 1)
    else if (how === 1) changed.splice(b % frames.length, 0, frame)
    else if (how === 2) changed.splice(at, 0, { type: 'manifest', manifest })
    else if (frame.type !== 'log' || frame.position === position) return
    else changed[at] = { ...frame, position: logPosition(position) }
    expect(await attempt(encode(changed))).toEqual(DAMAGED)
  })
  await fc.assert(property, OPTIONS)
})

test('changed, shortened and foreign rows are refused by both', async () => {
  const bytes = fc.uint8Array({ maxLength: 24 })
  const property = fc.property(fc.nat(), edits, bytes, fc.nat(3), async (n, changes, other, how) => {
    const changed = withRows((rows) => {
      const [key, value] = rows[n % rows.length] ?? [other, other]
      const made: BackupRow[] = [
        [edited(key, changes), value],
        [key, edited(Buffer.concat([value, other]), changes)],
        [key, value.subarray(0, n % value.length)],
      ]
      const row = made[how]
      return row === undefined ? [...rows, [other, value]] : rows.with(n % rows.length, row)
    })
    const { verified, restored } = await attempt(changed)
    expect(restored).toBe(verified)
  })
  await fc.assert(property, { ...OPTIONS, numRuns: 2 * RUNS })
})

test('changed log records are never restored', async () => {
  const property = fc.property(fc.nat(400), fc.integer({ min: 1, max: 255 }), async (at, mask) => {
    const changed = frames.map((frame) =>
      frame.type === 'log' ? { ...frame, bytes: edited(frame.bytes, [[at, mask]]) } : frame,
    )
    expect((await attempt(encode(changed))).restored).toBe('DATA_DAMAGED')
  })
  await fc.assert(property, { ...OPTIONS, numRuns: RUNS / 4 })
})

test('a frame that announces millions of rows is refused before they are allocated', async () => {
  const empty = new Uint8Array(0)
  const rows = Array.from({ length: 2 ** 20 }, (): BackupRow => [empty, empty])
  await expect(verifyBackup(read(encode([{ type: 'rows', rows }])))).rejects.toThrow(/1048576 rows/)
})
