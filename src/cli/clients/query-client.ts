/** What the commands about messages share: a client for dledger.v1.Query, and messages as people read them. */
import { displayName } from '../../base/text/display-names.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import type {
  MessagesResponse,
  QueryCalls,
  StoredMessage,
  WaitingMessage,
} from '../../rpc/generated/query-types.ts'
import { countText, durationText } from '../../ops/format.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { escapeLineBreaks } from '../output/control-characters.ts'
import { emptyText } from './cluster-scope.ts'
import { scopedCallerOf } from './service-calls.ts'

/** For each member that is tried. Longer than a member waits for its index. */
const CALL_MS = 15_000

/** A call of dledger.v1.Query. */
export const query = scopedCallerOf<QueryCalls>('dledger.v1.Query', CALL_MS)

/** A message for `--json`: its body as text where it is text, and otherwise in base64. */
export function messageJson({ body, ...message }: StoredMessage): object {
  const text = textOf(body)
  if (body.byteLength === 0) return message
  return text === undefined
    ? { ...message, bodyBase64: Buffer.from(body).toString('base64') }
    : { ...message, bodyText: text }
}

/** What a query by id says when no queue has the message: what it waits for, or that there is none. `nowMs`: since 1970. */
export function missingText(
  id: string,
  { waiting, waitingUnseen }: Pick<MessagesResponse, 'waiting' | 'waitingUnseen'>,
  nowMs: number,
): string {
  if (waiting !== null) return escapeLineBreaks(waitingText(waiting, nowMs))
  if (waitingUnseen === 0) return emptyText(`There is no message with id ${id}.`)
  const unseen = countText(waitingUnseen, 'message')
  return `No queue has a message with id ${id}. It may be pending: the search reached its limit and skipped ${unseen}.`
}

function waitingText({ message, dueMs, transactionId, parked }: WaitingMessage, nowMs: number): string {
  const head = `Message ${message?.messageId ?? ''} of topic ${displayName(message?.topic ?? '')}`
  if (transactionId === '') {
    return `${head} is delayed: it is due at ${timeText(dueMs)}, in ${durationText(Math.max(0, dueMs - nowMs))}.`
  }
  const next = parked
    ? `No producer had resolved it by ${timeText(dueMs)}. To resolve it: ${cliCommand()} transaction commit|rollback ${transactionId}`
    : `The next transaction check is at ${timeText(dueMs)}.`
  return `${head} is a half message: it becomes visible when transaction ${transactionId} is committed. ${next}`
}

/** The body in one line for a table. */
export function bodyLine({ body, bodyBytes }: StoredMessage): string {
  const text = body.byteLength === 0 && bodyBytes > 0 ? undefined : textOf(body)
  return text === undefined ? `(${countText(bodyBytes, 'byte')})` : text.replaceAll(/\s+/g, ' ')
}

/** Where a message stands. */
export function placeText({ topic, queueId, queueOffset, brokerGroup }: StoredMessage): string {
  return `${displayName(topic)}[${brokerGroup === undefined ? '' : `${brokerGroup}/`}${queueId}]@${queueOffset}`
}

export function timeText(ms: number): string {
  return ms === 0 ? '' : new Date(ms).toISOString()
}

/** Ends a command line that asks for what makes no sense, with what to give. */
export function wrong(message: string): never {
  throw new UsageError(message)
}

function textOf(body: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(body)
  } catch {
    return undefined
  }
}
