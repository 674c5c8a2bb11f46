/** What a member remembers about its recent past, and sends to the members that ask. Times are by its own clock. */
import { z } from 'zod'

export const SAMPLE_INTERVAL_MS = 5_000
/** One hour. */
export const SAMPLES_MAX = 720
export const EVENTS_MAX = 1_000
export const TERMS_MAX = 100

const count = z.int().nonnegative()
const figure = z.number().optional()

const sampleSchema = z.object({
  /** The end of the interval, a multiple of `SAMPLE_INTERVAL_MS`. */
  timeMs: z.number(),
  /** The leaders that the member knew during the interval. */
  leaders: z.array(count),
  term: count,
  messagesInPerSecond: z.number(),
  messagesOutPerSecond: z.number(),
  bytesInPerSecond: z.number(),
  bytesOutPerSecond: z.number(),
  commitP50Ms: figure,
  commitP99Ms: figure,
  fsyncP99Ms: figure,
  /** Only from a member that leads at the end of the interval. */
  consumerLag: figure,
  eventLoopDelayMs: z.number(),
})

const eventSchema = z.object({
  timeMs: z.number(),
  /** An `EventType`, or a type of a later version, which is why severity and text travel with it. */
  type: z.string(),
  severity: z.string(),
  fields: z.record(z.string(), z.string()),
  text: z.string(),
})

const termSchema = z.object({
  term: count,
  /** 0 while the member knows no leader of the term. */
  leaderId: count,
  startMs: z.number(),
  endMs: figure,
  /** An `ElectionCause`. Only a candidate knows it. */
  cause: z.string(),
})

/** How much of a journal the asking member has. */
export const cursorSchema = z.object({ journalId: z.string(), samples: count, events: count })

/** What a journal has after a cursor. */
export const excerptSchema = z.object({
  nowMs: z.number(),
  next: cursorSchema,
  samples: z.array(sampleSchema).max(SAMPLES_MAX),
  events: z.array(eventSchema).max(EVENTS_MAX),
  /** All retained terms, regardless of the cursor, because the latest record can still change. */
  terms: z.array(termSchema).max(TERMS_MAX),
})

export type Sample = z.infer<typeof sampleSchema>
export type MemberEvent = z.infer<typeof eventSchema>
export type TermRecord = z.infer<typeof termSchema>
export type Cursor = z.infer<typeof cursorSchema>
export type Excerpt = z.infer<typeof excerptSchema>

/** The records of one member, in the time of the member that merges them. */
export interface MemberRecords {
  readonly group: string
  readonly id: number
  /** By `timeMs`. */
  readonly samples: ReadonlyMap<number, Sample>
  readonly events: readonly MemberEvent[]
  /** A term without an end is one that the member has just confirmed. */
  readonly terms: readonly TermRecord[]
}
