/**
 * The file `restore.json`, which records how recent the backup behind a data directory was. It is separate from the
 * identity, because earlier versions refuse an identity with an unknown field.
 */
import { z } from 'zod'
import { utf8, utf8Text } from '../../base/bytes.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Disk } from '../../base/ports.ts'
import { readFully } from '../../store/read-fully.ts'

const RESTORE_PATH = 'restore.json'
const RESTORE_BYTES_MAX = 4_096
const RESTORE_SCHEMA = z.object({ stateTimeMs: z.int().min(1) })

/** Stores the log time of the restored state durably. Call it before the identity is written. */
export async function writeRestoreRecord(disk: Disk, stateTimeMs: number): Promise<void> {
  const bytes = utf8(`${JSON.stringify({ stateTimeMs: Math.max(1, stateTimeMs) })}\n`)
  const file = await disk.open(RESTORE_PATH, { create: true })
  try {
    await file.write([bytes], 0)
    await file.truncate(bytes.byteLength)
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.syncFolder('.')
}

/** The log time of the restored state; 0 for a directory without the file. Throws DATA_DAMAGED. */
export async function readRestoredStateTime(disk: Disk): Promise<number> {
  if (!(await disk.list('.')).includes(RESTORE_PATH)) return 0
  const file = await disk.open(RESTORE_PATH, { create: false })
  try {
    const bytes = await readFully(file, new Uint8Array(Math.min(await file.size(), RESTORE_BYTES_MAX)), 0)
    return RESTORE_SCHEMA.parse(JSON.parse(utf8Text(bytes))).stateTimeMs
  } catch (cause) {
    const message = `${RESTORE_PATH} in the data directory is unreadable and can be deleted: ${messageOf(cause)}`
    throw new BrokerError('DATA_DAMAGED', message, { cause })
  } finally {
    await file.close()
  }
}
