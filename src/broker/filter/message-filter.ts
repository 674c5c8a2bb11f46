/**
 * The interface of a message filter, independent of the expression language.
 *
 * The leader evaluates a filter before it claims, so that a message that does not match costs no delivery attempt. A
 * tag filter needs only the pointer's tag hash for that, but an SQL filter must read each message. A Bloom filter
 * beside each pointer would save those reads, but would add work to every send.
 */
import { utf8 } from '../../base/bytes.ts'
import { crc32 } from '../../base/crc32.ts'
import {
  type FilterText,
  isSameFilterText,
  NO_FILTER,
} from '../machine/subscription/subscription-commands.ts'
import type { ParsedMessage } from './parsed-message.ts'

/** Decides whether a message matches. The front end's `filterOf` builds it from an expression. */
export interface MessageFilter {
  /** The expression, as a subscription records it. */
  readonly text: FilterText
  /** The whole expression, if `text` may hold only its beginning. */
  readonly source?: string
  /**
   * Whether a message with this tag hash (as stored in a pointer; 0 without a tag) may match. False is definitive; true
   * is not.
   */
  mayMatch(tagHash: number): boolean
  /**
   * True: `mayMatch` is not selective, so `matches` must be called before a message is chosen. False: nearly everything
   * that passes `mayMatch` matches, so `matches` can wait until the message is read for delivery.
   */
  readonly readsMessage: boolean
  /** Whether a stored message (header and raw bytes) matches. Definitive. Never throws. A scan uses `Matcher`. */
  matches(stored: Uint8Array, parsed?: ParsedMessage): boolean
}

export function isSameFilter(one: MessageFilter, other: MessageFilter): boolean {
  return one === other || (isSameFilterText(one.text, other.text) && one.source === other.source)
}

/** The filter's text, with a checksum of the whole expression if the text has only its beginning. */
export function distinctText({ text, source }: MessageFilter): FilterText {
  if (text.language !== 'opaque' || source === undefined) return text
  return { language: 'opaque', expression: text.expression + checksumOf(source) }
}

/** Whether a text from the log or from another broker group stands for this filter. */
export function isNamedBy(filter: MessageFilter, text: FilterText): boolean {
  if (text.language !== 'opaque') return isSameFilterText(filter.text, text)
  return filter.text.language === 'opaque' && distinctText(filter).expression.startsWith(text.expression)
}

/** Whether the filter matches every message, in the place of one whose expression is not known in full. */
export function isStandIn({ text, source }: MessageFilter): boolean {
  return source === undefined && !isSameFilterText(text, NO_FILTER)
}

/** The name by which an operator ends the filter. It is the same in every broker group. */
export function filterId(filter: MessageFilter): string {
  const { language, expression } = distinctText(filter)
  return checksumOf(`${language} ${expression}`)
}

function checksumOf(text: string): string {
  return crc32(utf8(text)).toString(16).padStart(8, '0')
}
