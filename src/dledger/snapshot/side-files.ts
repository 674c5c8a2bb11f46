/**
 * A `Disk` view of an incoming log's files, which share the live log's directory and have an extra suffix. The view
 * hides the suffix, so that all log code works on them. Installing one is an atomic rename within the directory.
 */
import type { Disk, DiskFile, OpenOptions } from '../../base/ports.ts'

/** The suffix of the names on disk. */
export const SIDE_ENDING = '.incoming'

export class SideFiles implements Disk {
  readonly #disk: Disk

  constructor(disk: Disk) {
    this.#disk = disk
  }

  open(path: string, options: OpenOptions): Promise<DiskFile> {
    return this.#disk.open(path + SIDE_ENDING, options)
  }

  async list(folder: string): Promise<readonly string[]> {
    const names = await this.#disk.list(folder)
    return names
      .filter((name) => name.endsWith(SIDE_ENDING))
      .map((name) => name.slice(0, -SIDE_ENDING.length))
  }

  makeFolder(folder: string): Promise<void> {
    return this.#disk.makeFolder(folder)
  }

  remove(path: string): Promise<void> {
    return this.#disk.remove(path + SIDE_ENDING)
  }

  rename(from: string, to: string): Promise<void> {
    return this.#disk.rename(from + SIDE_ENDING, to + SIDE_ENDING)
  }

  syncFolder(folder: string): Promise<void> {
    return this.#disk.syncFolder(folder)
  }

  space(): Promise<{ readonly freeBytes: number; readonly totalBytes: number }> {
    return this.#disk.space()
  }
}
