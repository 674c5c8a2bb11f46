/**
 * The empty file `log/partial`. It exists from before a lagging member deletes segments below the group's floor until it
 * has applied that floor. Meanwhile its tables can point to deleted bytes whose copies it has not received.
 */
import { BrokerError } from '../../base/errors.ts'
import type { Disk } from '../../base/ports.ts'
import { LOG_FOLDER } from './files/segment.ts'

const NAME = 'partial'
export const PARTIAL_PATH = `${LOG_FOLDER}/${NAME}`

/** Durably creates or deletes the marker. */
export async function setPartial(disk: Disk, isSet: boolean): Promise<void> {
  if (isSet) await (await disk.open(PARTIAL_PATH, { create: true })).close()
  else if (await isPartial(disk)) await disk.remove(PARTIAL_PATH)
  else return
  await disk.syncFolder(LOG_FOLDER)
}

/** Throws ILLEGAL_OPERATION if this member's data must not be the source of a backup, a snapshot or a recovery. */
export async function refusePartial(disk: Disk): Promise<void> {
  if (!(await isPartial(disk))) return
  throw new BrokerError(
    'ILLEGAL_OPERATION',
    'This member deleted old segments to make room and has not caught up since, so it lacks messages. Use another member or a backup.',
  )
}

export async function isPartial(disk: Disk): Promise<boolean> {
  return (await disk.list(LOG_FOLDER)).includes(NAME)
}
