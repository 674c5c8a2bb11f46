/** The history of a chaos run. Its format is shared with `dledger-cli verify`. */
import type { HistoryEvent } from '../src/ops/verify/checkers/history.ts'

export { History, isWrite } from '../src/ops/verify/checkers/history.ts'
export type {
  Answer,
  EventStore,
  Fate,
  HistoryEvent,
  Operation,
  Phase,
  SeenMessage,
} from '../src/ops/verify/checkers/history.ts'

/** The number of successful operations, excluding receives, pulls, scans and transaction checks. */
export function acknowledgedIn(history: readonly HistoryEvent[]): number {
  const waiting = new Set<number>()
  let count = 0
  for (const event of history) {
    if (event.t === 'invoke' && ['receive', 'pull', 'scan', 'check'].includes(event.v.f)) waiting.add(event.i)
    if (event.t === 'ok' && !waiting.has(event.ref)) count++
  }
  return count
}
