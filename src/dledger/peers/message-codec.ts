/**
 * The wire format of Raft messages. Sender and receiver are implied by the connection.
 * Pure.
 *
 * All numbers are big-endian. Every message starts with u8 kind and u64 term, followed by:
 *
 *   1 preVote       u64 lastIndex, u64 lastTerm
 *   2 preVoteReply  u8 answer (0 no, 1 yes, 2 yes in doubt)
 *   3 vote          u64 lastIndex, u64 lastTerm
 *   4 voteReply     u8 answer, as above
 *   5 append        u64 prevIndex, u64 prevTerm, u64 commitIndex, u64 round, u32 count, then `count` log records
 *   6 appendReply   u64 round, u8 result (0 rejected, 1 matched), u64 index, u64 hintIndex, u64 hintTerm
 *   7 vote          as 3, for a leadership transfer (thesis 3.10)
 *   8 timeoutNow    nothing more
 *
 * Kind 9, an append by reference, is resolved before it reaches this codec (relay/append-reference.ts).
 *
 * A version that does not know a kind refuses the message. For 7 and 8, this only fails a leadership transfer.
 *
 * The head is the frame's first chunk, so the frame's CRC covers it; records have their own (record-codec.ts).
 */
import { assert, unreachable } from '../../base/assert.ts'
import { logIndex, term, type LogIndex, type Term } from '../../base/brand.ts'
import { BytesError, putUint32, putUint64, uint32At, uint64At } from '../../base/bytes.ts'
import { APPEND_ENTRIES_MAX } from '../../base/limits.ts'
import { smallBytes } from '../../base/memory/small-bytes.ts'
import type {
  AppendOut,
  AppendReply,
  PlainMessage,
  PreVote,
  PreVoteReply,
  Vote,
  VoteReply,
} from '../../raft/types.ts'

const PRE_VOTE = 1
const PRE_VOTE_REPLY = 2
const VOTE = 3
const VOTE_REPLY = 4
const APPEND = 5
const APPEND_REPLY = 6
const VOTE_REQUEST = 7
const TIMEOUT_NOW = 8

const ASK_BYTES = 25
const ANSWER_BYTES = 10
const APPEND_HEAD_BYTES = 45
const APPEND_REPLY_BYTES = 42
const TIMEOUT_NOW_BYTES = 9

/** A malformed Raft message. Internal: callers see a refusal. */
class MessageError extends Error {}

/** A message, or why it cannot be decoded. Its CRC was valid, so a refusal implies a different software version. */
export type DecodedRaft =
  | { readonly type: 'message'; readonly message: WireMessage }
  | { readonly type: 'refused'; readonly reason: string }

/** An incoming AppendEntries with raw records, which the log store verifies and counts. */
export interface AppendBytes {
  readonly type: 'append'
  readonly term: Term
  readonly prevIndex: LogIndex
  readonly prevTerm: Term
  readonly commitIndex: LogIndex
  readonly round: number
  /** The number of records that the sender declares. */
  readonly count: number
  /** The raw records: a view of the message's bytes. Empty exactly when `count` is 0. */
  readonly records: Uint8Array
}

/** An incoming Raft message; appends still have raw records. */
export type WireMessage = PlainMessage | AppendBytes

/** Encodes any message except an append. The caller may keep the bytes. */
export function encodeMessage(message: PlainMessage): Uint8Array {
  switch (message.type) {
    case 'preVote':
      return ask(PRE_VOTE, message)
    case 'preVoteReply':
      return answer(PRE_VOTE_REPLY, message)
    case 'vote':
      return ask(message.transfer ? VOTE_REQUEST : VOTE, message)
    case 'voteReply':
      return answer(VOTE_REPLY, message)
    case 'appendReply': {
      const bytes = opened(APPEND_REPLY, message.term, APPEND_REPLY_BYTES)
      putUint64(bytes, 9, message.round)
      bytes[17] = message.result === 'matched' ? 1 : 0
      putUint64(bytes, 18, message.index)
      putUint64(bytes, 26, message.hintIndex)
      putUint64(bytes, 34, message.hintTerm)
      return bytes
    }
    case 'timeoutNow':
      return opened(TIMEOUT_NOW, message.term, TIMEOUT_NOW_BYTES)
    default:
      return unreachable(message)
  }
}

/**
 * Encodes the head of an append with `count` records (0 for a heartbeat). The caller adds the raw records to the same
 * frame, and may keep the returned bytes.
 */
export function encodeAppend(message: AppendOut, count: number): Uint8Array {
  assert(count <= APPEND_ENTRIES_MAX, 'an append is not larger than the limit', { count })
  const bytes = opened(APPEND, message.term, APPEND_HEAD_BYTES)
  putUint64(bytes, 9, message.prevIndex)
  putUint64(bytes, 17, message.prevTerm)
  putUint64(bytes, 25, message.commitIndex)
  putUint64(bytes, 33, message.round)
  putUint32(bytes, 41, count)
  return bytes
}

function opened(kind: number, ofTerm: Term, length: number): Uint8Array {
  const bytes = smallBytes(length)
  bytes[0] = kind
  putUint64(bytes, 1, ofTerm)
  return bytes
}

function ask(kind: number, message: PreVote | Vote): Uint8Array {
  const bytes = opened(kind, message.term, ASK_BYTES)
  putUint64(bytes, 9, message.lastIndex)
  putUint64(bytes, 17, message.lastTerm)
  return bytes
}

function answer(kind: number, message: PreVoteReply | VoteReply): Uint8Array {
  const bytes = opened(kind, message.term, ANSWER_BYTES)
  const yes = message.inDoubt === true ? 2 : 1
  bytes[9] = message.granted ? yes : 0
  return bytes
}

/** Reads one message; never throws. The records of an append are a view of `bytes`. */
export function decodeRaft(bytes: Uint8Array): DecodedRaft {
  try {
    return { type: 'message', message: decoded(bytes) }
  } catch (error) {
    if (!(error instanceof MessageError || error instanceof BytesError)) throw error
    return { type: 'refused', reason: error.message }
  }
}

function decoded(bytes: Uint8Array): WireMessage {
  switch (bytes[0] ?? 0) {
    case PRE_VOTE:
      return { type: 'preVote', ...decodeAsk(bytes) }
    case PRE_VOTE_REPLY:
      return { type: 'preVoteReply', ...decodeAnswer(bytes) }
    case VOTE:
      return { type: 'vote', ...decodeAsk(bytes), transfer: false }
    case VOTE_REQUEST:
      return { type: 'vote', ...decodeAsk(bytes), transfer: true }
    case TIMEOUT_NOW:
      checkLength(bytes, TIMEOUT_NOW_BYTES)
      return { type: 'timeoutNow', term: term(uint64At(bytes, 1)) }
    case VOTE_REPLY:
      return { type: 'voteReply', ...decodeAnswer(bytes) }
    case APPEND:
      return decodeAppend(bytes)
    case APPEND_REPLY:
      return decodeAppendReply(bytes)
    default:
      throw new MessageError('unknown Raft message kind')
  }
}

function decodeAsk(bytes: Uint8Array): Omit<PreVote, 'type'> {
  checkLength(bytes, ASK_BYTES)
  return {
    term: term(uint64At(bytes, 1)),
    lastIndex: logIndex(uint64At(bytes, 9)),
    lastTerm: term(uint64At(bytes, 17)),
  }
}

function decodeAnswer(bytes: Uint8Array): Omit<VoteReply, 'type'> {
  checkLength(bytes, ANSWER_BYTES)
  const code = bytes[9] as number
  if (code > 2) throw new MessageError('unknown reply type in a Raft message')
  const head = { term: term(uint64At(bytes, 1)), granted: code > 0 }
  return code === 2 ? { ...head, inDoubt: true } : head
}

function decodeAppend(bytes: Uint8Array): AppendBytes {
  if (bytes.byteLength < APPEND_HEAD_BYTES) throw new MessageError('an append is too short')
  const count = uint32At(bytes, 41)
  if (count > APPEND_ENTRIES_MAX) throw new MessageError('an append has too many records')
  if ((count === 0) !== (bytes.byteLength === APPEND_HEAD_BYTES)) {
    throw new MessageError('the records of an append do not match its header')
  }
  return {
    type: 'append',
    term: term(uint64At(bytes, 1)),
    prevIndex: logIndex(uint64At(bytes, 9)),
    prevTerm: term(uint64At(bytes, 17)),
    commitIndex: logIndex(uint64At(bytes, 25)),
    round: uint64At(bytes, 33),
    count,
    records: bytes.subarray(APPEND_HEAD_BYTES),
  }
}

function decodeAppendReply(bytes: Uint8Array): AppendReply {
  checkLength(bytes, APPEND_REPLY_BYTES)
  return {
    type: 'appendReply',
    term: term(uint64At(bytes, 1)),
    round: uint64At(bytes, 9),
    result: flag(bytes, 17) ? 'matched' : 'rejected',
    index: logIndex(uint64At(bytes, 18)),
    hintIndex: logIndex(uint64At(bytes, 26)),
    hintTerm: term(uint64At(bytes, 34)),
  }
}

function checkLength(bytes: Uint8Array, length: number): void {
  if (bytes.byteLength !== length) throw new MessageError('a Raft message has the wrong length')
}

function flag(bytes: Uint8Array, at: number): boolean {
  const value = bytes[at] as number
  if (value > 1) throw new MessageError('a flag of a Raft message is neither 0 nor 1')
  return value === 1
}
