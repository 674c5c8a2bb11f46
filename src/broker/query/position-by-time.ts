/** Finds a log time in the log. */
import { type LogPosition, logPosition } from '../../base/brand.ts'
import { timesOf } from '../machine/codec/entry-codec.ts'

type Bodies = (position: LogPosition) => AsyncIterable<Uint8Array>

/**
 * The first position from `start` on behind which no entry is older than `timeMs`. `bodies` gives the entries that start
 * at or behind a position. Steps double until they are too long, and then halve.
 */
export async function positionByTime(
  bodies: Bodies,
  start: LogPosition,
  timeMs: number,
): Promise<LogPosition> {
  // Rule: the position that is looked for is behind it.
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
