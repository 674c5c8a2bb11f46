/** Refuses a data directory of which a disk is not mounted or is read-only. The checks change nothing. */
import { access, constants, readdir, readlink, realpath, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { BrokerError } from '../base/errors.ts'
import { STORE_FOLDERS } from '../base/file-systems.ts'
import { IDENTITY_PATH } from '../base/identity-path.ts'
import { deviceOf } from './directory-space.ts'
import { hasCode } from './has-code.ts'

/** Throws FOLDER_REFUSED with a transient cause, so that a service manager repeats the start until the disk is there. */
export async function refuseMissingDisks(directory: string): Promise<void> {
  for (const folder of ['.', ...STORE_FOLDERS]) await refuseUnusable(join(directory, folder))
  if (!(await isLogUnmounted(directory))) return
  refuse(
    `${join(directory, 'log')} is empty, although this member has had a log: mount its disk. If the log is lost, remove that directory and replace the member (docs/operating/disks.md).`,
  )
}

/** Any other error is left to the code that opens the directory. */
async function refuseUnusable(path: string): Promise<void> {
  try {
    await access(path, constants.W_OK)
  } catch (error) {
    if (hasCode(error, 'EROFS')) {
      refuse(
        `${path} is on a read-only file system: check the kernel's log and the mount, and under systemd that ReadWritePaths has ${await realpath(path)} (docs/operating/disks.md).`,
      )
    }
    if (hasCode(error, 'ENOENT') && (await readlink(path).catch(() => undefined)) !== undefined)
      refuse(`${path} is a link to nothing: mount its disk, or remove the link.`)
  }
}

/**
 * The identity is written after the log and set aside before it, so a member never has an empty log directory. One
 * that is on a file system of its own is a new disk, and the log is lost.
 */
async function isLogUnmounted(directory: string): Promise<boolean> {
  const log = join(directory, 'log')
  try {
    await stat(join(directory, IDENTITY_PATH))
    if ((await readdir(log)).length > 0) return false
    return [await deviceOf(directory), await deviceOf('/')].includes(await deviceOf(log))
  } catch {
    return false
  }
}

function refuse(message: string): never {
  const cause = Object.assign(new Error('a disk is unavailable'), { code: 'ENODEV' })
  throw new BrokerError('FOLDER_REFUSED', message, { cause })
}
