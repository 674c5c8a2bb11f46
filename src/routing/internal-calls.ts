/**
 * Defines the kinds and encodings of the calls between members other than Raft messages: forwarded client calls,
 * administration, waiting for an entry to be applied, and fetching records for log repair.
 *
 *   1 client call   u32 length of the head, head (routing/call-head.ts), the client's request bytes
 *                   reply: for each response message u32 length, bytes
 *   2 admin call    JSON { method, request }; reply: JSON of the response
 *   3 applied?      u64 index; the empty reply is sent once the member has applied it
 *   4 fetch log     raw records for repair (dledger/repair/repair-codec.ts)
 *   5 state call    state transfer (dledger/snapshot/state-calls.ts)
 *   8 members       u64 index and bytes of the sender's configuration (dledger/membership/configuration-codec.ts)
 *  12 check         u16 length and topic, u16 length and transaction id, stored half message; reply: u8 1 if a
 *                   producer of the topic was asked on that member
 *  28 clock         reply: u64 milliseconds since 1970 by the member's clock
 *  29 space         reply: u64 free bytes on the disk of the member's data directory, u64 bytes that it reserves
 *  30 memory        reply: u64 the member's memory limit in bytes, 0 without one; u8 1 while its memory is exhausted
 *  35, 36           `GroupLinks.call` within the own group (routing/groups/link-codec.ts)
 *  16 ledger call   as in `ledger-service/leader-calls.ts`
 *  17, 18           Remoting requests for the leader (remoting/server/forward-codec.ts), and one frame for a member
 */
import { type LogIndex, logIndex, type Millis, type NodeId } from '../base/brand.ts'
import { BytesError, Reader, utf8, utf8Text, Writer } from '../base/bytes.ts'
import { BrokerError } from '../base/errors.ts'
import { POLLING_MS_MAX, REPAIR_BYTES_MAX } from '../base/limits.ts'
import type { Signal } from '../base/signal.ts'
import type { DiskSpace } from '../broker/retention/group-disk-space.ts'
import {
  decodeFetch,
  decodeFetched,
  encodeFetch,
  encodeFetched,
  type FetchedLog,
} from '../dledger/repair/repair-codec.ts'
import { decodeConfiguration, encodeConfiguration } from '../dledger/membership/configuration-codec.ts'
import type { PeerTransport } from '../dledger/peers/index.ts'
import { type CallHead, decodeCallHead, encodeCallHead } from './call-head.ts'
import type { ConfigurationAt } from '../raft/types.ts'

const CLIENT_CALL = 1
const ADMIN_CALL = 2
const APPLIED_CALL = 3
const FETCH_LOG_CALL = 4
const STATE_CALL = 5
const CLOCK_CALL = 28
const SPACE_CALL = 29
const MEMORY_CALL = 30

const CLOCK_MS_MAX = 1_000
const SPACE_MS_MAX = 1_000
const MEMORY_MS_MAX = 1_000

/** Handled by `PeerLink` itself, even before the member is attached. */
export const MEMBERS_CALL = 8

const MEMBERS_MS_MAX = 3_000
const FETCH_LOG_MS_MAX = 3_000
const STATE_MS_MAX = 5_000
const CHECK_CALL = 12
const LEDGER_CALL = 16
export const REMOTING_LEADER_CALL = 17
const REMOTING_MEMBER_CALL = 18

const CHECK_MS_MAX = 2_000

/** A forwarded call carries its own deadline. This limit only frees calls that have been abandoned. */
export const CLIENT_CALL_MS_MAX = POLLING_MS_MAX + 60_000
/** How long a cancelled receive still waits for messages in flight, so that their claims can be released. */
export const RECEIVE_LINGER_MS = 1_000

/** An administrative call as encoded on the wire. */
export interface AdminCall {
  readonly method: string
  readonly request: unknown
}

/** A member's memory status, as reported to the leader. */
export interface MemoryReport {
  /** Infinity without a limit. */
  readonly limitBytes: number
  readonly isExhausted: boolean
}

/** The handlers of calls from other members. */
export interface InternalHandlers {
  clientCall(head: CallHead, request: Uint8Array, signal: Signal): Promise<readonly Uint8Array[]>
  adminCall(call: AdminCall): Promise<unknown>
  waitApplied(index: LogIndex, signal: Signal): Promise<void>
  fetchLog(first: LogIndex, bytesMax: number): Promise<FetchedLog>
  /** This member's wall clock. */
  clock(): Millis
  space(): Promise<DiskSpace>
  memory(): Promise<MemoryReport>
  stateCall(from: NodeId, request: Uint8Array): Promise<Uint8Array>
  /** The ledger service owns the format of the request and of the answer. */
  ledgerCall(request: Uint8Array): Promise<Uint8Array>
  /** The Remoting front end owns the formats. */
  remotingAsLeader(request: Uint8Array, signal: Signal): Promise<readonly Uint8Array[]>
  remotingAsMember(from: NodeId, request: Uint8Array, signal: Signal): Promise<readonly Uint8Array[]>
  /** Sends a transaction check to a producer with a stream on this member. False if there is none. */
  check(topic: string, transactionId: string, stored: Uint8Array): Promise<boolean>
}

/** Whether a call is served by Raft or storage, which are fail-stop. The others are requests, which can fail alone. */
export function isReplicationCall(kind: number): boolean {
  return kind === FETCH_LOG_CALL || kind === STATE_CALL || kind === MEMBERS_CALL
}

/** Dispatches a call from another member. */
export async function answerCall(
  handlers: InternalHandlers,
  from: NodeId,
  kind: number,
  body: Uint8Array,
  signal: Signal,
): Promise<readonly Uint8Array[]> {
  try {
    switch (kind) {
      case CLIENT_CALL: {
        const reader = new Reader(body)
        const head = decodeCallHead(reader.bytes32())
        return framed(await handlers.clientCall(head, reader.take(reader.left), signal))
      }
      case ADMIN_CALL: {
        const call = JSON.parse(utf8Text(body)) as AdminCall
        return [utf8(JSON.stringify(await handlers.adminCall(call)))]
      }
      case APPLIED_CALL:
        await handlers.waitApplied(new Reader(body).uint64() as LogIndex, signal)
        return []
      case FETCH_LOG_CALL: {
        const { first, bytesMax } = decodeFetch(body)
        return encodeFetched(await handlers.fetchLog(first, Math.min(bytesMax, REPAIR_BYTES_MAX)))
      }
      case CLOCK_CALL:
        return [new Writer(8).uint64(handlers.clock()).done()]
      case SPACE_CALL: {
        const { freeBytes, reserveBytes } = await handlers.space()
        const free = Math.min(freeBytes, Number.MAX_SAFE_INTEGER)
        return [new Writer(16).uint64(free).uint64(reserveBytes).done()]
      }
      case MEMORY_CALL: {
        const { limitBytes, isExhausted } = await handlers.memory()
        const limit = Number.isFinite(limitBytes) ? limitBytes : 0
        return [new Writer(9).uint64(limit).uint8(Number(isExhausted)).done()]
      }
      case STATE_CALL:
        return [await handlers.stateCall(from, body)]
      case CHECK_CALL: {
        const reader = new Reader(body)
        const topic = reader.text16()
        const asked = await handlers.check(topic, reader.text16(), reader.take(reader.left))
        return [Uint8Array.of(asked ? 1 : 0)]
      }
      case LEDGER_CALL:
        return [await handlers.ledgerCall(body)]
      case REMOTING_LEADER_CALL:
        return await handlers.remotingAsLeader(body, signal)
      case REMOTING_MEMBER_CALL:
        return await handlers.remotingAsMember(from, body, signal)
      default:
        throw new BrokerError('NOT_IMPLEMENTED', `this member does not know the call of kind ${kind}`)
    }
  } catch (error) {
    if (error instanceof BytesError || error instanceof SyntaxError) {
      throw new BrokerError('BAD_REQUEST', `the call could not be read: ${error.message}`, { cause: error })
    }
    throw error
  }
}

/** Calls other members. Errors as in `PeerTransport.call`. */
export class InternalCalls {
  readonly #transport: PeerTransport

  constructor(transport: PeerTransport) {
    this.#transport = transport
  }

  async clientCall(
    to: NodeId,
    head: CallHead,
    request: Uint8Array,
    signal: Signal,
  ): Promise<readonly Uint8Array[]> {
    const headBytes = encodeCallHead(head)
    const chunks = [new Writer(4).uint32(headBytes.byteLength).done(), headBytes, request]
    const lingerMs = head.method === 'receiveMessage' ? RECEIVE_LINGER_MS : 0
    const options = { timeoutMs: CLIENT_CALL_MS_MAX, signal, lingerMs }
    return unframed(await this.#transport.call(to, CLIENT_CALL, chunks, options))
  }

  /** Fails all pending client calls that were forwarded to `to` with `NO_LEADER`, outcome `unknown`. */
  abandonClientCalls(to: NodeId): void {
    const reason = `member ${to} no longer leads`
    for (const kind of [CLIENT_CALL, LEDGER_CALL, REMOTING_LEADER_CALL])
      this.#transport.abandonCalls(to, kind, reason)
  }

  async adminCall(to: NodeId, call: AdminCall, timeoutMs: number): Promise<unknown> {
    const body = utf8(JSON.stringify(call))
    return JSON.parse(utf8Text(await this.#transport.call(to, ADMIN_CALL, [body], { timeoutMs })))
  }

  /** Forwards an encoded call of the ledger service and returns the encoded answer. */
  ledgerCall(
    to: NodeId,
    request: readonly Uint8Array[],
    timeoutMs: number,
    signal: Signal,
  ): Promise<Uint8Array> {
    return this.#transport.call(to, LEDGER_CALL, request, { timeoutMs, signal })
  }

  /** Forwards a batch of Remoting requests and returns their encoded results. */
  remotingToLeader(to: NodeId, batch: readonly Uint8Array[], signal: Signal): Promise<Uint8Array> {
    return this.#transport.call(to, REMOTING_LEADER_CALL, batch, { timeoutMs: CLIENT_CALL_MS_MAX, signal })
  }

  /** Relays one Remoting request and returns its encoded result. */
  remotingToMember(to: NodeId, frame: readonly Uint8Array[], timeoutMs: number): Promise<Uint8Array> {
    return this.#transport.call(to, REMOTING_MEMBER_CALL, frame, { timeoutMs })
  }

  /** Sends the group's configuration to the other member. */
  async sendMembership(to: NodeId, { index, configuration }: ConfigurationAt): Promise<void> {
    const body = [new Writer(8).uint64(index).done(), encodeConfiguration(configuration)]
    await this.#transport.call(to, MEMBERS_CALL, body, { timeoutMs: MEMBERS_MS_MAX })
  }

  /** Whether a producer with a stream on the other member was asked about a transaction. */
  async check(to: NodeId, topic: string, transactionId: string, stored: Uint8Array): Promise<boolean> {
    const head = new Writer(64).text16(topic).text16(transactionId).done()
    const answer = await this.#transport.call(to, CHECK_CALL, [head, stored], { timeoutMs: CHECK_MS_MAX })
    return answer[0] === 1
  }

  /** Resolves when the other member has applied the entry. */
  async waitApplied(to: NodeId, index: LogIndex, timeoutMs: number): Promise<void> {
    await this.#transport.call(to, APPLIED_CALL, [new Writer(8).uint64(index).done()], { timeoutMs })
  }

  /** The other member's wall clock. */
  async clock(to: NodeId): Promise<Millis> {
    const answer = await this.#transport.call(to, CLOCK_CALL, [], { timeoutMs: CLOCK_MS_MAX })
    return new Reader(answer).uint64() as Millis
  }

  /** The other member's free and reserved disk space. */
  async space(to: NodeId): Promise<DiskSpace> {
    const answer = new Reader(await this.#transport.call(to, SPACE_CALL, [], { timeoutMs: SPACE_MS_MAX }))
    return { freeBytes: answer.uint64(), reserveBytes: answer.uint64() }
  }

  /** The other member's memory limit, and whether its usage is near that limit. */
  async memory(to: NodeId): Promise<MemoryReport> {
    const answer = new Reader(await this.#transport.call(to, MEMORY_CALL, [], { timeoutMs: MEMORY_MS_MAX }))
    return { limitBytes: answer.uint64() || Number.POSITIVE_INFINITY, isExhausted: answer.uint8() === 1 }
  }

  /** Fetches the other member's log records, starting at `first`. */
  async fetchLog(to: NodeId, first: LogIndex, bytesMax: number): Promise<FetchedLog> {
    const body = encodeFetch(first, bytesMax)
    const options = { timeoutMs: FETCH_LOG_MS_MAX, channel: 'bulk' } as const
    return decodeFetched(await this.#transport.call(to, FETCH_LOG_CALL, [body], options))
  }

  /** Offers a state to another member, or asks for a part of one. */
  stateCall(to: NodeId, request: Uint8Array): Promise<Uint8Array> {
    return this.#transport.call(to, STATE_CALL, [request], { timeoutMs: STATE_MS_MAX, channel: 'bulk' })
  }
}

/** Decodes the request of `sendMembership`. Throws `BytesError`. */
export function decodeMembership(body: Uint8Array): ConfigurationAt {
  const reader = new Reader(body)
  return { index: logIndex(reader.uint64()), configuration: decodeConfiguration(reader.take(reader.left)) }
}

/** Prefixes each response message of a client call with its length. */
export function framed(messages: readonly Uint8Array[]): Uint8Array[] {
  return messages.flatMap((message) => [new Writer(4).uint32(message.byteLength).done(), message])
}

/** The inverse of `framed`. Throws `BytesError`. */
export function unframed(bytes: Uint8Array): Uint8Array[] {
  const reader = new Reader(bytes)
  const messages: Uint8Array[] = []
  while (reader.left > 0) messages.push(reader.bytes32())
  return messages
}
