/** Checks that the reads and writes of each register are linearizable. Pure. */
import type { HistoryEvent } from '../history.ts'
import type { Judgement } from '../verdict.ts'
import { isLinearizable, type Timed } from './linear.ts'

type RegisterOperation = { readonly f: 'write' | 'read'; readonly value: number }

/** `initial` is the initial value of every register. With fewer than `answersMin` responses, a run is inconclusive. */
export function checkRegisters(
  history: readonly HistoryEvent[],
  initial: number,
  answersMin: number,
): Judgement {
  const registers = operationsOf(history)
  const model = {
    initial,
    step: (state: number, op: RegisterOperation): number | undefined => {
      if (op.f === 'write') return op.value
      return op.value === state ? state : undefined
    },
  }
  const details: string[] = []
  const doubts: string[] = []
  let answers = 0
  for (const [key, all] of registers) {
    const operations = withoutUnseen(all)
    answers += operations.filter(({ end }) => end !== Number.POSITIVE_INFINITY).length
    const found = isLinearizable(operations, model)
    if (found === false) details.push(`register ${key} is not linearizable: ${operations.length} operations`)
    if (found === 'unknown')
      doubts.push(`whether register ${key} is linearizable could not be decided in time`)
  }
  if (answers < answersMin) doubts.push(`only ${answers} reads and writes were answered`)
  const verdict = details.length > 0 ? false : doubts.length === 0 || 'unknown'
  return { judge: 'registers', verdict, details: [...details, ...doubts] }
}

/**
 * Drops writes with an unknown outcome whose value was never read. Any valid order with such a write is also valid
 * without it, and each one doubles the search space.
 */
function withoutUnseen(operations: readonly Timed<RegisterOperation>[]): readonly Timed<RegisterOperation>[] {
  const read = new Set(operations.flatMap(({ op }) => (op.f === 'read' ? [op.value] : [])))
  return operations.filter(({ end, op }) => end !== Number.POSITIVE_INFINITY || read.has(op.value))
}

function operationsOf(history: readonly HistoryEvent[]): Map<string, Timed<RegisterOperation>[]> {
  const open = new Map<number, { readonly key: string; readonly begin: number; readonly write?: number }>()
  const registers = new Map<string, Timed<RegisterOperation>[]>()
  const add = (key: string, timed: Timed<RegisterOperation>): void => {
    const list = registers.get(key) ?? []
    list.push(timed)
    registers.set(key, list)
  }
  for (const event of history) {
    if (event.t === 'invoke') {
      if (event.v.f === 'write') open.set(event.i, { key: event.v.key, begin: event.i, write: event.v.value })
      if (event.v.f === 'read') open.set(event.i, { key: event.v.key, begin: event.i })
      continue
    }
    const begun = event.t === 'nemesis' ? undefined : open.get(event.ref)
    if (begun === undefined || event.t === 'nemesis') continue
    open.delete(event.ref)
    const { key, begin, write } = begun
    if (event.t === 'ok') {
      const op = write === undefined ? { f: 'read', value: event.value ?? -1 } : { f: 'write', value: write }
      add(key, { begin, end: event.i, op: op as RegisterOperation })
    } else if (event.t === 'info' && write !== undefined) {
      add(key, { begin, end: Number.POSITIVE_INFINITY, op: { f: 'write', value: write } })
    }
  }
  // These operations never completed.
  for (const { key, begin, write } of open.values()) {
    if (write !== undefined)
      add(key, { begin, end: Number.POSITIVE_INFINITY, op: { f: 'write', value: write } })
  }
  return registers
}
