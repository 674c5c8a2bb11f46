/** The port through which backups reach their storage: a directory, or a prefix in a bucket. */
import { BrokerError } from '../../base/errors.ts'
import { hasCode } from '../../store/has-code.ts'

/** The usual size of the chunks that a store reads. Each becomes a frame of a backup file. */
export const READ_BYTES = 1024 * 1024

/** One directory of immutable files. */
export interface BackupStore {
  /** The path or URL, without secrets. */
  readonly path: string
  child(name: string): BackupStore
  /** The names of the subdirectories. */
  children(): Promise<string[]>
  /** The size of each file whose name is wanted. */
  sizes(isWanted: (name: string) => boolean): Promise<Map<string, number>>
  read(name: string): AsyncIterable<Uint8Array>
  /** The caller holds the lock, and closes the file. */
  create(name: string): Promise<NewFile>
  /** Deletes files durably. The caller holds the lock. */
  remove(names: readonly string[]): Promise<void>
  /** Runs `change` as the only writer. Throws BUSY if there is another. */
  withLock<T>(change: () => Promise<T>): Promise<T>
}

/** A file that appears whole and durable, or not at all. */
export interface NewFile {
  /** The file may keep `bytes`, so the caller must not change them. */
  write(bytes: Uint8Array): Promise<void>
  publish(): Promise<void>
  close(): Promise<void>
}

/** A failure of the storage or of its key. It says nothing about a backup or about the member that serves one. */
export class StoreError extends BrokerError {
  readonly kind: 'missing' | 'full' | 'transient' | 'refused'

  constructor(kind: StoreError['kind'], message: string, cause?: unknown) {
    super('STORAGE_FAILED', message, { cause })
    this.kind = kind
  }
}

export function isMissing(error: unknown): boolean {
  return error instanceof StoreError ? error.kind === 'missing' : hasCode(error, 'ENOENT')
}

export async function putFile(
  store: BackupStore,
  name: string,
  chunks: readonly Uint8Array[],
): Promise<void> {
  const file = await store.create(name)
  try {
    for (const chunk of chunks) await file.write(chunk)
    await file.publish()
  } finally {
    await file.close()
  }
}
