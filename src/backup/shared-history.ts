/** Finds how much of a stopped member's log a running broker group shares. Only a proof counts, because the shared part may be left out. */
import { type History, historyCheckOf } from '../broker/api/resend.ts'
import { timesOf } from '../broker/api/state.ts'
import { RECORD_HEADER_BYTES } from '../dledger/log/files/record-codec.ts'
import type { DirectoryState } from './directory-state.ts'

export interface SharedHistory {
  /** The log is shared below this position. */
  readonly endPosition: number
  /** Whatever happened before this log time is shared. */
  readonly endMs: number
}

/** Answers `DescribeHistory` for one broker group. */
export type AskHistory = (index: number) => Promise<History>

export async function sharedHistory(
  state: DirectoryState,
  groups: readonly AskHistory[],
): Promise<SharedHistory> {
  let lastIndex = 0
  for (const ask of groups) lastIndex = Math.max(lastIndex, await lastSharedIndex(state, ask))
  const record = await state.log.record(lastIndex)
  const endPosition = Math.max(state.startPosition, record ? record.position + record.bytes.length : 0)
  const times = await timesAt(state, lastIndex)
  // A time proves no order once log time has been set back.
  return { endPosition, endMs: times?.setBackMs === state.view.setBackMs ? times.stampMs : 0 }
}

async function lastSharedIndex(state: DirectoryState, ask: AskHistory): Promise<number> {
  const { log } = state
  const { firstIndex, lastIndex, forks } = await ask(0)
  let shared = 0
  let [first, last] = [Math.max(firstIndex, log.firstIndex), Math.min(lastIndex, log.lastIndex)]
  while (first <= last) {
    const middle = Math.floor((first + last) / 2)
    const record = await log.record(middle)
    if (record && historyCheckOf(record.bytes) === (await ask(middle)).check)
      [shared, first] = [middle, middle + 1]
    else last = middle - 1
  }
  // Retention may have deleted the fork from the group's log, but not from its list.
  for (const { index, timeMs } of forks)
    if (index > shared && index < firstIndex && (await timesAt(state, index))?.stampMs === timeMs)
      shared = index
  return shared
}

/** The times of the last entry up to `last` that has commands. */
async function timesAt({ log }: DirectoryState, last: number): Promise<ReturnType<typeof timesOf>> {
  for (let index = last; ; index--) {
    const record = await log.record(index)
    if (record === undefined) return undefined
    const times = record.isConfiguration ? undefined : timesOf(record.bytes.subarray(RECORD_HEADER_BYTES))
    if (times !== undefined) return times
  }
}
