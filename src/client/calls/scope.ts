/** Signals that follow other signals, and pauses that end with one. Neither adds a listener for each use. */
import { onAbort } from '../../base/on-abort.ts'
import type { Clock } from '../../base/ports.ts'
import { Aborter } from '../../base/signal.ts'

const ENDED = new Error('the pause was ended')

/** A signal that follows its sources, until `end` aborts it. */
export interface Scope {
  readonly signal: AbortSignal
  end(): void
}

/** Unlike the result of `AbortSignal.any`, a scope releases its sources when it ends, not at a garbage collection. */
export function scopeOf(...sources: readonly (AbortSignal | undefined)[]): Scope {
  const controller = new AbortController()
  const end = (): void => {
    for (const cancel of cancels) cancel?.()
    controller.abort('ended')
  }
  const cancels = sources.map((source) => source && onAbort(source, end))
  if (sources.some((source) => source?.aborted)) end()
  return { signal: controller.signal, end }
}

/** Waits for `ms`, or until the signal aborts. */
export async function pause(clock: Pick<Clock, 'sleep'>, ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return
  const own = new Aborter()
  const cancel = onAbort(signal, () => own.abort(ENDED))
  await clock.sleep(ms, own).catch(() => {})
  cancel()
}
