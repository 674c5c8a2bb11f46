/** Checks that a store returns what a backup has written, through the calls that a restore uses. */
import { crc32 } from '../base/crc32.ts'
import { messageOf } from '../base/errors.ts'
import { type BackupStore, StoreError } from './storage/backup-store.ts'

export interface WrittenFile {
  readonly name: string
  readonly bytes: number
  readonly crc: number
}

export function writtenFile(name: string, chunks: readonly Uint8Array[] = []): WrittenFile {
  return chunks.reduce(extended, { name, bytes: 0, crc: 0 })
}

export function extended(file: WrittenFile, chunk: Uint8Array): WrittenFile {
  return { name: file.name, bytes: file.bytes + chunk.byteLength, crc: crc32(chunk, file.crc) }
}

/** Throws a `StoreError`, because the member that served the backup is not at fault. */
export async function readBack(store: BackupStore, { name, bytes, crc }: WrittenFile): Promise<void> {
  let read = writtenFile(name)
  try {
    for await (const chunk of store.read(name)) read = extended(read, chunk)
  } catch (error) {
    throw unreadable(store, name, messageOf(error), error)
  }
  if (read.bytes !== bytes || read.crc !== crc)
    throw unreadable(store, name, 'it differs from what was written')
}

/** Throws a `StoreError` unless the store lists each file with its size. */
export async function checkListed(store: BackupStore, sizes: ReadonlyMap<string, number>): Promise<void> {
  const listed = await store.sizes((name) => sizes.has(name))
  for (const [name, bytes] of sizes) {
    const size = listed.get(name) ?? 0
    if (size !== bytes) throw unreadable(store, name, `it is listed with ${size} of ${bytes} bytes`)
  }
}

function unreadable(store: BackupStore, name: string, reason: string, cause?: unknown): StoreError {
  return new StoreError('refused', `${store.path}/${name} could not be read back: ${reason}`, cause)
}
