/** Lets a simulated disk report the space of two file systems. */
import type { FileSystemSpace } from '../../../src/base/file-systems.ts'
import type { Disk } from '../../../src/base/ports.ts'

export function withLogDisk<D extends Disk>(disk: D, data: FileSystemSpace, log: FileSystemSpace): D {
  disk.space = async () => ({
    ...log,
    fileSystems: [
      { ...data, folders: ['.', 'tables', 'index'] },
      { ...log, folders: ['log'] },
    ],
  })
  return disk
}
