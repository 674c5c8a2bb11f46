/**
 * What access control, quotas, ordering and routing read from a SendMessageRequest on the member that receives it. They
 * share one outline, which computes each part on first use. Only the leader validates every message.
 *
 * Pure.
 */
import { WIRE_BYTES, WireReader } from '../../base/encoding/wire.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import { refuse } from '../refusal.ts'
import { messageRanges, refuseMalformed, topicOf } from './cut-message.ts'
import { MessageScan, type Range } from './scan-message.ts'

const TOPIC = 1
const RESOURCE_NAME = 2
const SYSTEM_PROPERTIES = 3
const MESSAGE_GROUP = 17
const LITE_TOPIC = 21

let last: SendOutline | undefined

/**
 * The readers of a request run one after the other, so only the last outline is kept. The outline and its parts throw
 * errors for `refuseMalformed`, and only for a request that `cutSendRequest` refuses too.
 */
export function outlineOf(request: Uint8Array): SendOutline {
  // Rule: a view holds only one request. Recycled memory gets a new view.
  if (last?.request !== request) last = new SendOutline(request)
  return last
}

/**
 * The topic in which `cutSendRequest` would store the request: that of its first message, which all others must share.
 * Throws `Refusal` for a request that `cutSendRequest` refuses too.
 */
export function sendTopicOf(request: Uint8Array): string {
  try {
    return outlineOf(request).topic
  } catch (error) {
    return refuseMalformed(error)
  }
}

class SendOutline {
  readonly request: Uint8Array
  readonly #ranges: readonly number[]
  #topic: string | undefined
  #first: MessageScan | undefined
  #keyed: readonly MessageScan[] | undefined

  constructor(request: Uint8Array) {
    this.request = request
    this.#ranges = messageRanges(request)
  }

  get count(): number {
    return this.#ranges.length / 2
  }

  /** The checked topic name of the first message. */
  get topic(): string {
    if (this.#topic !== undefined) return this.#topic
    const reader = new WireReader(this.request)
    reader.reset(this.#ranges[0] ?? 0, this.#ranges[1] ?? 0)
    try {
      return (this.#topic = topicOf({ bytes: this.request, topic: topicNameIn(reader) }))
    } catch {
      // The scan throws the error that the leader would report.
      return topicOf(this.first)
    }
  }

  get first(): MessageScan {
    if (this.count === 0) refuse(Code.MESSAGE_CORRUPTED, 'no message to send')
    return (this.#first ??= this.#scan(0))
  }

  /** The messages with a message group or a lite topic. */
  get keyed(): readonly MessageScan[] {
    if (this.#keyed !== undefined) return this.#keyed
    const keyed: MessageScan[] = []
    const reader = new WireReader(this.request)
    const ranges = this.#ranges
    for (let i = 0; i < ranges.length; i += 2) {
      reader.reset(ranges[i] as number, ranges[i + 1] as number)
      if (isKeyed(reader)) keyed.push(i === 0 ? this.first : this.#scan(i))
    }
    return (this.#keyed = keyed)
  }

  #scan(rangeIndex: number): MessageScan {
    const scan = new MessageScan(this.request)
    scan.scan(this.#ranges[rangeIndex] as number, this.#ranges[rangeIndex + 1] as number)
    return scan
  }
}

/** As in `MessageScan`, the last name counts. Reads only the first topic, because the leader refuses a second one. */
function topicNameIn(reader: WireReader): Range {
  const name = { start: 0, end: 0 }
  if (!enter(reader, TOPIC)) return name
  while (reader.next()) {
    if (reader.field !== RESOURCE_NAME || reader.wireType !== WIRE_BYTES) continue
    name.start = reader.valueStart
    name.end = reader.valueEnd
  }
  return name
}

/** Reads only the first system properties of a message, because the leader refuses a message that has more. */
function isKeyed(reader: WireReader): boolean {
  if (!enter(reader, SYSTEM_PROPERTIES)) return false
  while (reader.next()) if (reader.field === MESSAGE_GROUP || reader.field === LITE_TOPIC) return true
  return false
}

/** Confines the reader to the first nested message in `field`. Returns false if there is none. */
function enter(reader: WireReader, field: number): boolean {
  while (reader.next()) {
    if (reader.field !== field || reader.wireType !== WIRE_BYTES) continue
    reader.reset(reader.valueStart, reader.valueEnd)
    return true
  }
  return false
}
