/** Incremental backups of a simulated broker in a real directory: what is copied, restored, pruned and refused. */
import {
  chownSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { BackupDirectory, groupStore } from '../../src/backup/backup-directory.ts'
import { choosePoint, framesAt, type PointChoice, timeRanges } from '../../src/backup/backup-reader.ts'
import { type AddedBackup, addBackup, type CopySource } from '../../src/backup/backup-writer.ts'
import { copyCommitted } from '../../src/backup/backup-online.ts'
import { replayBackup } from '../../src/backup/backup-replay.ts'
import { restoreBackup } from '../../src/backup/backup-restore.ts'
import type { BackupStore } from '../../src/backup/storage/backup-store.ts'
import { encryptedStore } from '../../src/backup/storage/encrypted-store.ts'
import { storeAt } from '../../src/backup/storage/directory-store.ts'
import { encodeCommand } from '../../src/broker/machine/index.ts'
import { changeBackups } from '../../src/ops/backup/backup-io.ts'
import { readRestoredStateTime } from '../../src/dledger/membership/restore-record.ts'
import { readBackup } from '../../src/dledger/snapshot/backup-frames.ts'
import { ManualClock, QuietLogger } from '../support/simulated/manual-clock.ts'
import { MockBucket, STORES } from '../support/simulated/mock-bucket.ts'
import { bodyText, groupRequest, SimBroker, SMALL_LOG } from '../support/simulated/sim-broker.ts'
import { SimDisk } from '../support/simulated/sim-disk.ts'
import { SimKv } from '../support/simulated/sim-kv.ts'

const SEGMENT_BYTES = 1 << 17
const DAY_MS = 86_400_000
const RETENTION = { hours: 1_000, bytes: 2 * SEGMENT_BYTES, awayBytes: 0 }
const FIXTURE = join(import.meta.dirname, '../formats/backups-1/g')

let path: string
let sim: SimBroker

beforeEach(async () => {
  path = mkdtempSync(join(tmpdir(), 'dledger-backups-'))
  sim = await startBroker()
})

afterEach(() => rmSync(path, { recursive: true }))

async function startBroker(): Promise<SimBroker> {
  const started = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, retention: RETENTION })
  await started.finish(started.admin.createTopic('t', 0, 1))
  await started.finish(started.admin.createGroup(groupRequest('g', 'earliest', 0, 0)))
  await started.send('t', names(20))
  return started
}

function names(count: number): string[] {
  return Array.from({ length: count }, (_, n) => `m${n}`)
}

function sourceOf(from: SimBroker, clusterId = 'old'): CopySource {
  const { broker, log, clock } = from
  const identity = { clusterId, group: 'g' }
  const member = { freeze: () => broker.log.snapshots.freeze(), log, identity, members: () => [], clock }
  return async function* (after) {
    const chunks: Uint8Array[] = []
    const write = (some: readonly Uint8Array[]): Promise<boolean> => Promise.resolve(chunks.push(...some) > 0)
    await from.finish(copyCommitted(member, after, () => broker.now(), write))
    yield* readBackup(Readable.from(chunks))
  }
}

async function backUp(): Promise<AddedBackup> {
  await sim.run(1_000, 100)
  return addBackup(path, sourceOf(sim))
}

let filled = 0

/** Writes about half a segment. Equal messages would be deduplicated. */
async function fill(): Promise<void> {
  for (let n = 0; n < 4; n++) await sim.send('t', [`${filled++}`.padEnd(16_000, 'x')])
}

function spareFolder(): { disk: SimDisk; kv: SimKv; clock: ManualClock; logger: QuietLogger } {
  return { disk: new SimDisk(), kv: new SimKv(), clock: new ManualClock(), logger: new QuietLogger() }
}

async function replayed(choice: PointChoice = {}, savedDigest?: string): Promise<string> {
  const directory = await BackupDirectory.read(path)
  const point = await choosePoint(directory, choice)
  const folder = { ...spareFolder(), limits: SMALL_LOG }
  return (await replayBackup(framesAt(directory, point), folder, savedDigest ?? point.last.digest)).digest
}

/** Restores a point, starts a broker on it and consumes everything. */
async function delivered(choice: PointChoice = {}, from: BackupStore | string = path): Promise<string[]> {
  const directory = await BackupDirectory.read(from)
  const folder = spareFolder()
  const shape = { ...SMALL_LOG, segmentBytes: SEGMENT_BYTES }
  await restoreBackup(framesAt(directory, await choosePoint(directory, choice)), { ...folder, shape })
  const restored = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, after: folder })
  const bodies: string[] = []
  for (;;) {
    const messages = await restored.finish(restored.receive({ invisibleMs: 600_000 }))
    if (messages.length === 0) return bodies
    bodies.push(...messages.map(bodyText))
  }
}

function newestFile(suffix: string): string {
  const indexOf = (name: string): number => Number(/\.(\d+)-/.exec(name)?.[1] ?? 0)
  const found = readdirSync(path).filter((name) => name.endsWith(suffix))
  return join(
    path,
    found
      .sort()
      .sort((a, b) => indexOf(a) - indexOf(b))
      .at(-1) ?? '',
  )
}

test('backups continue across a segment that was closed early, which counts with its records', async () => {
  await backUp()
  const closing = { ...encodeCommand({ type: 'advance' }), startsSegment: true }
  await sim.finish(sim.broker.log.propose(closing))
  await sim.send('t', ['later'])
  const { backup, fullReason } = await backUp()
  expect([fullReason, backup.last.end > SEGMENT_BYTES]).toEqual([undefined, true])
  expect(await delivered()).toEqual([...names(20), 'later'])
  expect((await BackupDirectory.read(path)).logBytes(backup)).toBe(sim.broker.directory.parts.logBytes)
})

test('a later backup copies only the new log, and each backup restores what it saw', async () => {
  const full = await backUp()
  await sim.send('t', ['later'])
  const next = await backUp()
  expect([full.fullReason, next.fullReason]).toEqual(['it is the first', undefined])
  expect(next.copiedBytes).toBe(next.backup.last.end - full.backup.last.end)
  expect(next.backup.state).toEqual(full.backup.state)
  expect(await replayed()).toBe(sim.broker.machine.digests().applied.digest)
  expect(await delivered()).toEqual([...names(20), 'later'])
  expect(await delivered({ backup: full.backup.id })).toEqual(names(20))
  expect((await addBackup(path, sourceOf(sim))).copiedBytes).toBe(0)
  await expect(replayed({}, full.backup.last.digest)).rejects.toThrow('but the saved member had')
})

test('a time between two backups restores the entries up to it, and a time outside them is refused', async () => {
  const { backup } = await backUp()
  await sim.run(500, 100)
  await sim.send('t', ['wanted'])
  const time = sim.broker.machine.now
  await sim.run(500, 100)
  await sim.send('t', ['mistake'])
  await fill()
  const last = await backUp()
  expect(await delivered({ time })).toEqual([...names(20), 'wanted'])
  expect(await delivered({ time: time - 1 })).toEqual(names(20))
  await expect(delivered({ time: backup.savedAtMs - 1 })).rejects.toThrow(/cannot restore .* it covers .*Z$/)
  await expect(delivered({ time: last.backup.savedAtMs + 1 })).rejects.toThrow(
    /cannot restore .* it covers .*Z\. If the group still runs, one more backup covers later times$/,
  )
  const [directory, folder] = [await BackupDirectory.read(path), spareFolder()]
  const frames = framesAt(directory, await choosePoint(directory, { time }))
  await replayBackup(frames, { ...folder, limits: SMALL_LOG }, undefined)
  expect(await readRestoredStateTime(folder.disk)).toBe(time)
})

test('pruning frees old log files, and every kept backup and time still restores', async () => {
  const ids: string[] = []
  for (let round = 0; round < 10; round++) {
    await fill()
    await sim.run(12_000, 500)
    const { backup, fullReason } = await backUp()
    expect(fullReason === undefined).toBe(round > 0)
    ids.push(backup.id)
  }
  writeFileSync(join(path, 'notes.records'), 'not ours')
  const before = await BackupDirectory.read(path)
  expect(await before.prune(20_000)).toMatchObject({ backups: 7 })
  const after = await BackupDirectory.read(path)
  expect(after.complete.map(({ id }) => id)).toEqual(ids.slice(7))
  expect(after.bytes).toBeLessThan(before.bytes - SEGMENT_BYTES)
  for (const { id, last } of after.complete) expect(await replayed({ backup: id })).toBe(last.digest)
  await replayed({ time: (after.complete.at(-1)?.savedAtMs ?? 0) - 20_000 })
  await after.prune(1)
  expect(await replayed()).toBe(sim.broker.machine.digests().applied.digest)
  expect(readdirSync(path)).toContain('notes.records')
})

test('a backup prunes before it copies, so a shorter period frees a full disk', async () => {
  for (let round = 0; round < 10; round++) {
    await fill()
    await sim.run(12_000, 500)
    await backUp()
  }
  const capacity = (await BackupDirectory.read(path)).bytes
  const onFullDisk: CopySource = async function* (after) {
    if ((await BackupDirectory.read(path)).bytes >= capacity) throw new Error('no space left')
    yield* sourceOf(sim)(after)
  }
  await expect(addBackup(path, onFullDisk, { keepMs: 1e9 })).rejects.toThrow('no space left')
  const added = await addBackup(path, onFullDisk, { keepMs: 20_000 })
  expect(added).toMatchObject({ fullReason: undefined, pruned: { backups: 7 } })
  expect(await replayed()).toBe(sim.broker.machine.digests().applied.digest)
})

test('a backup reads few manifests, and prunes exactly what a reader of all would', async () => {
  const store = storeAt(path)
  const reads = vi.spyOn(store, 'read')
  const keepMs = 24 * 3_000
  for (let round = 0; round < 40; round++) {
    if (round % 2 === 0) await fill()
    await sim.run(3_000, 500)
    reads.mockClear()
    await addBackup(store, sourceOf(sim), { keepMs, isFull: [9, 22, 24].includes(round) })
    // Up to three of these read the new backup back.
    expect(reads.mock.calls.length).toBeLessThan(16)
    await (await BackupDirectory.readEnds(store, keepMs)).prune(keepMs)
    const whole = await BackupDirectory.read(path)
    expect(whole.complete).toHaveLength(whole.listed.length)
    expect(await whole.prune(keepMs)).toEqual({ backups: 0, bytes: 0 })
  }
  expect((await BackupDirectory.read(path)).listed.length).toBeLessThan(27)
})

test('pruning keeps the files of an old chain that an unread backup from another directory continues', async () => {
  const other = storeAt(join(path, 'other'))
  for (let round = 0; round < 18; round++) {
    await sim.send('t', [`round ${round}`])
    await sim.run(1_000, 500)
    const store = round % 12 === 0 ? other : storeAt(path)
    await store.withLock(() => addBackup(store, sourceOf(sim)))
  }
  cpSync(other.path, path, { recursive: true })
  const times = (await BackupDirectory.read(path)).complete.map(({ savedAtMs }) => savedAtMs)
  await addBackup(path, sourceOf(sim), { keepMs: times[17] - times[1] })
  expect((await BackupDirectory.read(path)).listed.map(({ fault }) => fault)).toEqual(
    Array(18).fill(undefined),
  )
})

test('a backup from a member whose clock is a year ahead does not prune the earlier ones', async () => {
  await backUp()
  await backUp()
  const ahead: CopySource = async function* (after) {
    for await (const frame of sourceOf(sim)(after)) {
      if (frame.type !== 'manifest') yield frame
      else yield { ...frame, manifest: { ...frame.manifest, savedAtMs: sim.broker.now() + 365 * DAY_MS } }
    }
  }
  await addBackup(path, ahead)
  const directory = await BackupDirectory.read(path)
  expect(await directory.prune(7 * DAY_MS, sim.broker.now())).toMatchObject({ backups: 0 })
})

test('another cluster id, another history and a gap each start a new chain', async () => {
  await sim.send('t', ['first history'])
  const first = await backUp()
  sim = await startBroker()
  await sim.send('t', ['second history'])
  await fill()
  expect((await backUp()).fullReason).toMatch(/another history/)
  for (let round = 0; round < 8; round++) await fill()
  await sim.run(25_000, 500)
  expect((await backUp()).fullReason).toMatch(/retention or a compaction has deleted entries/)
  expect((await addBackup(path, sourceOf(sim, 'new'))).fullReason).toMatch(/cluster id has changed to new/)
  expect(await replayed()).toBe(sim.broker.machine.digests().applied.digest)
  expect(await delivered({ backup: first.backup.id })).toEqual([...names(20), 'first history'])
})

test('a copy that has missed pruned backups restores the times on both sides of the gap', async () => {
  const original = join(path, 'original')
  const next = async (): Promise<number> => {
    await fill()
    await sim.run(12_000, 500)
    const { backup } = await storeAt(original).withLock(() => addBackup(original, sourceOf(sim)))
    await (await BackupDirectory.read(original)).prune(1)
    return backup.savedAtMs
  }
  const [first, second] = [await next(), await next()]
  cpSync(original, path, { recursive: true })
  for (let round = 0; round < 10; round++) await next()
  const [third, fourth] = [await next(), await next()]
  cpSync(original, path, { recursive: true })
  for (const time of [second - 1, second, third, fourth - 1]) await replayed({ time })
  await expect(replayed({ time: third - 1 })).rejects.toThrow(/cannot restore .* it covers/)
  expect(timeRanges(await BackupDirectory.read(path))).toEqual([
    { firstMs: first, lastMs: second },
    { firstMs: third, lastMs: fourth },
  ])
})

test('the backups before, during and after a compaction restore what it kept', async () => {
  sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, retention: { hours: 1_000, awayBytes: 0 } })
  for (const topic of ['t', 'noisy']) await sim.finish(sim.admin.createTopic(topic, 0, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 0)))
  await sim.send('t', names(20))
  for (let n = 0; n < 24; n++) await sim.send('noisy', [`${n}`.padEnd(16_000, 'x')])
  const added = [await backUp()]
  const { purge, compaction } = sim.broker.retention
  await sim.finish(purge.run('noisy'))
  const { target } = await sim.finish(compaction.plan({ ignoreLagging: false }))
  for (let start = 0; start < target; added.push(await backUp())) {
    start = await sim.finish(compaction.step({ ignoreLagging: false, target }))
  }
  await sim.send('noisy', ['x'.repeat(16_000)])
  added.push(await backUp())
  expect(added.at(-1)?.backup).toMatchObject({ chain: added[0]?.backup.id, base: { end: target } })
  for (const { backup } of added) expect(await delivered({ backup: backup.id })).toEqual(names(20))
  await (await BackupDirectory.read(path)).prune(0)
  expect(await replayed()).toBe(sim.broker.machine.digests().applied.digest)
  expect(await delivered()).toEqual(names(20))
})

test.runIf(process.geteuid?.() === 0)('a backup by root belongs to the owner of the directory', async () => {
  const owners = (root: string): Set<number> =>
    new Set(readdirSync(root, { recursive: true }).map((name) => statSync(join(root, String(name))).uid))
  chownSync(path, 4_242, 4_242)
  for (const [root, uid] of [
    [path, 4_242],
    [join(path, 'new'), 0],
  ] as const) {
    const group = groupStore(storeAt(root), 'g')
    await changeBackups(group, () => addBackup(group, sourceOf(sim)))
    expect(owners(root)).toEqual(new Set([uid]))
  }
})

test('a backup that breaks off leaves nothing behind', async () => {
  await backUp()
  const before = readdirSync(path)
  await fill()
  await fill()
  await fill()
  const breaking: CopySource = async function* (after) {
    for await (const frame of sourceOf(sim)(after)) {
      if (frame.type === 'end') throw new Error('connection lost')
      yield frame
    }
  }
  await expect(addBackup(path, breaking)).rejects.toThrow('connection lost')
  expect(readdirSync(path)).toEqual(before)
})

test.each(['.records', '.state'])(
  'a backup with a partly copied %s file is refused, not continued',
  async (suffix) => {
    const first = await backUp()
    await fill()
    await backUp()
    truncateSync(newestFile(suffix), statSync(newestFile(suffix)).size - 1)
    await expect(replayed()).rejects.toThrow(
      `incomplete. The newest complete one is --backup ${first.backup.id}`,
    )
    await (await BackupDirectory.read(path)).prune(1)
    expect(await delivered({ backup: first.backup.id })).toEqual(names(20))
    expect((await backUp()).fullReason).toMatch(/is unusable/)
  },
)

test.each(['.records', '.state', '.json'])('a flipped bit in a %s file fails the restore', async (suffix) => {
  await backUp()
  const bytes = readFileSync(newestFile(suffix))
  for (const at of [20, bytes.length >> 1, bytes.length - 5]) {
    writeFileSync(
      newestFile(suffix),
      bytes.map((byte, n) => (n === at ? byte ^ 1 : byte)),
    )
    await expect(replayed()).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
  }
})

test('an unreadable manifest stops pruning but not backups', async () => {
  await backUp()
  writeFileSync(newestFile('.json'), '{')
  const before = readdirSync(path)
  await backUp()
  await expect((await BackupDirectory.read(path)).prune(1)).rejects.toThrow('nothing was pruned')
  expect(readdirSync(path)).toEqual(expect.arrayContaining(before))
  expect(await delivered()).toEqual(names(20))
})

test('pruning keeps the last complete backup before the kept period, even if a damaged one is newer', async () => {
  const first = await backUp()
  await sim.send('t', ['later'])
  await backUp()
  truncateSync(newestFile('.records'), 1)
  await backUp()
  expect(await (await BackupDirectory.read(path)).prune(1)).toMatchObject({ backups: 0 })
  expect(await delivered({ backup: first.backup.id })).toEqual(names(20))
})

test('a directory has one writer, and a group name cannot leave it', async () => {
  const nested = storeAt(path).withLock(() => storeAt(path).withLock(() => Promise.resolve()))
  await expect(nested).rejects.toMatchObject({ code: 'BUSY' })
  expect(['..', '../a'].map((name) => groupStore(storeAt('/b'), name).path)).toEqual([
    '/b/%2E.',
    '/b/%2E.%2Fa',
  ])
})

test('the fixture of version 1 restores', async () => {
  expect(await delivered({}, FIXTURE)).toEqual([...names(20), 'later'])
})

test('the encrypted fixture restores, and is continued only with its key', async () => {
  const withKey = (root: string, byte: number): BackupStore =>
    encryptedStore(storeAt(root), Buffer.alloc(32, byte)).child('g')
  cpSync(join(FIXTURE, '../../encrypted-backups-1'), path, { recursive: true })
  const store = withKey(path, 1)
  await expect(addBackup(withKey(path, 2), sourceOf(sim))).rejects.toThrow('with another key')
  await expect(addBackup(store.path, sourceOf(sim))).rejects.toThrow('give --backup-key-file')
  await expect(BackupDirectory.read(withKey(join(FIXTURE, '..'), 1))).rejects.toThrow('is not encrypted')
  expect(await delivered({}, store)).toEqual([...names(20), 'later'])
  await addBackup(store, sourceOf(sim))
  await sim.send('t', ['new'])
  expect((await addBackup(store, sourceOf(sim))).fullReason).toBeUndefined()
  expect(await delivered({}, store)).toEqual([...names(20), 'new'])
})

test.each(Object.entries(STORES))(
  'encrypted backups are added, pruned and restored by the rules of %s',
  async (_, dialects) => {
    const bucket = await MockBucket.start(dialects)
    const open = (): BackupStore => encryptedStore(bucket.open(), Buffer.alloc(32))
    for (const body of ['a', 'b']) {
      await sim.send('t', [body])
      const store = open()
      await store.withLock(async () => {
        await addBackup(store, sourceOf(sim))
        // The data files are now listed in any case, and would seem unneeded without their manifest.
        await bucket.clock.sleep(1)
        await (await BackupDirectory.readEnds(store, 0)).prune(0)
      })
    }
    expect(await delivered({}, open())).toHaveLength(22)
  },
)

test.each(
  ['records', 'state', 'json'].flatMap((kind) => [
    [kind, 'plain'],
    [kind, 'encrypted'],
  ]),
)(
  'a backup whose %s file (%s) reads back wrongly fails, and the earlier backup stays',
  async (kind, form) => {
    const bucket = await MockBucket.start()
    const store = form === 'plain' ? bucket.open() : encryptedStore(bucket.open(), Buffer.alloc(32))
    const add = () => store.withLock(() => addBackup(store, sourceOf(sim), { isFull: true, keepMs: 0 }))
    await add()
    const earlier = [...bucket.objects.keys()]
    bucket.fault = ({ method, key, body }, serve) => {
      if (method === 'PUT' && key.endsWith(kind)) body[body.length - 3] ^= 1
      return serve()
    }
    await expect(add()).rejects.toMatchObject({
      kind: 'refused',
      message: expect.stringContaining(`.${kind} could not be read back`),
    })
    expect([...bucket.objects.keys()]).toEqual(earlier)
  },
)

test('a backup fails if the store has truncated a log file that is not read back', async () => {
  for (let n = 0; n < 3; n++) await fill()
  const bucket = await MockBucket.start()
  const store = bucket.open()
  bucket.fault = ({ method, key, body }, serve) => {
    if (method !== 'PUT' || !key.endsWith('records') || key.includes('.1-')) return serve()
    bucket.objects.set(key, { body: body.subarray(1), atMs: 0 })
    return [200]
  }
  await expect(store.withLock(() => addBackup(store, sourceOf(sim)))).rejects.toThrow('is listed with')
  expect(bucket.objects.size).toBe(0)
})
