/** Checks that a history is conclusive: only a small share of mutating operations may have unknown outcomes. Pure. */
import type { HistoryEvent, Operation } from '../history.ts'
import type { Judgement } from '../verdict.ts'

/** Operations that count as reads. Their failure hides no change. */
const READS: readonly Operation['f'][] = ['receive', 'pull', 'length', 'read', 'scan', 'find']

/** The number of mutating operations, and how many of them have an unknown outcome. */
export interface Changes {
  readonly changes: number
  readonly unknown: number
}

export type Known = Judgement & Changes

export function changesIn(history: readonly HistoryEvent[]): Changes {
  const open = new Set<number>()
  let changes = 0
  for (const event of history) {
    if (event.t === 'invoke' && !READS.includes(event.v.f)) {
      open.add(event.i)
      changes++
    } else if (event.t === 'ok' || event.t === 'fail') open.delete(event.ref)
  }
  return { changes, unknown: open.size }
}

/** `shareMax` is the allowed share of unknown outcomes over all clients, 0 to 1. */
export function checkKnown(all: readonly Changes[], shareMax: number): Known {
  const changes = all.reduce((sum, one) => sum + one.changes, 0)
  const unknown = all.reduce((sum, one) => sum + one.unknown, 0)
  const share = (100 * unknown) / Math.max(1, changes)
  const words = `the outcome of ${unknown} of ${changes} operations is unknown, ${share.toFixed(2)} %`
  const verdict = unknown <= changes * shareMax || 'unknown'
  return { judge: 'known', verdict, details: [words], changes, unknown }
}
