/** A backup holds the whole log of its member, also the entries that the tables have not applied. */
import { createReadStream } from 'node:fs'
import { Readable } from 'node:stream'
import { describe, expect, test } from 'vitest'
import { broken, InvariantError } from '../../src/base/assert.ts'
import { nodeId } from '../../src/base/brand.ts'
import { Prng } from '../../src/base/prng.ts'
import { MACHINE_ROWS_END, MACHINE_ROWS_START } from '../../src/broker/machine/index.ts'
import { bindHandlers } from '../../src/core/admin-binding.ts'
import { FailStopBoundary } from '../../src/dledger/fail-stop-boundary.ts'
import {
  readBackup,
  type BackupFrame,
  type BackupManifest,
} from '../../src/dledger/snapshot/backup-frames.ts'
import { type SavedMember, saveRunning } from '../../src/backup/backup-online.ts'
import { restoreBackup } from '../../src/backup/backup-restore.ts'
import { type SavedFolder, saveBackup } from '../../src/backup/backup-save.ts'
import { verifyBackup } from '../../src/backup/backup-verify.ts'
import { snapshotService } from '../../src/frontends/admin/snapshot-service.ts'
import { callContext } from '../frontends/grpc/support/facade-world.ts'
import { ManualClock, QuietLogger } from '../support/simulated/manual-clock.ts'
import { bodyText, groupRequest, message, SimBroker, SMALL_LOG } from '../support/simulated/sim-broker.ts'
import { SimDisk } from '../support/simulated/sim-disk.ts'
import { SimGroup, type SimMember } from '../support/simulated/sim-group.ts'
import { SimKv } from '../support/simulated/sim-kv.ts'

const SEGMENT_BYTES = 1 << 17
const SEGMENT = 'log/00000000000000000000.segment'
const IDENTITY = { clusterId: 'old', group: 'g', members: [nodeId(1)] }
const BODIES = Array.from({ length: 50 }, (_, n) => `m${n}`)

/** Collects a backup. */
class BackupFile {
  readonly #chunks: Uint8Array[] = []

  readonly write = (chunks: readonly Uint8Array[]): Promise<true> => {
    this.#chunks.push(...chunks.map((chunk) => Uint8Array.from(chunk)))
    return Promise.resolve(true)
  }

  frames(): AsyncGenerator<BackupFrame> {
    return readBackup(Readable.from(this.#chunks))
  }
}

/** A broker that acknowledged all of BODIES, of which its durable tables know the first 30. */
async function loadedBroker(): Promise<{ readonly sim: SimBroker; readonly staleKv: SimKv }> {
  const sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES })
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 0)))
  await sim.send('t', BODIES.slice(0, 30))
  await sim.run(2_000, 100)
  await sim.kv.sync()
  const staleKv = sim.kv.durable()
  for (const body of BODIES.slice(30)) await sim.send('t', [body])
  return { sim, staleKv }
}

async function crashedFolder(): Promise<SavedFolder & { readonly disk: SimDisk; readonly kv: SimKv }> {
  const { sim, staleKv } = await loadedBroker()
  sim.crash(new Prng(1))
  return { disk: sim.disk, kv: staleKv, identity: IDENTITY, clock: sim.clock, limits: SMALL_LOG }
}

async function saved(folder: SavedFolder): Promise<BackupFile> {
  const file = new BackupFile()
  await saveBackup(folder, async (chunks) => void (await file.write(chunks)))
  return file
}

/** Restores the backup, starts a broker on it and consumes everything. */
async function delivered(frames: AsyncIterable<BackupFrame>): Promise<string[]> {
  const folder = { disk: new SimDisk(), kv: new SimKv(), clock: new ManualClock() }
  const shape = { ...SMALL_LOG, segmentBytes: SEGMENT_BYTES }
  await restoreBackup(frames, { ...folder, logger: new QuietLogger(), shape })
  const sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, after: folder as SimBroker })
  const bodies: string[] = []
  for (;;) {
    const messages = await sim.finish(sim.receive({ invisibleMs: 600_000 }))
    if (messages.length === 0) return bodies
    bodies.push(...messages.map(bodyText))
  }
}

function flipBit(disk: SimDisk, fromEnd: number): void {
  disk.edit(SEGMENT, (bytes) => {
    const at = bytes.byteLength - fromEnd
    bytes[at] = (bytes[at] ?? 0) ^ 1
    return bytes
  })
}

describe('the backup of a crashed member', () => {
  test('restores every acknowledged message, though its tables are behind', async () => {
    const file = await saved(await crashedFolder())
    const { formatVersion, appliedIndex, tail } = await verifyBackup(file.frames())
    expect(formatVersion).toBe(2)
    expect(tail?.lastIndex).toBeGreaterThanOrEqual(appliedIndex + 20)
    expect(tail?.inDoubt).toBe(false)
    expect(await delivered(file.frames())).toEqual(BODIES)
  })

  test('needs no tables', async () => {
    for (const kv of [new SimKv(), undefined]) {
      const file = await saved({ ...(await crashedFolder()), kv })
      expect(await delivered(file.frames())).toEqual(BODIES)
    }
  })

  test('contains no corrupt row, whichever row is corrupt', async () => {
    const folder = await crashedFolder()
    const rows = []
    for await (const chunk of folder.kv.scan(MACHINE_ROWS_START, MACHINE_ROWS_END)) rows.push(...chunk)
    expect(rows.length).toBeGreaterThan(3)
    for (const [key, value] of rows) {
      await folder.kv.batch([
        { key, value: value.map((byte, at) => (at === value.length - 1 ? byte ^ 1 : byte)) },
      ])
      const file = await saved(folder)
      expect(await verifyBackup(file.frames())).toMatchObject({ appliedIndex: 0 })
      await folder.kv.batch([{ key, value }])
    }
  })

  test('leaves out an unfinished write, which nobody acknowledged', async () => {
    const folder = await crashedFolder()
    folder.disk.edit(SEGMENT, (bytes) => Buffer.concat([bytes, bytes.subarray(0, 10)]))
    const file = await saved(folder)
    expect((await verifyBackup(file.frames())).tail?.inDoubt).toBe(false)
    expect(await delivered(file.frames())).toEqual(BODIES)
  })

  test('is marked as in doubt when the last write is corrupt', async () => {
    const folder = await crashedFolder()
    flipBit(folder.disk, 1)
    const file = await saved(folder)
    expect((await verifyBackup(file.frames())).tail?.inDoubt).toBe(true)
  })

  test('is refused when the tail is corrupt below the synced mark, unless an incomplete one is allowed', async () => {
    const { sim, staleKv } = await loadedBroker()
    await sim.broker.close()
    const folder = { disk: sim.disk, kv: staleKv, identity: IDENTITY, clock: sim.clock, limits: SMALL_LOG }
    flipBit(sim.disk, 1_000)
    await expect(saved(folder)).rejects.toThrow(/damaged after entry \d+.*--allow-incomplete/)
    const file = await saved({ ...folder, allowIncomplete: true })
    expect((await verifyBackup(file.frames())).tail?.inDoubt).toBe(true)
    const bodies = await delivered(file.frames())
    expect(bodies.length).toBeGreaterThan(30)
    expect(bodies).toEqual(BODIES.slice(0, bodies.length))
  })
})

describe('the backup of a running member', () => {
  function savedMember({ broker, log, clock }: SimBroker): SavedMember {
    return { freeze: () => broker.log.snapshots.freeze(), log, identity: IDENTITY, members: () => [], clock }
  }

  test('restores entries that it cannot commit', async () => {
    const { sim } = await loadedBroker()
    sim.disk.hook = () => new Promise(() => undefined)
    sim.broker.operations.send(message('t', 'unapplied')).catch(() => undefined)
    await sim.run(50)
    const file = new BackupFile()
    await sim.finish(saveRunning(savedMember(sim), file.write))
    expect(await delivered(file.frames())).toEqual([...BODIES, 'unapplied'])
  })

  test('is of version 1 when the member applies its log', async () => {
    const { sim } = await loadedBroker()
    const file = new BackupFile()
    await sim.finish(saveRunning(savedMember(sim), file.write))
    expect(await verifyBackup(file.frames())).toMatchObject({ formatVersion: 1 })
    expect(await delivered(file.frames())).toEqual(BODIES)
  })

  test('stops the member when a read of the log violates an invariant', async () => {
    const { sim } = await loadedBroker()
    const stops: string[] = []
    const boundary = new FailStopBoundary(({ message }) => stops.push(message))
    sim.log.readRecords = async () => broken('records are contiguous')
    const [save] = bindHandlers(snapshotService(savedMember(sim), boundary, { hasLeader: () => false }))
    if (save?.type !== 'flow') throw new Error('a backup is a flow')
    const flow = { send: () => Promise.resolve(true), over: new AbortController().signal }
    const saving = save.handle(callContext(Infinity), Buffer.alloc(0), flow)
    await expect(sim.finish(saving)).rejects.toThrow(InvariantError)
    expect(stops).toEqual(['records are contiguous'])
  })

  test('fails when a new leader replaces the tail meanwhile', async () => {
    const group = await SimGroup.start(3)
    const deposed: SimMember = await group.leader()
    const { server, log } = deposed
    if (server === null || log === null) throw new Error('the leader runs')
    group.isolate(deposed, true)
    group.propose(deposed, 'never committed').catch(() => undefined)
    await group.run(2_000)
    const member = {
      freeze: () => server.snapshots.freeze(),
      log,
      identity: IDENTITY,
      members: () => [],
      clock: group.clock,
    }
    let resume: ((more: boolean) => void) | undefined
    const outcome = saveRunning(member, () =>
      resume === undefined ? new Promise((resolve) => (resume = resolve)) : Promise.resolve(true),
    ).catch((error: unknown) => error)
    await group.until('the manifest is written', () => resume !== undefined)
    group.isolate(deposed, false)
    await group.converge()
    resume?.(true)
    expect(await outcome).toMatchObject({ code: 'BUSY' })
  })
})

test('a backup whose rows do not give its digest fails verification', async () => {
  const file = await saved(await crashedFolder())
  async function* withOtherDigest(): AsyncGenerator<BackupFrame> {
    for await (const frame of file.frames()) {
      yield frame.type === 'manifest' ? { ...frame, manifest: { ...frame.manifest, digest: '0' } } : frame
    }
  }
  await expect(verifyBackup(withOtherDigest())).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
})

test('the backup fixture of version 2 restores its tail', async () => {
  const frames = (): AsyncGenerator<BackupFrame> =>
    readBackup(createReadStream(new URL('../formats/group-2.dls', import.meta.url)))
  const manifest: BackupManifest = await verifyBackup(frames())
  expect(manifest.formatVersion).toBe(2)
  expect(await delivered(frames())).toEqual(BODIES)
})
