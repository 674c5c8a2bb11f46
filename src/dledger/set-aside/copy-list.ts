/** Finds and measures the set-aside data of a data directory on the real file system. It takes no lock and writes nothing. */
import { lstat, readdir, readFile } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { z } from 'zod'
import { IDENTITY_PATH } from '../../base/identity-path.ts'
import { ignoreMissing } from '../../store/has-code.ts'
import { NodeDisk } from '../../store/node-disk.ts'
import { copyNames, finalName, isCopyName, STORE_FOLDERS } from './layout.ts'

const ORIGIN = z.object({ clusterId: z.string(), group: z.string() })

export interface SetAsideCopy {
  /** Absolute. */
  readonly path: string
  /** The size of its files, on all disks. */
  readonly bytes: number
  readonly createdAtMs: number
  /** The cluster and the broker group that the data belonged to; missing if its identity is unreadable. */
  readonly clusterId?: string
  readonly group?: string
}

/** Oldest first. A directory that is missing has none. */
export async function listCopies(directory: string): Promise<SetAsideCopy[]> {
  const copies: SetAsideCopy[] = []
  for (const name of await copyNames(new NodeDisk(directory))) {
    const copy = await describeCopy(resolve(directory, name)).catch(ignoreMissing)
    if (copy !== undefined) copies.push(copy)
  }
  return copies.sort((a, b) => a.createdAtMs - b.createdAtMs)
}

/** Also looks one level down, where a host with several broker groups has their data directories. */
export async function listCopiesBelow(directory: string): Promise<SetAsideCopy[]> {
  const entries = (await readdir(directory, { withFileTypes: true }).catch(ignoreMissing)) ?? []
  const children = entries
    .filter((entry) => entry.isDirectory() && entry.name !== 'lost+found')
    .filter(({ name }) => !isCopyName(name) && !STORE_FOLDERS.includes(name))
  const copies = await listCopies(directory)
  for (const { name } of children) copies.push(...(await listCopies(join(directory, name))))
  return copies
}

export async function describeCopy(path: string): Promise<SetAsideCopy> {
  const createdAtMs = Math.floor((await lstat(path)).mtimeMs)
  let bytes = await bytesBelow(path)
  for (const part of (await partsOnOtherDisks(path)).values()) bytes += await bytesBelow(part)
  return { path, bytes, createdAtMs, ...(await originOf(path)) }
}

/** The directories that hold the rest of the copy at the absolute `path`, by store directory. */
export async function partsOnOtherDisks(path: string): Promise<Map<string, string>> {
  const parts = new Map<string, string>()
  for (const folder of isCopyName(basename(path)) ? STORE_FOLDERS : []) {
    const part = join(dirname(path), folder, finalName(basename(path)))
    if ((await lstat(part).catch(ignoreMissing))?.isDirectory() === true) parts.set(folder, part)
  }
  return parts
}

/** Reads any version of the identity, and ignores one that is missing or damaged. */
export async function originOf(path: string): Promise<Pick<SetAsideCopy, 'clusterId' | 'group'>> {
  try {
    return ORIGIN.parse(JSON.parse(await readFile(join(path, IDENTITY_PATH), 'utf8')))
  } catch {
    return {}
  }
}

/** Follows no link. */
async function bytesBelow(directory: string): Promise<number> {
  let bytes = 0
  for (const entry of (await readdir(directory, { withFileTypes: true }).catch(ignoreMissing)) ?? []) {
    const path = join(directory, entry.name)
    if (entry.isDirectory()) bytes += await bytesBelow(path)
    else if (entry.isFile()) bytes += (await lstat(path).catch(ignoreMissing))?.size ?? 0
  }
  return bytes
}
