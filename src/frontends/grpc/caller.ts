/** Identifies the calling client from the metadata of a call. */
import type { Principal } from '../../auth/principal.ts'
import { CLIENT_ID_BYTES_MAX } from '../../base/limits.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import type { CallContext } from '../../rpc/service.ts'
import type { LeaderMethod } from './legacy/call-head.ts'
import type { CallerIdentity, GroupCallHead } from '../../routing/groups/api.ts'
import { refuse } from '../../messaging/refusal.ts'

const HEADER_CHARACTERS_MAX = 256

/** The client, as its metadata describes it. */
export interface Caller {
  readonly clientId: string
  readonly language: string
  readonly clientVersion: string
  readonly userAgent: string
  /** The user at the start of the call; absent unless the call was authenticated. */
  readonly principal?: Principal
  /** The identity that another broker group authorizes. Absent outside a cluster. */
  readonly identity?: CallerIdentity
}

/** Throws `Refusal` CLIENT_ID_REQUIRED. No other metadata is required or trusted. */
export function callerOf(context: CallContext): Caller {
  const clientId = context.metadata('x-mq-client-id') ?? ''
  if (clientId === '') refuse(Code.CLIENT_ID_REQUIRED, 'the header x-mq-client-id is missing')
  if (clientId.length > CLIENT_ID_BYTES_MAX) {
    refuse(Code.REQUEST_HEADER_FIELDS_TOO_LARGE, `a client id has at most ${CLIENT_ID_BYTES_MAX} bytes`)
  }
  return {
    clientId,
    language: header(context, 'x-mq-language'),
    clientVersion: header(context, 'x-mq-client-version'),
    userAgent: header(context, 'user-agent'),
  }
}

function header(context: CallContext, name: string): string {
  const value = context.metadata(name) ?? ''
  return value.length > HEADER_CHARACTERS_MAX ? value.slice(0, HEADER_CHARACTERS_MAX) : value
}

/** The call header for the leader. The router fills in `remainingMs` on each attempt. */
export function headOf(caller: Caller, method: LeaderMethod, requestKey: Uint8Array): GroupCallHead {
  return {
    method,
    requestKey,
    remainingMs: 0,
    clientId: caller.clientId,
    language: caller.language,
    clientVersion: caller.clientVersion,
    userAgent: caller.userAgent,
    identity: caller.identity,
  }
}
