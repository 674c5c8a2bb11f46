/** The file systems that a data directory spans (docs/operating/disks.md). */

/** The subdirectories that may be links or mount points. `tls` is not among them, because clients trust its certificate. */
export const STORE_FOLDERS: readonly string[] = ['log', 'tables', 'index']

export interface FileSystemSpace {
  /** Available to an unprivileged process. */
  readonly freeBytes: number
  readonly totalBytes: number
  /** Absent if the file system does not limit the number of files. */
  readonly freeInodes?: number
}

export interface FileSystem extends FileSystemSpace {
  /** The directories on this file system, of `.` and the store directories, in that order. */
  readonly folders: readonly [string, ...string[]]
}

/** The space on the file system of the log. */
export interface DirectorySpace extends FileSystemSpace {
  /** All file systems of the data directory. May be absent if there is only one. */
  readonly fileSystems?: readonly FileSystem[]
}

export function fileSystemsOf(space: DirectorySpace): readonly FileSystem[] {
  return space.fileSystems ?? [{ ...space, folders: ['.', ...STORE_FOLDERS] }]
}

/** `folder` is `.` or a store directory. */
export function spaceOf(space: DirectorySpace, folder: string): FileSystemSpace {
  return space.fileSystems?.find(({ folders }) => folders.includes(folder)) ?? space
}
