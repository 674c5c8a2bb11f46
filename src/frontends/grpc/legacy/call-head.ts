/**
 * The metadata that the receiving member forwards to the leader with a client's request bytes. It allows the leader
 * part of a call to run the same way whichever member received the call.
 *
 *   0  u8   version, 1
 *   1  u8   method, plus 0x80 for a confined call
 *   2  16   request key: the same for every attempt of one call
 *  18  u32  remaining milliseconds
 *  22  text client id, language, client version, user agent: each a u16 length and UTF-8
 *
 * Pure.
 */
import { BytesError, Reader, Writer } from '../../../base/bytes.ts'
import { assert } from '../../../base/assert.ts'

/**
 * The calls that have a leader part, with their numbers on the wire. The last four are internal. They report a
 * telemetry stream's announcement, claims that reached no client, client liveness, and claims that were delivered.
 */
export const LEADER_METHODS = {
  sendMessage: 1,
  receiveMessage: 2,
  ackMessage: 3,
  changeInvisible: 4,
  queryRoute: 5,
  queryAssignment: 6,
  heartbeat: 7,
  notifyTermination: 8,
  endTransaction: 9,
  recallMessage: 28,
  pullMessage: 40,
  updateOffset: 41,
  getOffset: 42,
  queryOffset: 43,
  forwardDead: 44,
  syncLite: 45,
  awaitMessages: 46,
  sendEach: 47,
  contact: 64,
  release: 65,
  clientSeen: 66,
  handedOver: 67,
} as const

export type LeaderMethod = keyof typeof LEADER_METHODS

export const REQUEST_KEY_BYTES = 16
const VERSION = 1
/** Only calls of normal users set it. Those exist from format level 6 on, so every member can read it. */
const CONFINED = 0x80

/** A call as the leader receives it. The strings come from the client and are untrusted. */
export interface CallHead {
  readonly method: LeaderMethod
  /** 16 bytes. A retry of the call on another leader carries the same key. */
  readonly requestKey: Uint8Array
  /** The time until the receiving member must respond. For a receive, until its empty response is due. */
  readonly remainingMs: number
  readonly clientId: string
  /** `x-mq-language` as the client sent it, or empty. The next two fields are likewise copied from headers. */
  readonly language: string
  readonly clientVersion: string
  readonly userAgent: string
  /** The call creates no topic or group automatically, and its receipt handles must be of the topic that it names. */
  readonly isConfined?: boolean
  /** The call arrived as `REFERENCES_CALL`. The encoded head has no such field, so another broker group cannot set it. */
  readonly acceptsReferences?: boolean
}

const methodOf = new Map<number, LeaderMethod>(
  Object.entries(LEADER_METHODS).map(([name, number]) => [number, name as LeaderMethod]),
)

export function encodeCallHead(head: CallHead): Uint8Array {
  assert(head.requestKey.byteLength === REQUEST_KEY_BYTES, 'a request key has 16 bytes')
  return new Writer(128)
    .uint8(VERSION)
    .uint8(LEADER_METHODS[head.method] | (head.isConfined === true ? CONFINED : 0))
    .raw(head.requestKey)
    .uint32(Math.min(Math.max(Math.trunc(head.remainingMs), 0), 0xffff_ffff))
    .text16(head.clientId)
    .text16(head.language)
    .text16(head.clientVersion)
    .text16(head.userAgent)
    .done()
}

/** Throws `BytesError` unless the bytes are a valid head of a known version. */
export function decodeCallHead(bytes: Uint8Array): CallHead {
  const reader = new Reader(bytes)
  if (reader.uint8() !== VERSION) throw new BytesError('unknown call header version')
  const code = reader.uint8()
  const method = methodOf.get(code & ~CONFINED)
  if (method === undefined) throw new BytesError('unknown call header method')
  const head: CallHead = {
    method,
    requestKey: new Uint8Array(reader.take(REQUEST_KEY_BYTES)),
    remainingMs: reader.uint32(),
    clientId: reader.text16(),
    language: reader.text16(),
    clientVersion: reader.text16(),
    userAgent: reader.text16(),
  }
  reader.end()
  return (code & CONFINED) === 0 ? head : { ...head, isConfined: true }
}
