/** The directories of ephemeral clusters. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { lstat, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { refuseInUse, runningOwner } from '../../store/folder-lock.ts'
import { DEV_FILE } from '../clients/endpoints.ts'

const PREFIX = 'dledger-ephemeral-'
const NAME = new RegExp(`^${PREFIX}[A-Za-z0-9]{6}$`)
/** A write that was under way can add a file during the removal. */
const REMOVAL = { recursive: true, force: true, maxRetries: 3 }

/** Creates a directory in `parent` that is deleted when this process exits. Throws FOLDER_REFUSED. */
export function createTemporaryDirectory(parent: string): string {
  try {
    const path = mkdtempSync(join(parent, PREFIX))
    process.once('exit', () => rmSync(path, REMOVAL))
    return path
  } catch (cause) {
    const message = `--ephemeral needs a writable temporary directory (TMPDIR): ${messageOf(cause)}`
    throw new BrokerError('FOLDER_REFUSED', message, { cause })
  }
}

/** Deletes this user's directories whose supervisor was killed. One that cannot be examined stays. */
export async function sweepTemporaryDirectories(parent: string): Promise<void> {
  const names = (await readdir(parent).catch(() => [])).filter((name) => NAME.test(name))
  await Promise.allSettled(names.map((name) => removeIfAbandoned(join(parent, name))))
}

async function removeIfAbandoned(path: string): Promise<void> {
  const stats = await lstat(path)
  if (!stats.isDirectory() || stats.uid !== (process.getuid?.() ?? stats.uid)) return
  // A supervisor writes its note only after it has locked the directory.
  if (!existsSync(join(path, DEV_FILE)) || (await runningOwner(path)) !== undefined) return
  // The owner may run in another container.
  await refuseInUse(path)
  await rm(path, REMOVAL)
}
