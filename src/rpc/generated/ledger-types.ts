/**
 * @generated from proto/dledger/v1/ledger.proto by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

import type {
  AddMemberRequest,
  MemberList,
  RemoveMemberRequest,
  ReplaceMemberRequest,
  TransferRequest,
  TransferResponse,
} from './members-types.ts'

/**
 * A replicated log for any program: several ledgers by name in one broker group, each with dense indexes of its
 * own from 1. An entry is any bytes. What is acknowledged is durable on a majority of the members. Any member
 * serves every call; what only the leader can do is forwarded to it.
 *
 * A call that fails ends with a gRPC status; the metadata keys of the trailers say more: "dledger-code" names the
 * error, "dledger-outcome" is "none" (nothing happened and nothing will) or "unknown" (it may have happened or may
 * still happen). Codes of this service: LEDGER_NOT_FOUND, LEDGER_EXISTS, ILLEGAL_LEDGER, CONDITION_FAILED (another
 * last index than expected), LIMIT_REACHED (the ledger is full), INDEX_OUT_OF_RANGE, LEDGER_FORKED, BAD_REQUEST, BUSY,
 * DISK_FULL, NO_LEADER, NOT_LEADER, TIMEOUT, CLOSED.
 */
export type LedgerCalls = {
  /**
   * Appends entries, all or none, next to each other. A member repeats an append by itself only if it surely did
   * not happen, or if it has an idempotency key.
   */
  readonly Append: { readonly request: AppendRequest; readonly response: AppendResponse }
  /**
   * Appends one request after the other without waiting in between. The n-th result is that of the n-th request;
   * results that are known together come together. Entries of one stream stand in the order of their requests. A
   * request that fails does not end the stream; who wants the next ones to fail as well expects an index in each.
   * Requests without a result when the stream ends have an unknown outcome. The client is read from only while
   * few enough of its requests are under way.
   */
  readonly AppendStream: { readonly request: AppendRequest; readonly response: AppendStreamResponse }
  /** Entries in their order. Sees everything that was acknowledged before the call. */
  readonly Read: { readonly request: ReadRequest; readonly response: ReadResponse }
  /** The first response of `Read` as a unary call. Members use it to read a ledger of another broker group. */
  readonly ReadPage: { readonly request: ReadRequest; readonly response: ReadPageResponse }
  readonly Status: { readonly request: LedgerStatusRequest; readonly response: LedgerStatus }
  /** Making a ledger that is there, with the same retention, goes well and changes nothing. */
  readonly CreateLedger: { readonly request: CreateLedgerRequest; readonly response: CreateLedgerResponse }
  readonly DeleteLedger: { readonly request: DeleteLedgerRequest; readonly response: DeleteLedgerResponse }
  readonly ListLedgers: { readonly request: ListLedgersRequest; readonly response: ListLedgersResponse }
  /** Lets the entries before an index go. Indexes of the others do not change. */
  readonly Trim: { readonly request: TrimRequest; readonly response: TrimResponse }
  /** Lets another member lead, without losing an append: Transfer of dledger.v1.Members. */
  readonly Transfer: { readonly request: TransferRequest; readonly response: TransferResponse }
  /** Changes who keeps the ledgers, as the calls of dledger.v1.Members do. Answers with the members as they are then. */
  readonly ChangeMembers: { readonly request: ChangeMembersRequest; readonly response: MemberList }
}

export interface AppendRequest {
  /** In a stream a request without it is for the ledger of the one before. */
  readonly ledger: string
  /** 1 to 8192 of them, 4 MiB each at most, 16 MiB together. */
  readonly entries: readonly Uint8Array[]
  /** The append goes well only if this is the index of the newest entry ever appended; 0: none ever was. */
  readonly expectedLastIndex?: number
  /**
   * At most 256 bytes. An append with the key of an earlier one of the same ledger, known for ten minutes, stores
   * nothing and is answered like that one, also by another leader. With other entries it is refused.
   */
  readonly idempotencyKey: string
}

export interface AppendResponse {
  readonly firstIndex: number
  readonly lastIndex: number
  /** Log time, milliseconds since 1970. */
  readonly appendedAtMs: number
  /** The key was known: the entries had been appended before. */
  readonly repeated: boolean
}

export interface AppendStreamResponse {
  readonly results: readonly AppendResult[]
}

export interface AppendResult {
  /** The field of the oneof that is set. */
  readonly result?: 'appended' | 'failed'
  readonly appended?: AppendResponse
  readonly failed?: AppendFailure
}

export interface AppendFailure {
  /** As in "dledger-code". */
  readonly code: string
  readonly message: string
  /** As in "dledger-outcome". */
  readonly outcome: string
}

export interface ReadRequest {
  readonly ledger: string
  /** Without a start: from the oldest entry that is there. */
  readonly start?: 'fromIndex' | 'fromTimeMs'
  /** Refused as INDEX_OUT_OF_RANGE when this entry is gone. */
  readonly fromIndex?: number
  /** The first entry that was appended at or after this log time. */
  readonly fromTimeMs?: number
  /** The last index to read, itself included. */
  readonly toIndex?: number
  /**
   * At the end wait for more, until `to_index` or without end. Otherwise the stream ends with the entry that was
   * the newest when the call came.
   */
  readonly follow: boolean
  /** Answer from what the asked member knows, without asking the leader: may miss the newest entries. */
  readonly stale: boolean
  /**
   * With `from_index`: the `appended_at_ms` of the entry before it, as the reader knows it. A site failover or a restore
   * gives out indexes again. The read fails with LEDGER_FORKED if that entry was lost, unless its index has been trimmed.
   */
  readonly previousAppendedAtMs?: number
}

export interface ReadPageResponse {
  /** Empty if there is nothing to read, or if nothing was appended for some seconds with `follow`. */
  readonly entries: readonly LedgerEntry[]
  /** The newest index of the ledger. */
  readonly lastIndex: number
  /** Differs between a deleted ledger and a later one of the same name in its broker group. */
  readonly ledgerId: number
}

export interface ReadResponse {
  readonly entries: readonly LedgerEntry[]
}

export interface LedgerEntry {
  readonly index: number
  readonly appendedAtMs: number
  readonly body: Uint8Array
}

/**
 * What a ledger keeps. Entries go in their order, whole pages of up to 256 entries or 1 MiB (or a 16th of
 * bytes_max) at a time, and never before they may; by entries_max exactly.
 */
export interface RetentionMessage {
  /** 0: 67108864, which is the most. */
  readonly entriesMax: number
  /** 0: 1 GiB. */
  readonly bytesMax: number
  /** Log time. 0: entries do not age. */
  readonly ageMsMax: number
  /**
   * What happens at entries_max and bytes_max.
   * Enum `WhenFull`.
   */
  readonly whenFull: number
}

export interface CreateLedgerRequest {
  /** 1 to 127 letters, digits, _, -, % or |. */
  readonly name: string
  readonly retention: RetentionMessage | null
  /** In a cluster, the broker group that is to hold the ledger. Empty: that of the member, unless it is draining. */
  readonly brokerGroup?: string
}

export type CreateLedgerResponse = Readonly<Record<string, never>>

export interface DeleteLedgerRequest {
  readonly name: string
}

export type DeleteLedgerResponse = Readonly<Record<string, never>>

export interface ListLedgersRequest {
  /** As in ReadRequest. */
  readonly stale: boolean
  /** In a cluster, the broker group to list. Absent: all. */
  readonly brokerGroup?: string
}

export interface ListLedgersResponse {
  readonly ledgers: readonly LedgerStatus[]
}

export interface LedgerStatusRequest {
  readonly ledger: string
  /** As in ReadRequest. */
  readonly stale: boolean
}

export interface LedgerStatus {
  readonly name: string
  /** The oldest entry that is there; last_index + 1 when there is none. */
  readonly firstIndex: number
  /** The newest entry ever appended, 0 when there was none. */
  readonly lastIndex: number
  readonly entries: number
  /** Of the entries in pages that are there: what a trim leaves of a page counts with it. */
  readonly bytes: number
  readonly lastAppendedAtMs: number
  readonly createdAtMs: number
  readonly retention: RetentionMessage | null
  /** Who leads the group, as the asked member knows it; 0 for nobody. */
  readonly leaderId: number
  readonly term: number
  /** In a cluster, the broker group that holds the ledger. */
  readonly brokerGroup?: string
}

export interface ChangeMembersRequest {
  /** The field of the oneof that is set. */
  readonly change?: 'add' | 'replace' | 'remove'
  readonly add?: AddMemberRequest
  readonly replace?: ReplaceMemberRequest
  readonly remove?: RemoveMemberRequest
}

export interface TrimRequest {
  readonly ledger: string
  /** The first entry that stays; at most last_index + 1. */
  readonly firstIndex: number
}

export interface TrimResponse {
  /** The oldest entry now. */
  readonly firstIndex: number
}
