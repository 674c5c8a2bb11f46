/** Has Porcupine, an independent checker written in Go, judge whether a history of counters is linearizable. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { projectFolder } from '../../harness/processes.ts'
import { messageOf } from '../../src/base/errors.ts'
import type { HistoryEvent } from '../history.ts'
import { type Judgement, worstVerdict } from '../verdict.ts'

const PROGRAM = join(projectFolder(), '.builds', 'porcupine')

/** The input of porcupine/main.go. Event numbers serve as times, because one process records all events in order. */
interface CounterOperation {
  readonly process: number
  readonly begin: number
  readonly end: number
  readonly amount: number
  readonly sum: number | undefined
}

/** Requires `buildPorcupine`. Writes a visualization of each key that fails into `folder`. */
export function checkCounters(judge: string, history: readonly HistoryEvent[], folder: string): Judgement {
  const keys = operationsByKey(history)
  const details = [`Porcupine checked ${[...keys.values()].flat().length} operations on ${keys.size} keys`]
  const verdicts = [...keys].map(([key, operations]) => {
    const page = join(folder, `porcupine-${judge}-${key}.html`)
    const result = execFileSync(PROGRAM, [page], { input: JSON.stringify(operations), encoding: 'utf8' })
    if (result === 'Ok') return true
    if (result === 'Illegal') {
      details.push(`Porcupine: the history of '${key}' is not linearizable, see ${page}`)
      return false
    }
    details.push(`Porcupine: the search for '${key}' timed out`)
    return 'unknown'
  })
  return { judge, verdict: worstVerdict(verdicts), details }
}

/** Compiles the checker. The first build downloads Porcupine. */
export function buildPorcupine(): void {
  const cwd = join(projectFolder(), 'jepsen-like', 'checkers', 'porcupine')
  try {
    execFileSync('go', ['build', '-buildvcs=false', '-o', PROGRAM, '.'], { cwd, stdio: 'pipe' })
  } catch (cause) {
    throw new Error(`cannot build Porcupine, which needs Go: ${messageOf(cause)}`, { cause })
  }
}

function operationsByKey(history: readonly HistoryEvent[]): Map<string, CounterOperation[]> {
  const results = new Map(history.flatMap((event) => ('ref' in event ? [[event.ref, event] as const] : [])))
  const keys = new Map<string, CounterOperation[]>()
  for (const event of history) {
    if (event.t !== 'invoke' || (event.v.f !== 'add' && event.v.f !== 'read')) continue
    const result = results.get(event.i)
    const answer = result?.t === 'ok' ? result : undefined
    if (result?.t === 'fail' || (event.v.f === 'read' && answer === undefined)) continue
    if (answer !== undefined && typeof answer.value !== 'number')
      throw new Error(`event ${answer.i} has no sum`)
    const operations = keys.get(event.v.key) ?? []
    keys.set(event.v.key, operations)
    operations.push({
      process: event.p,
      begin: event.i,
      // An addition with an unknown outcome may take effect after all other operations, which is the same as never.
      end: answer?.i ?? history.length,
      amount: event.v.f === 'add' ? event.v.amount : 0,
      sum: answer?.value,
    })
  }
  return keys
}
