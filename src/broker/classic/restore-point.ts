/** Finds the end time of the backup from which this broker group was restored. */
import { logIndex, type Millis } from '../../base/brand.ts'
import type { LogStore } from '../../dledger/log/log-store.ts'
import { timesOf } from '../machine/codec/entry-codec.ts'

/** The time of the backup's last entry, as log time and on the `timeWithLeader` clock. */
export interface RestorePoint {
  readonly time: Millis
  readonly timeWithLeader: number
}

/** `foundedAt` is the last index of the backup, or 0. `undefined` also once retention has deleted that part of the log. */
export async function readRestorePoint(
  log: Pick<LogStore, 'base' | 'readBody'>,
  foundedAt: number,
): Promise<RestorePoint | undefined> {
  for (let index = foundedAt; index > log.base.index; index--) {
    const times = timesOf(await log.readBody(logIndex(index)))
    if (times !== undefined)
      return { time: times.stampMs, timeWithLeader: times.stampMs + times.setBackMs - times.pausedMs }
  }
  return undefined
}
