/** Verifies a backup without restoring it. Frame checksums cannot show that a row was already corrupt when it was saved. */
import { BrokerError } from '../base/errors.ts'
import type { KvRows } from '../base/ports.ts'
import type { BackupFrame, BackupManifest } from '../dledger/snapshot/backup-frames.ts'
import { examineRows } from '../broker/api/state.ts'
import { checkedFrames, rowsError } from './backup-check.ts'

/** Reads every frame and returns the manifest. Throws DATA_DAMAGED unless the rows give the digest that it names. */
export async function verifyBackup(frames: AsyncIterable<BackupFrame>): Promise<BackupManifest> {
  const manifests: BackupManifest[] = []
  async function* rows(): KvRows {
    for await (const frame of checkedFrames(frames)) {
      if (frame.type === 'manifest') manifests.push(frame.manifest)
      if (frame.type === 'rows') yield frame.rows
    }
  }
  const { index, digest } = await examineRows(rows()).catch((error: unknown) =>
    Promise.reject(rowsError(error)),
  )
  const [manifest] = manifests
  if (manifest === undefined) throw new BrokerError('DATA_DAMAGED', 'The backup has no manifest.')
  if (index === manifest.appliedIndex && digest === manifest.digest) return manifest
  const message = `The rows of the backup give digest ${digest} at entry ${index}, not ${manifest.digest} at ${manifest.appliedIndex}.`
  throw new BrokerError('DATA_DAMAGED', message)
}
