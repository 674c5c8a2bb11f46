/** Proves that a backup restores: restores it into a spare directory, opens that as a member does, and applies its log. */
import { logIndex, term } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import { loadVerifiedMachine, type MachineView, type Pointer } from '../broker/api/state.ts'
import { EntryBodies } from '../dledger/log/entry-bodies.ts'
import { LogStore } from '../dledger/log/log-store.ts'
import type { LogShape } from '../dledger/log/files/segment.ts'
import { type BackupFrame, type BackupManifest, tailOf } from '../dledger/snapshot/backup-frames.ts'
import { type NewFolder, restoreBackup } from './backup-restore.ts'

/** The machine keeps changed rows in memory until they are drained. */
const ENTRIES_PER_DRAIN = 256

/** An empty directory, which takes the size of its segments from the backup. */
export interface SpareFolder extends Omit<NewFolder, 'shape'> {
  readonly limits: Omit<LogShape, 'segmentBytes'>
}

export interface Replayed {
  readonly manifest: BackupManifest
  /** The digest after the last entry. */
  readonly digest: string
}

/** A verified backup after its last entry. It is valid only during the callback that receives it. */
export interface ReplayedState extends Pick<SpareFolder, 'kv'> {
  readonly manifest: BackupManifest
  readonly view: MachineView
  readonly read: (pointer: Pointer) => Promise<Uint8Array>
}

/** `savedDigest` is what the saved member had after the last entry, if that is known. Throws DATA_DAMAGED. */
export async function replayBackup(
  frames: AsyncGenerator<BackupFrame>,
  folder: SpareFolder,
  savedDigest: string | undefined,
  use?: (state: ReplayedState) => Promise<void>,
): Promise<Replayed> {
  const { disk, kv, clock, logger, limits } = folder
  const first = await frames.next()
  if (first.done === true || first.value.type !== 'manifest') {
    throw new BrokerError('DATA_DAMAGED', 'The backup does not begin with its manifest.')
  }
  const shape = { ...limits, segmentBytes: first.value.manifest.segmentBytes }
  const manifest = await restoreBackup(prepended(first.value, frames), { ...folder, shape })
  const { machine } = await loadVerifiedMachine(kv)
  const options = { ...shape, clock, create: false, committedIndex: machine.appliedIndex }
  const log = await LogStore.open(disk, { ...options, term: term(tailOf(manifest).lastTerm) }, logger)
  try {
    const bodies = new EntryBodies(log)
    while (machine.appliedIndex < log.lastIndex) {
      const index = logIndex(machine.appliedIndex + 1)
      const { position, body } = bodies.cachedBody(index) ?? (await bodies.readBody(index, log.lastIndex))
      machine.apply({ index, position }, body)
      machine.takeEffects()
      if (index % ENTRIES_PER_DRAIN === 0) await kv.batch(machine.drain())
    }
    const { index, digest } = machine.digests().applied
    // A backup that ends at its wrapped rows records the digest of their cover.
    const expected = savedDigest === first.value.manifest.digest ? manifest.digest : savedDigest
    if (digest !== (expected ?? digest)) {
      const message = `The restored log gives digest ${digest} at entry ${index}, but the saved member had ${expected}.`
      throw new BrokerError('DATA_DAMAGED', message)
    }
    await kv.batch(machine.drain())
    await use?.({ manifest, view: machine, kv, read: ({ position, size }) => log.bytes.read(position, size) })
    return { manifest, digest }
  } finally {
    await log.close()
  }
}

async function* prepended<Item>(first: Item, rest: AsyncIterable<Item>): AsyncGenerator<Item> {
  yield first
  yield* rest
}
