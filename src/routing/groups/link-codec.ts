/**
 * The calls of the `cluster` channel. Texts are a u16 length and UTF-8. A caller is three texts: user, address, proof.
 *
 *   32 watch     u64 version of the last report (0: none), u32 id and peer address of the caller; reply: a report
 *   33 client    caller, u32 length and call head, the client's request; reply as for a client call within a group
 *   34 method    caller, path, request; reply: the response
 *   35 toLeader  caller, u16 kind, request; reply: the handler's
 *   36 toMember  as 35
 *
 * A report is u64 version, cluster id, u64 term, u8 flags (1 leading, 2 draining), u8 count of members, and for each
 * member u32 id, peer address and client address. Decoders throw `BytesError`.
 *
 * Pure.
 */
import type { GroupMember, GroupState } from '../../base/cluster/broker-groups.ts'
import { BytesError, Reader, Writer } from '../../base/bytes.ts'
import { type CallHead, decodeCallHead, encodeCallHead } from '../call-head.ts'
import type { CallerIdentity } from './api.ts'

/** The call kinds on the wire. */
export const LinkCall = { watch: 32, client: 33, method: 34, toLeader: 35, toMember: 36 } as const

/** The kinds of `GroupLinks.call` from this one on change the cluster or return secrets. */
export const ADMINISTRATIVE_KIND_FIRST = 64

/** The maximum length of names, addresses, ids and proofs. */
export const LINK_TEXT_LENGTH_MAX = 512
const REPORTED_MEMBERS_MAX = 32
const LEADING = 1
const DRAINING = 2

/** A caller as encoded on the wire. */
export type WireCaller = CallerIdentity & { readonly proof: string }

/** A member's report on its own group, sent to other groups. */
export interface GroupReport {
  readonly clusterId: string
  readonly term: number
  /** The reporting member leads and has applied all earlier entries. */
  readonly isLeading: boolean
  readonly state: GroupState
  readonly members: readonly GroupMember[]
}

/** Where a member is dialed. */
export type MemberAddress = Pick<GroupMember, 'id' | 'peer'>

export function encodeWatch(version: number, { id, peer }: MemberAddress): Uint8Array {
  return new Writer(64).uint64(version).uint32(id).text16(peer).done()
}

export function decodeWatch(body: Uint8Array): { version: number; from: MemberAddress } {
  const reader = new Reader(body)
  return { version: reader.uint64(), from: { id: reader.uint32(), peer: readText(reader) } }
}

export function encodeReport(version: number, report: GroupReport): Uint8Array {
  const flags = (report.isLeading ? LEADING : 0) | (report.state === 'draining' ? DRAINING : 0)
  const writer = new Writer(256).uint64(version).text16(report.clusterId).uint64(report.term).uint8(flags)
  writer.uint8(report.members.length)
  for (const { id, peer, client } of report.members) writer.uint32(id).text16(peer).text16(client)
  return writer.done()
}

/** Ignores trailing bytes, so that a later version can add fields. */
export function decodeReport(body: Uint8Array): { version: number; report: GroupReport } {
  const reader = new Reader(body)
  const version = reader.uint64()
  const clusterId = readText(reader)
  const term = reader.uint64()
  const flags = reader.uint8()
  const length = reader.uint8()
  if (length > REPORTED_MEMBERS_MAX)
    throw new BytesError(`a report has at most ${REPORTED_MEMBERS_MAX} members`)
  const members = Array.from({ length }, () => ({
    id: reader.uint32(),
    peer: readText(reader),
    client: readText(reader),
  }))
  const state = (flags & DRAINING) === 0 ? 'active' : 'draining'
  return { version, report: { clusterId, term, isLeading: (flags & LEADING) !== 0, state, members } }
}

export function encodeClientCall(caller: WireCaller, head: CallHead, request: Uint8Array): Uint8Array[] {
  const headBytes = encodeCallHead(head)
  return [callerWriter(caller).uint32(headBytes.byteLength).done(), headBytes, request]
}

export function decodeClientCall(body: Uint8Array): {
  caller: WireCaller
  head: CallHead
  request: Uint8Array
} {
  const reader = new Reader(body)
  return {
    caller: readCaller(reader),
    head: decodeCallHead(reader.bytes32()),
    request: reader.take(reader.left),
  }
}

export function encodeMethodCall(caller: WireCaller, path: string, request: Uint8Array): Uint8Array[] {
  return [callerWriter(caller).text16(path).done(), request]
}

export function decodeMethodCall(body: Uint8Array): {
  caller: WireCaller
  path: string
  request: Uint8Array
} {
  const reader = new Reader(body)
  return { caller: readCaller(reader), path: readText(reader), request: reader.take(reader.left) }
}

export function encodeMemberCall(
  caller: WireCaller,
  kind: number,
  request: readonly Uint8Array[],
): Uint8Array[] {
  return [callerWriter(caller).uint16(kind).done(), ...request]
}

export function decodeMemberCall(body: Uint8Array): {
  caller: WireCaller
  kind: number
  request: Uint8Array
} {
  const reader = new Reader(body)
  return { caller: readCaller(reader), kind: reader.uint16(), request: reader.take(reader.left) }
}

function callerWriter({ user, address, proof }: WireCaller): Writer {
  return new Writer(64).text16(user).text16(address).text16(proof)
}

function readCaller(reader: Reader): WireCaller {
  return { user: readText(reader), address: readText(reader), proof: readText(reader) }
}

function readText(reader: Reader): string {
  const text = reader.text16()
  if (text.length > LINK_TEXT_LENGTH_MAX)
    throw new BytesError(`a text has at most ${LINK_TEXT_LENGTH_MAX} characters`)
  return text
}
