/** Relates the positions of the log to its times, for the trims of retention. */
import { type LogPosition, millis, type Millis } from '../../../base/brand.ts'
import type { RetainedLog } from '../../../dledger/log/retained-log.ts'
import { timesOf } from '../../machine/codec/entry-codec.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import { positionByTime } from '../../query/position-by-time.ts'
import type { FloorMark } from './queue-trimmer.ts'

interface Source {
  readonly view: MachineView
  readonly retained: RetainedLog
}

export async function markAt({ view, retained }: Source, at: number): Promise<FloorMark> {
  const position = at as LogPosition
  return { position, stampMs: await earliestStamp(retained.bodiesFrom(position), view) }
}

/** The end of the entries from before `since`; `undefined` if there is none above `start`. */
export async function agedMark(
  { view, retained }: Source,
  start: number,
  since: Millis,
): Promise<FloorMark | undefined> {
  const inLast = await positionByTime(
    (position) => retained.bodiesFrom(position),
    start as LogPosition,
    since,
  )
  const last = inLast > start ? await retained.bodyAround(inLast) : undefined
  if (last === undefined) return undefined
  const position = (last.position + last.body.byteLength) as LogPosition
  const stampMs = await earliestStamp(retained.bodiesFrom(position), {
    now: since,
    setBackMs: view.setBackMs,
  })
  return { position, stampMs: millis(Math.min(since, stampMs)), isByAge: true }
}

/** The log time of the first timestamped entry at or after a position. All earlier entries are at least as old. */
export async function stampFrom(retained: RetainedLog, position: number): Promise<Millis | undefined> {
  for await (const body of retained.bodiesFrom(position as LogPosition)) {
    const stamp = timesOf(body)?.stampMs
    if (stamp !== undefined) return stamp
  }
  return undefined
}

/**
 * A lower bound on the stamps in `bodies`, the entries from some position to the end of the log. Stamps are not
 * monotonic where log time was set back.
 */
async function earliestStamp(
  bodies: AsyncIterable<Uint8Array>,
  view: Pick<MachineView, 'now' | 'setBackMs'>,
): Promise<Millis> {
  for await (const body of bodies) {
    const times = timesOf(body)
    if (times !== undefined) return millis(Math.max(0, times.stampMs - (view.setBackMs - times.setBackMs)))
  }
  return view.now
}
