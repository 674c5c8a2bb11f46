/** Finds the log position for a log time. */
import { type LogPosition, logPosition } from '../../base/brand.ts'
import { timesOf } from '../machine/codec/entry-codec.ts'

type Bodies = (position: LogPosition) => AsyncIterable<Uint8Array>

/**
 * The first position from `start` on after which no entry is older than `timeMs`, by exponential search. `bodies`
 * yields the entries that start at or after a position.
 */
export async function positionByTime(
  bodies: Bodies,
  start: LogPosition,
  timeMs: number,
): Promise<LogPosition> {
  // Rule: the result is greater than `older`.
  let older = start - 1
  let step = 1
  while (await isOlder(bodies, older + step, timeMs)) step *= 2
  for (step /= 2; step >= 1; step /= 2) if (await isOlder(bodies, older + step, timeMs)) older += step
  return logPosition(older + 1)
}

async function isOlder(bodies: Bodies, position: number, timeMs: number): Promise<boolean> {
  for await (const body of bodies(logPosition(position))) {
    const times = timesOf(body)
    if (times !== undefined) return times.stampMs < timeMs
  }
  return false
}
