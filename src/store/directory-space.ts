/** Measures each file system that a data directory spans. */
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { type DirectorySpace, type FileSystem, spaceOf, STORE_FOLDERS } from '../base/file-systems.ts'
import { diskSpace } from './disk-space.ts'
import { ignoreMissing } from './has-code.ts'

/** A missing store directory counts as a part of `root`, where it would be created. */
export async function directorySpace(root: string): Promise<DirectorySpace> {
  const rootDevice = await deviceOf(root)
  const rootSpace = await diskSpace(root)
  const byDevice = new Map<bigint, FileSystem>([[rootDevice, { ...rootSpace, folders: ['.'] }]])
  for (const folder of STORE_FOLDERS) {
    const path = join(root, folder)
    const device = (await deviceOf(path).catch(ignoreMissing)) ?? rootDevice
    const known = byDevice.get(device)
    if (known === undefined) byDevice.set(device, { ...(await diskSpace(path)), folders: [folder] })
    else byDevice.set(device, { ...known, folders: [...known.folders, folder] })
  }
  if (byDevice.size === 1) return rootSpace
  const fileSystems = [...byDevice.values()]
  return { ...spaceOf({ ...rootSpace, fileSystems }, 'log'), fileSystems }
}

/** Follows links. */
export async function deviceOf(path: string): Promise<bigint> {
  return (await stat(path, { bigint: true })).dev
}
