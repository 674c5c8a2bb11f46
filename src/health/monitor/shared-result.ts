/** Lets concurrent and closely following callers share one run of an expensive read. */
import type { Clock } from '../../base/ports.ts'

/** A function that returns the result of the running `read`, or of one that ended less than `freshMs` ago, or of a new one. */
export function sharedResult<Result>(
  read: () => Promise<Result>,
  freshMs: number,
  clock: Pick<Clock, 'mono'>,
): () => Promise<Result> {
  let result: Promise<Result> | undefined
  let staleMono = 0
  return () => {
    if (result !== undefined && clock.mono() < staleMono) return result
    staleMono = Number.POSITIVE_INFINITY
    result = read().finally(() => {
      staleMono = clock.mono() + freshMs
    })
    return result
  }
}
