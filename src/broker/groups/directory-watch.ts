/** The broker groups in this member's applied state, with a signal after each batch of entries that changed them. */
import type { GroupDirectory, KnownGroup, WatchedGroupDirectory } from '../../base/broker-groups.ts'

export class DirectoryWatch implements WatchedGroupDirectory {
  readonly #directory: GroupDirectory
  readonly #listeners = new Set<() => void>()
  #reportedVersion: number

  constructor(directory: GroupDirectory) {
    this.#directory = directory
    this.#reportedVersion = directory.version
  }

  get groups(): ReadonlyMap<string, KnownGroup> {
    return this.#directory.groups
  }

  get version(): number {
    return this.#directory.version
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** The owner calls this after it has applied entries. */
  applied(): void {
    if (this.#reportedVersion === this.#directory.version) return
    this.#reportedVersion = this.#directory.version
    for (const listener of this.#listeners) listener()
  }
}
