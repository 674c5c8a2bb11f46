/** One line of the file that `site return` and `data export` write. Lines are independent, so an operator can filter and concatenate files. */
import { z } from 'zod'
import { BrokerError } from '../base/errors.ts'
import { liteTopicOf, messageIdOf } from '../broker/api/messages.ts'
import { headerOf, requireWellFormed } from '../broker/api/queries.ts'
import type { TopicView } from '../broker/api/state.ts'
import { checkedValue } from '../config/config-errors.ts'
import { withoutNulls } from '../config/config-keys.ts'
import { parseJson } from '../config/json-reader.ts'
import { flag, formatVersion, integer } from '../config/value-types.ts'
import { ENTRY_VERSION, type ExportedEntry, entryOfLine } from './exported-entry.ts'
import type { SavedMessage } from './saved-topic.ts'

const PREVIEW_BYTES_MAX = 256
const WHOLE = integer(0, Number.MAX_SAFE_INTEGER)
const LINE = z.object({
  version: formatVersion(1),
  group: z.string().min(1),
  topic: z.string().min(1),
  queueId: WHOLE,
  /** The half message of a transaction that was still open. */
  undecided: flag,
  /** The settings with which `produce --create` creates the topic. */
  creation: z.object({ messageType: WHOLE, queueCount: WHOLE, destination: WHOLE }),
  /** Only from `data export`: every reader had finished the message. */
  consumed: flag.optional(),
  stored: z.string(),
})
const IS_ENTRY = z.object({ version: formatVersion(ENTRY_VERSION) })

export type Origin = Omit<z.infer<typeof LINE>, 'version' | 'stored'>

/** The consumer groups that had finished the message, and those for which it was a dead letter. */
interface Marks {
  readonly consumedBy?: readonly string[]
  readonly deadLetterOf?: readonly string[]
}

export function creationOf({
  messageType,
  destination,
  jmsPriority,
  queueCount,
}: TopicView): Origin['creation'] {
  return { messageType, destination, queueCount: jmsPriority ? 1 : queueCount }
}

/** `messageId`, `storedAtMs`, `preview` and the marks only serve a reader of the file. */
export function exportedLine(origin: Origin & Marks, stored: Buffer): Uint8Array {
  const { storedAtMs, headerBytes, bodyStart, bodyLength } = headerOf(stored)
  const start = headerBytes + bodyStart
  const preview = stored.toString('utf8', start, start + Math.min(bodyLength, PREVIEW_BYTES_MAX))
  const summary = { messageId: messageIdOf(stored), storedAtMs, preview }
  return Buffer.from(
    `${JSON.stringify({ version: 1, ...origin, ...summary, stored: stored.toString('base64') })}\n`,
  )
}

/** Throws BAD_REQUEST, with `source` as the name of the line. */
export function parseExportedLine(text: string, source: string): Origin & SavedMessage {
  return parsed(text, source, 1, messageOfLine)
}

/** As `parseExportedLine`, for a line that may also be a ledger entry. */
export function parseAnyLine(
  text: string,
  source: string,
  firstLine = 1,
): (Origin & SavedMessage) | ExportedEntry {
  return parsed(text, source, firstLine, (json) =>
    IS_ENTRY.safeParse(json).success ? entryOfLine(json) : messageOfLine(json),
  )
}

function messageOfLine(json: unknown): Origin & SavedMessage {
  const line = checkedValue(LINE, withoutNulls(json))
  const stored = Buffer.from(line.stored, 'base64')
  requireWellFormed(stored, headerOf(stored))
  return { ...line, stored, liteTopic: liteTopicOf(stored), isPending: true }
}

function parsed<Line>(text: string, source: string, firstLine: number, read: (json: unknown) => Line): Line {
  try {
    return read(parseJson(text, firstLine))
  } catch (cause) {
    if (!(cause instanceof Error)) throw cause
    const [reason] = cause.message.split('\n')
    throw new BrokerError('BAD_REQUEST', `${source} is not a message of "site return": ${reason}`, { cause })
  }
}
