/** `data delete`: the only code that deletes set-aside data. */
import { lstat, readdir, realpath, rm } from 'node:fs/promises'
import { basename, dirname, resolve } from 'node:path'
import { BrokerError } from '../../base/errors.ts'
import { describeCopy, partsOnOtherDisks, type SetAsideCopy } from '../../dledger/set-aside/copy-list.ts'
import { CUT_SUFFIX, isCopyName, PART_SUFFIX, STORE_FOLDERS } from '../../dledger/set-aside/layout.ts'
import { refuseHalfMoved } from '../../dledger/set-aside/set-aside.ts'
import { refuseInUse } from '../../store/folder-lock.ts'
import { ignoreMissing } from '../../store/has-code.ts'
import { NodeDisk } from '../../store/node-disk.ts'

/**
 * Matches a member's own top-level entries. It excludes an export that was written into a copy, and the files of a copy's part
 * on another disk.
 */
const OWN_ENTRY = /^(?:(?:identity|restore|failovers|cut)\.json.*|meta(?:\..+)?|lock[.-].+|ballast|tls)$/

/** Throws FOLDER_REFUSED unless `given` is set-aside data that may be deleted. */
export async function deletableCopy(given: string): Promise<SetAsideCopy> {
  const path = resolve(given)
  const stats = await lstat(path).catch(ignoreMissing)
  if (stats === undefined) refuse(`${path} does not exist`)
  if (!stats.isDirectory() || !isCopyName(basename(path)))
    refuse(`${path} is not set-aside data: "dledger-cli data list" shows what is`)
  const foreign = (await readdir(path)).find((name) => !STORE_FOLDERS.includes(name) && !OWN_ENTRY.test(name))
  if (foreign !== undefined)
    refuse(
      `${path} is not set-aside data alone: it has ${foreign}. If "dledger-cli data list" shows this path, move that file away first`,
    )
  await refuseUnfinished(path)
  await refuseInUse(path)
  if ((await readdir(path)).some((name) => /^lock\.\d+$/.test(name)))
    refuse(
      `${path} has been used as a data directory, and may be that of a stopped member. If it is not, delete its files lock.NUMBER first`,
    )
  return describeCopy(path)
}

/** Can be repeated after a crash, because the directory that names the other parts is deleted last. */
export async function deleteCopy({ path }: SetAsideCopy): Promise<void> {
  for (const part of [...(await partsOnOtherDisks(path)).values(), path])
    await rm(part, { recursive: true, force: true })
}

/** Throws FOLDER_REFUSED for a copy whose remaining files are still in the data directory. */
export async function refuseUnfinished(path: string): Promise<void> {
  if (!isCopyName(basename(path))) return
  const directory = dirname(await realpath(path))
  if (path.endsWith(PART_SUFFIX)) await refuseHalfMoved(new NodeDisk(directory), directory)
  if (path.endsWith(CUT_SUFFIX)) refuse(`${path} is unfinished: repeat "site failover" or "site return"`)
}

function refuse(reason: string): never {
  throw new BrokerError('FOLDER_REFUSED', `${reason}.`)
}
