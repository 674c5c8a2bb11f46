/** `snapshot prune`: deletes the backups of a directory that are no longer needed. */
import { basename } from 'node:path'
import { BackupDirectory, type Pruned } from '../../backup/backup-directory.ts'
import { changeBackups, failed, openGroupStores } from './backup-io.ts'
import type { StoreOptions } from './store-options.ts'

export interface PruneRequest extends StoreOptions {
  /** Default: all groups. */
  readonly brokerGroup?: string
  /** How far before the newest backup a restore must stay possible. */
  readonly keepMs: number
}

/** Yields the result of each broker group. */
export async function* pruneBackups(
  root: string,
  request: PruneRequest,
): AsyncGenerator<{ readonly group: string; readonly pruned: Pruned }> {
  for (const store of await openGroupStores(root, request.brokerGroup, request)) {
    const pruning = changeBackups(store, async () =>
      (await BackupDirectory.read(store)).prune(request.keepMs),
    )
    yield { group: basename(store.path), pruned: await pruning.catch(failed(store.path, 'written')) }
  }
}
