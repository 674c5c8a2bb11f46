/** Authenticates a gRPC call by its headers, with a cache for each connection. */
import type { CallContext } from '../rpc/service.ts'
import type { AccessControl } from './access-control.ts'
import { credentialsOf } from './credentials.ts'
import type { Principal } from './principal.ts'
import { AccessRefusal } from './refusal.ts'
import { hostOf } from './source-address.ts'

/** Bounds how long the cache can outlast a previous secret or a signature that expires. */
const CACHE_MS = 1_000

/** The last headers that authenticated on a connection. Most clients sign a time that changes once a second. */
interface Verified {
  readonly control: AccessControl
  readonly generation: number
  readonly untilMono: number
  /** The `authorization` header, split where its proof begins. */
  readonly claim: string
  readonly proof: string
  readonly dateTime: string | undefined
  readonly principal: Principal
  /** The key of the last call that had these headers. Admission, the guard and the handler each authenticate a call. */
  metadataKey: number | undefined
}

const verified = new WeakMap<object, Verified>()

/** Who makes the call, or why nobody is recognised. */
export function authenticateCall(control: AccessControl, context: CallContext): Principal | AccessRefusal {
  if (context.forwarded !== undefined) return control.recognize(context.forwarded)
  const { connection, metadataKey } = context
  const { generation } = control
  const nowMono = control.clock.mono()
  const last = connection && verified.get(connection)
  const isUsable = last !== undefined && last.control === control && last.generation === generation
  const isFresh = isUsable && nowMono < last.untilMono
  if (isFresh && metadataKey !== undefined && metadataKey === last.metadataKey) return last.principal
  const authorization = context.metadata('authorization')
  const dateTime = context.metadata('x-mq-date-time')
  if (isFresh && dateTime === last.dateTime && isSame(authorization ?? '', last)) {
    last.metadataKey = metadataKey
    return last.principal
  }
  const credentials = credentialsOf(authorization, dateTime, context.isTls === true)
  if (credentials instanceof AccessRefusal) return credentials
  const principal = control.authenticate(
    credentials,
    hostOf(context.peer),
    isUsable ? last.principal : undefined,
  )
  if (connection !== undefined && !(principal instanceof AccessRefusal)) {
    const untilMono = nowMono + CACHE_MS
    const header = authorization ?? ''
    const proofStart = Math.max(0, header.indexOf('Signature='))
    const [claim, proof] = [header.slice(0, proofStart), header.slice(proofStart)]
    verified.set(connection, {
      control,
      generation,
      untilMono,
      claim,
      proof,
      dateTime,
      principal,
      metadataKey,
    })
  }
  return principal
}

/** The user of a call that has just passed the guard; `undefined` unless access control is enforced. */
export function enforcedCaller(control: AccessControl, context: CallContext): Principal | undefined {
  const caller = control.mode === 'enforce' ? authenticateCall(control, context) : undefined
  return caller instanceof AccessRefusal ? undefined : caller
}

/** Compares the proof in constant time, because a proxy can put the calls of several clients on one connection. */
function isSame(given: string, { claim, proof }: Verified): boolean {
  const start = claim.length
  if (given.length !== start + proof.length || given.slice(0, start) !== claim) return false
  let difference = 0
  for (let at = 0; at < proof.length; at++) difference |= given.charCodeAt(start + at) ^ proof.charCodeAt(at)
  return difference === 0
}
