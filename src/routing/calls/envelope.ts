/**
 * How the address of a call is written into a call frame, which has a kind and a body. Texts are a u16 length and UTF-8.
 *
 *   peer     frame kind 1 to 31, within a broker group; the body is the request
 *   cluster  frame kind 32 to 34, between broker groups; the body is the request
 *   link     frame kind 35 (to the leader) or 36 (to a member), to any group: caller, u16 kind, request
 *   method   peer kind 2: the JSON `{ method, request }`
 *   step     link kind 70: the JSON `{ step, request }`
 *
 * A caller is three texts: user, address, proof. Replies have no envelope. New calls use `link`.
 */
import { z } from 'zod'
import { unreachable } from '../../base/assert.ts'
import { BytesError, Reader, utf8, Writer } from '../../base/bytes.ts'
import { json } from './codecs.ts'

/** The request of a `method` or `step` call must be JSON. */
export type Address =
  | { readonly envelope: 'peer' | 'cluster' | 'link'; readonly id: number }
  | { readonly envelope: 'method' | 'step'; readonly id: string }

/** The identity under which the receiving group authorizes a call. */
export interface WireCaller {
  readonly user: string
  readonly address: string
  readonly proof: string
}

/** A call frame without its envelope. */
export type OpenedFrame = Address & {
  readonly request: Uint8Array
  /** Present for `link` and `step`. */
  readonly link:
    | { readonly caller: WireCaller; readonly kind: number; readonly isToLeader: boolean }
    | undefined
}

export const LINK_TO_LEADER = 35
const LINK_TO_MEMBER = 36
const METHOD_KIND = 2
const STEP_KIND = 70

/** The maximum length of names, addresses, ids and proofs. */
export const LINK_TEXT_LENGTH_MAX = 512

const METHODS = json(z.object({ method: z.string(), request: z.looseObject({}) }))
const STEPS = json(z.object({ step: z.string(), request: z.looseObject({}) }))

/** Whether a call with this address can leave its broker group. */
export function crossesGroups({ envelope }: Address): boolean {
  return envelope !== 'peer' && envelope !== 'method'
}

/** Whether an envelope occupies the address, or the envelope cannot express it. */
export function isReserved({ envelope, id }: Address): boolean {
  if (typeof id === 'string') return false
  if (envelope === 'link') return id === STEP_KIND
  return envelope === 'peer' ? id === METHOD_KIND || id > 31 : id < 32 || id >= LINK_TO_LEADER
}

export function frameKindOf(address: Address, isToLeader: boolean): number {
  if (address.envelope === 'peer' || address.envelope === 'cluster') return address.id
  if (address.envelope === 'method') return METHOD_KIND
  return isToLeader ? LINK_TO_LEADER : LINK_TO_MEMBER
}

export function frameBodyOf(
  address: Address,
  request: readonly Uint8Array[],
  caller: () => WireCaller,
): readonly Uint8Array[] {
  switch (address.envelope) {
    case 'peer':
    case 'cluster':
      return request
    case 'link':
      return [writeCaller(caller()).uint16(address.id).done(), ...request]
    case 'method':
      return named('method', address.id, request)
    case 'step':
      return [writeCaller(caller()).uint16(STEP_KIND).done(), ...named('step', address.id, request)]
    default:
      return unreachable(address)
  }
}

/** `channel` is `cluster` for a frame from another broker group. Throws `BytesError`. */
export function openFrame(channel: 'peer' | 'cluster', kind: number, body: Uint8Array): OpenedFrame {
  if (kind === METHOD_KIND && channel === 'peer') {
    const { method, request } = METHODS.decode(body)
    return { envelope: 'method', id: method, request: utf8(JSON.stringify(request)), link: undefined }
  }
  if (kind !== LINK_TO_LEADER && kind !== LINK_TO_MEMBER) {
    return { envelope: channel, id: kind, request: body, link: undefined }
  }
  const reader = new Reader(body)
  const link = { caller: readCaller(reader), kind: reader.uint16(), isToLeader: kind === LINK_TO_LEADER }
  const rest = reader.take(reader.left)
  if (link.kind !== STEP_KIND) return { envelope: 'link', id: link.kind, request: rest, link }
  const { step, request } = STEPS.decode(rest)
  return { envelope: 'step', id: step, request: utf8(JSON.stringify(request)), link }
}

export function writeCaller({ user, address, proof }: WireCaller): Writer {
  return new Writer(64).text16(user).text16(address).text16(proof)
}

export function readCaller(reader: Reader): WireCaller {
  return { user: readText(reader), address: readText(reader), proof: readText(reader) }
}

/** Throws `BytesError` beyond `LINK_TEXT_LENGTH_MAX`. */
export function readText(reader: Reader): string {
  const text = reader.text16()
  if (text.length <= LINK_TEXT_LENGTH_MAX) return text
  throw new BytesError(`a string exceeds ${LINK_TEXT_LENGTH_MAX} characters`)
}

function named(field: string, name: string, request: readonly Uint8Array[]): Uint8Array[] {
  return [utf8(`{"${field}":${JSON.stringify(name)},"request":`), ...request, utf8('}')]
}
