/** A backup is saved whatever the versions of the member and the CLI, and is restored only by a version that knows its level. */
import { createReadStream, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { beforeEach, describe, expect, test } from 'vitest'
import { BackupDirectory } from '../../src/backup/backup-directory.ts'
import { type Continuation, copyCommitted } from '../../src/backup/backup-online.ts'
import { choosePoint, framesAt } from '../../src/backup/backup-reader.ts'
import { replayBackup } from '../../src/backup/backup-replay.ts'
import { saveBackup } from '../../src/backup/backup-save.ts'
import { verifyBackup, verifySaved } from '../../src/backup/backup-verify.ts'
import { addBackup, type CopySource } from '../../src/backup/backup-writer.ts'
import type { BackupStore } from '../../src/backup/storage/backup-store.ts'
import { storeAt } from '../../src/backup/storage/directory-store.ts'
import { encryptedStore } from '../../src/backup/storage/encrypted-store.ts'
import { logIndex, nodeId } from '../../src/base/brand.ts'
import { crc32 } from '../../src/base/crc32.ts'
import { DigestSum, MACHINE_ROWS_END, MACHINE_ROWS_START } from '../../src/broker/api/state.ts'
import { finishCommand, startCommand } from '../../src/broker/machine/codec/command-header.ts'
import { encodeEntry } from '../../src/broker/machine/codec/entry-codec.ts'
import { NEWEST_LEVEL, SERVED_LEVEL } from '../../src/broker/machine/levels.ts'
import { pageRowKey } from '../../src/broker/machine/rows/tables.ts'
import { parseHeader } from '../../src/dledger/log/files/record-codec.ts'
import { LogStore } from '../../src/dledger/log/log-store.ts'
import { type BackupFrame, readBackup } from '../../src/dledger/snapshot/backup-frames.ts'
import { writeBackup } from '../../src/ops/backup/backup-io.ts'
import { temporaryDirectory } from '../ops/sites/two-sites.ts'
import { ManualClock, QuietLogger } from '../support/simulated/manual-clock.ts'
import { MockBucket } from '../support/simulated/mock-bucket.ts'
import { SimBroker, SMALL_LOG } from '../support/simulated/sim-broker.ts'
import { SimDisk } from '../support/simulated/sim-disk.ts'
import { SimKv } from '../support/simulated/sim-kv.ts'

const SEGMENT_BYTES = 1 << 17
const IDENTITY = { clusterId: 'old', group: 'g', members: [nodeId(1)] }
const META_KEY = Uint8Array.of(0x6d, 1)
const LATER_KEY = Uint8Array.of(0x6d, 250, 1)
/** A caller need not state its level. */
const UNSTATED = 0

let sim: SimBroker
let peerLevel: number
let freeze: () => Promise<unknown>

beforeEach(async () => {
  peerLevel = SERVED_LEVEL
  const peerLevels = { peers: () => [nodeId(2)], levelOf: () => peerLevel }
  sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, peerLevels })
  freeze = () => sim.broker.log.snapshots.freeze()
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.send(
    't',
    Array.from({ length: 200 }, (_, n) => `m${n}`),
  )
})

describe('a group of a later level', () => {
  const REFUSAL = { code: 'FOLDER_REFUSED', message: expect.stringContaining('newer version') }

  /** Writes what a later member would: an unknown command, and an unknown table under a meta row of unknown version and level. */
  async function applyLaterCommand(): Promise<string> {
    const { log, kv } = sim
    const [index, term] = [logIndex(log.lastIndex + 1), log.termOf(log.lastIndex)]
    const { chunks } = encodeEntry(sim.clock.wall(), [finishCommand(startCommand(250, 9))])
    await sim.finish(log.write([{ cut: null, records: [log.prepareRecord(term, index, chunks)] }]))
    const core = Buffer.alloc(200, 9)
    core.writeBigUInt64BE(BigInt(index), 4)
    core.writeUInt32BE(NEWEST_LEVEL + 5, 88)
    await kv.batch([
      { key: META_KEY, value: core },
      { key: LATER_KEY, value: Uint8Array.of(7, index) },
    ])
    const sum = new DigestSum()
    for await (const rows of kv.scan(MACHINE_ROWS_START, MACHINE_ROWS_END))
      for (const row of rows) sum.addRow(...row)
    const meta = Buffer.concat([core, Buffer.from(sum.text(), 'hex'), Buffer.alloc(8)])
    meta.writeUInt32BE(crc32(meta.subarray(0, -4)), meta.byteLength - 4)
    await kv.batch([{ key: META_KEY, value: meta }])
    const chain = parseHeader(await log.readRecords(index, index, 0)).header.headerCrc
    const head = {
      index,
      term,
      chain,
      digest: sum.text(),
      end: log.end,
      base: log.start.base,
      segmentBytes: SEGMENT_BYTES,
    }
    freeze = async () => ({ head, rows: kv, release: async () => {} })
    return sum.text()
  }

  beforeEach(async () => {
    await sim.broker.close()
    const options = {
      ...SMALL_LOG,
      segmentBytes: SEGMENT_BYTES,
      clock: sim.clock,
      create: false,
      committedIndex: 0,
    }
    Object.assign(sim, { log: await LogStore.open(sim.disk, options, new QuietLogger()) })
  })

  test('is saved to a file and to standard output, unless a checksum is wrong', async () => {
    const digest = await applyLaterCommand()
    const [bytes, path] = [await copied(NEWEST_LEVEL), join(temporaryDirectory(), 'file')]
    const io = {
      startProgress: () => ({ update() {}, [Symbol.dispose]() {} }),
      openStandardOutput: () => ({ write: async () => {}, finish: async () => {} }),
    }
    for (const target of [path, '-']) {
      expect(await writeBackup(target, io, Readable.from([bytes]))).toMatchObject({ digest })
      const flipped = bytes.map((byte, at) => (at === 1_000 ? byte ^ 1 : byte))
      await expect(writeBackup(target, io, Readable.from([flipped]))).rejects.toThrow('checksum')
    }
    expect(readFileSync(path).equals(bytes)).toBe(true)
    await expect(verifyBackup(framesOf(bytes))).rejects.toMatchObject(REFUSAL)
    await expect(replay(framesOf(bytes))).rejects.toMatchObject(REFUSAL)
  })

  test.each([
    ['a directory', async () => storeAt(temporaryDirectory())],
    ['an encrypted bucket', async () => encryptedStore((await MockBucket.start()).open(), Buffer.alloc(32))],
  ])('is saved to %s incrementally, and pruned', async (_, open) => {
    const store = await open()
    const reasons: unknown[] = []
    for (const isFull of [false, false, true, false]) {
      const digest = await applyLaterCommand()
      const added = await store.withLock(() =>
        addBackup(store, sourceFor(NEWEST_LEVEL), { isFull, keepMs: 0 }),
      )
      expect(added.backup.last.digest).toBe(digest)
      reasons.push(added.fullReason)
    }
    expect(reasons).toEqual(['it is the first', undefined, 'it was requested', undefined])
    const directory = await BackupDirectory.read(store)
    expect(directory.complete).toHaveLength(2)
    const frames = await all(framesAt(directory, await choosePoint(directory, {})))
    expect(logOf(frames)).toBe(logOf(await all(sourceFor(NEWEST_LEVEL)(undefined))))
    await expect(replayNewest(store)).rejects.toMatchObject(REFUSAL)
  })

  test('is saved from a stopped member, with its tables only if they give their digest', async () => {
    const digest = await applyLaterCommand()
    await sim.log.close()
    const { disk, kv, clock } = sim
    const save = () => saveBackup({ disk, kv, clock, identity: IDENTITY, limits: SMALL_LOG }, async () => {})
    expect(await save()).toMatchObject({ appliedIndex: sim.log.lastIndex, digest })
    await sim.kv.batch([{ key: LATER_KEY, value: Uint8Array.of(8) }])
    expect(await save()).toMatchObject({ appliedIndex: 0, tail: { lastIndex: sim.log.lastIndex } })
  })
})

describe('a corrupt row', () => {
  async function corrupt(key: Uint8Array, at: number): Promise<void> {
    await raiseLevel()
    // A backup writes the changed rows to the tables.
    await copied(NEWEST_LEVEL)
    const frozen = await sim.finish(freeze())
    const value = (await sim.kv.get(key)).map((byte, n) => (n === at ? byte ^ 0x40 : byte))
    await sim.kv.batch([{ key, value }])
    freeze = async () => ({ ...frozen, rows: sim.kv })
  }
  const pageKey = (): Uint8Array => pageRowKey(sim.broker.machine.topic('t').queues[0], 0)

  test.each([
    [UNSTATED, 30],
    [UNSTATED, 0],
    [SERVED_LEVEL, 30],
  ])('is refused by the member for a caller of level %i (byte %i)', async (levelKnown, at) => {
    await corrupt(pageKey(), at)
    await expect(copied(levelKnown)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
  })

  test.each([
    ['a page', pageKey, 30],
    ['the version of a page', pageKey, 0],
    ['the level', () => META_KEY, 91],
  ])('is refused by a caller that knows the level: %s', async (_, key, at) => {
    await corrupt(key(), at)
    await expect(verifySaved(framesOf(await copied(NEWEST_LEVEL)))).rejects.toThrow('damaged')
  })
})

describe('a caller that knows only an earlier level', () => {
  test('gets plain rows', async () => {
    const rowsFor = async (level: number) => rowsOf(await all(sourceFor(level)(undefined)))
    expect(await rowsFor(UNSTATED)).toEqual(await rowsFor(NEWEST_LEVEL))
  })

  test('gets the rows once after the level has risen, and every backup of its chain restores', async () => {
    const store = storeAt(temporaryDirectory())
    const hasRows: boolean[] = []
    const send = (body: string) => () => sim.send('t', [body])
    for (const step of [send('a'), send('b'), raiseLevel, async () => {}, send('c')]) {
      await step()
      const { backup } = await addBackup(store, sourceFor(SERVED_LEVEL))
      hasRows.push(backup.state.id === backup.id)
      expect((await replayNewest(store)).digest).toBe(sim.broker.machine.digests().applied.digest)
    }
    expect(hasRows).toEqual([true, false, true, false, false])
  })
})

describe('the wrapped rows that the CLI of 1.0.0 has saved', () => {
  const saved = () => readBackup(createReadStream(join(import.meta.dirname, '../formats/wrapped-rows-1.dls')))

  test.each([
    ['the real digest', 0, 20, 'their cover does not match'],
    ['a count', 1, 16, 'a frame has'],
    ['a length', 1, 20, 'cannot be decoded'],
    ['a row', 1, 60, 'checksum mismatch'],
  ])('are refused after a change to %s', async (_, frame, at, reason) => {
    const frames = await all(saved())
    rowsOf(frames)[frame][0][1][at] ^= 1
    await expect(replay(Readable.from(frames)[Symbol.asyncIterator]())).rejects.toThrow(reason)
  })

  test('open', async () => {
    expect(await verifyBackup(saved())).toMatchObject({ digest: '1bf3a5e518efb8b7' })
  })
})

async function raiseLevel(): Promise<void> {
  peerLevel = NEWEST_LEVEL
  await sim.run(2_000, 100)
  expect(sim.broker.machine.level).toBe(NEWEST_LEVEL)
}

async function copied(levelKnown: number, after?: Continuation): Promise<Buffer> {
  const { log, clock } = sim
  const chunks: Uint8Array[] = []
  const member = { freeze, log, clock, identity: IDENTITY, members: () => [] }
  const write = async (some: readonly Uint8Array[]): Promise<boolean> => chunks.push(...some) > 0
  await sim.finish(copyCommitted(member, after, () => clock.wall(), write, levelKnown))
  return Buffer.concat(chunks)
}

function sourceFor(levelKnown: number): CopySource {
  return async function* (after) {
    yield* framesOf(await copied(levelKnown, after))
  }
}

function framesOf(bytes: Uint8Array): AsyncGenerator<BackupFrame> {
  return readBackup(Readable.from([bytes]))
}

function all(frames: AsyncIterable<BackupFrame>): Promise<BackupFrame[]> {
  return Readable.from(frames).toArray()
}

function rowsOf(frames: readonly BackupFrame[]) {
  return frames.flatMap((frame) => (frame.type === 'rows' ? [frame.rows] : []))
}

function logOf(frames: readonly BackupFrame[]): string {
  return Buffer.concat(frames.flatMap((frame) => (frame.type === 'log' ? [frame.bytes] : []))).toString('hex')
}

function replay(frames: AsyncGenerator<BackupFrame>, digest?: string) {
  const folder = { disk: new SimDisk(), kv: new SimKv(), clock: new ManualClock(), logger: new QuietLogger() }
  return replayBackup(frames, { ...folder, limits: SMALL_LOG }, digest)
}

async function replayNewest(store: BackupStore) {
  const directory = await BackupDirectory.read(store)
  const point = await choosePoint(directory, {})
  return replay(framesAt(directory, point), point.last.digest)
}
