/**
 * The one way to empty a data directory: its contents are renamed into a copy, and nothing else deletes a copy. Each step
 * is durable before the next:
 *
 * 1. Create `before-*.part`, and move the identity into it. From here on, no member starts on the directory.
 * 2. Move the other files.
 * 3. Remove the suffix.
 *
 * A repeat continues the unfinished copy. The caller excludes every other user of the directory.
 */
import { assert } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { IDENTITY_PATH } from '../../base/identity-path.ts'
import type { Clock, FolderDisk } from '../../base/ports.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import {
  copyNames,
  finalName,
  isCopyName,
  isHalfMoved,
  memberFiles,
  PART_SUFFIX,
  STORE_FOLDERS,
} from './layout.ts'
import { finishCut } from './log-cut.ts'
import { isDiskFull, makeFolder, moveFolder, syncFolders } from './move-files.ts'

export interface SetAside {
  readonly disk: FolderDisk
  readonly clock: Clock
  /** The name of a new copy. Rule: it was never used. */
  readonly name: string
  /** A directory without data, which becomes the copy if the disk has no block for a new one. */
  readonly spareFolder?: string
}

/** Returns the name of the copy; `undefined` if the directory had nothing to set aside. */
export async function setAside({ disk, clock, name, spareFolder }: SetAside): Promise<string | undefined> {
  assert(isCopyName(name) && finalName(name) === name, 'a new copy has the name of a complete one', { name })
  // A killed run may have renamed files without syncing their directory.
  await disk.syncFolder('.')
  await finishCut(disk, clock)
  let part = await resumedPart(disk)
  if (part === undefined) {
    if (!(await hasData(disk))) return undefined
    part = name + PART_SUFFIX
    await createPart(disk, part, spareFolder)
  }
  for (const file of await memberFiles(disk)) {
    await disk.rename(file, `${part}/${file}`)
    await syncFolders(disk, [part, '.'])
  }
  for (const folder of STORE_FOLDERS) await moveFolder(disk, part, folder)
  assert(!(await hasData(disk)), 'the directory is empty before its copy is complete')
  await complete(disk, part)
  return finalName(part)
}

/** Throws FOLDER_REFUSED while the rest of a member's data waits to be set aside. `path` names the directory. */
export async function refuseHalfMoved(disk: FolderDisk, path: string): Promise<void> {
  if (!(await isHalfMoved(disk))) return
  throw new BrokerError(
    'FOLDER_REFUSED',
    `The data in ${path} is only partly set aside. Finish with "dledger-cli data set-aside --data ${shellWord(path)}".`,
  )
}

/** The unfinished copy to which the present data belongs. Any other is completed as it is, so that no two members mix. */
async function resumedPart(disk: FolderDisk): Promise<string | undefined> {
  const parts = (await copyNames(disk)).filter((name) => name.endsWith(PART_SUFFIX))
  const [only] = parts
  if (only !== undefined && parts.length === 1 && (await isContinued(disk, only))) return only
  for (const part of parts) await complete(disk, part)
  return undefined
}

async function isContinued(disk: FolderDisk, part: string): Promise<boolean> {
  const moved = await disk.list(part)
  const left = await memberFiles(disk)
  for (const folder of STORE_FOLDERS) {
    left.push(...(await disk.list(folder)).map((name) => `${folder}/${name}`))
  }
  const taken = new Set(moved)
  for (const folder of STORE_FOLDERS) {
    for (const place of [`${part}/${folder}`, `${folder}/${finalName(part)}`])
      for (const name of await disk.list(place)) taken.add(`${folder}/${name}`)
  }
  if (left.includes(IDENTITY_PATH)) return taken.size === 0
  // LevelDB's `LOG` files are ignored, because checking whether the directory is in use creates them again.
  return !left.some((path) => taken.has(path) && !/\/LOG(?:\.old)?$/.test(path))
}

async function hasData(disk: FolderDisk): Promise<boolean> {
  for (const folder of STORE_FOLDERS) if ((await disk.list(folder)).length > 0) return true
  return (await memberFiles(disk)).length > 0
}

async function createPart(disk: FolderDisk, part: string, spareFolder: string | undefined): Promise<void> {
  try {
    await makeFolder(disk, part)
  } catch (error) {
    const hasSpare = spareFolder !== undefined && (await disk.listFolders('.')).includes(spareFolder)
    if (!isDiskFull(error) || !hasSpare) throw error
    for (const name of await disk.list(spareFolder)) await disk.remove(`${spareFolder}/${name}`)
    await disk.rename(spareFolder, part)
    await disk.syncFolder('.')
  }
}

async function complete(disk: FolderDisk, part: string): Promise<void> {
  await disk.rename(part, finalName(part))
  await disk.syncFolder('.')
}
