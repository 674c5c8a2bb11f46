/**
 * Closes the newest segment on the leader under `retention.hoursMax`, so that retention can delete it although a quiet
 * group never fills it. The closing entry starts the next segment, and the skipped positions take no space.
 *
 * A segment is deleted at most `hoursMax` after the next one starts. Data thus leaves the disks at most `hoursMax` plus the
 * open time after it was written. A segment that holds only the commands of retention stays open, so an idle group comes to rest.
 */
import type { LogPosition } from '../../base/brand.ts'
import { viewOf } from '../../base/bytes.ts'
import { HOUR_MS } from '../../base/units.ts'
import type { RetentionConfig } from '../../config/config.ts'
import { segmentStart } from '../../dledger/log/files/segment.ts'
import type { RetainedLog } from '../../dledger/log/retained-log.ts'
import type { BrokerContext } from '../context.ts'
import { mayHoldData, neededToFreeSpace } from '../machine/codec/command-traits.ts'
import { commandEnd, timesOf } from '../machine/codec/entry-codec.ts'
import { encodeCommand } from '../machine/index.ts'
import { closesSegments } from './legacy.ts'

/**
 * A segment stays open for this share of `hoursMax` from its first data, which adds at most 20 segments to the log. The manual
 * states a tenth, and the other half is for the rounds of retention and the deletion.
 */
const OPEN_SHARE = 1 / 20

export interface SegmentCloserOptions extends Pick<BrokerContext, 'view' | 'log' | 'now'> {
  readonly config: RetentionConfig
  readonly retained: RetainedLog
}

/** What is known about the applied entries of a segment. They never change, so it outlasts a leadership. */
interface Searched {
  readonly start: number
  /** No entry before this position holds data. */
  end: number
  /** The time of the first entry with data, including the total by which log time had been set back. */
  firstDataMs?: number | undefined
}

export class SegmentCloser {
  readonly #options: SegmentCloserOptions
  #newest: Searched = { start: 0, end: 0 }

  constructor(options: SegmentCloserOptions) {
    this.#options = options
  }

  /** Throws as `propose` and the reads of the log do. */
  async closeIfDue(): Promise<void> {
    const { view, log, now, config, retained } = this.#options
    const { hoursMax } = config
    if (hoursMax === undefined || !closesSegments(view)) return
    const newest = await this.#searchNewest()
    const { start, firstDataMs = Infinity } = newest
    if (now() + view.setBackMs - firstDataMs < OPEN_SHARE * hoursMax * HOUR_MS) return
    // An entry that is not applied yet may have started the next segment.
    if (retained.span.end > start + retained.span.segmentBytes) return
    const closing = { ...neededToFreeSpace(encodeCommand({ type: 'advance' })), startsSegment: true }
    await log.propose(closing)
  }

  async #searchNewest(): Promise<Searched> {
    const { retained } = this.#options
    const { appliedEnd } = retained
    const start = segmentStart(appliedEnd - 1, retained.span.segmentBytes)
    if (this.#newest.start !== start) this.#newest = { start, end: start }
    const newest = this.#newest
    if (newest.firstDataMs !== undefined) return newest
    newest.firstDataMs = await firstDataTime(retained.bodiesFrom(newest.end as LogPosition))
    if (newest.firstDataMs === undefined) newest.end = appliedEnd
    return newest
  }
}

/** See `Searched.firstDataMs`; `undefined` if no entry may hold data. */
async function firstDataTime(bodies: AsyncIterable<Uint8Array>): Promise<number | undefined> {
  for await (const body of bodies) {
    const view = viewOf(body)
    const times = timesOf(body, view)
    if (times === undefined) continue
    // Padding reads as a command of an unknown kind, which counts as data.
    for (let at = times.size; at < body.byteLength; at = commandEnd(view, at) ?? body.byteLength)
      if (mayHoldData(view.getUint8(at))) return times.stampMs + times.setBackMs
  }
  return undefined
}
