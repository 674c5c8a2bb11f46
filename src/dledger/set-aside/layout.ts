/**
 * The names of set-aside data (docs/operating/set-aside-data.md). A copy is a directory `before-*` in the data directory,
 * with the layout of a data directory. A rename cannot leave its disk, so the files of a store directory that is a link or
 * a mount point stay inside that directory: those of `log` are in `log/before-*`.
 */
import { IDENTITY_PATH } from '../../base/identity-path.ts'
import type { FolderDisk } from '../../base/ports.ts'

export { STORE_FOLDERS } from '../../base/file-systems.ts'

/** The suffix of a copy into which a whole directory is being moved. Release 0.3.0 uses it too. */
export const PART_SUFFIX = '.part'
/** The suffix of a copy into which the end of a log is being moved. */
export const CUT_SUFFIX = '.cut'

const COPY_NAME = /^before-[\w.@-]+-[\da-f]{8}(?:\.part|\.cut)?$/
const MEMBER_FILE = /^(?:(?:identity|restore|failovers)\.json.*|meta(?:\..+)?)$/

export function isCopyName(name: string): boolean {
  return COPY_NAME.test(name)
}

/** The name that a copy has when it is complete, and that its parts on other disks always have. */
export function finalName(name: string): string {
  return name.replace(/\.(?:part|cut)$/, '')
}

/** The copies in a data directory, complete or not. */
export async function copyNames(disk: FolderDisk): Promise<string[]> {
  return (await disk.listFolders('.')).filter(isCopyName)
}

/** The top-level files that belong to a member, with the identity first. */
export async function memberFiles(disk: FolderDisk): Promise<string[]> {
  const names = (await disk.list('.')).filter((name) => MEMBER_FILE.test(name))
  return names.toSorted((a, b) => Number(b === IDENTITY_PATH) - Number(a === IDENTITY_PATH))
}

/** Whether an interrupted move may have left data behind. The identity moves first, so a directory with one is whole. */
export async function isHalfMoved(disk: FolderDisk): Promise<boolean> {
  if ((await disk.list('.')).includes(IDENTITY_PATH)) return false
  return (await copyNames(disk)).some((name) => name.endsWith(PART_SUFFIX))
}
