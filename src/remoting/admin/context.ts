/** What the handlers of administrative requests share. Each request acts on this broker group alone. */
import type { Administration } from '../../admin/administration.ts'
import type { GroupClients } from '../../admin/cluster/group-client.ts'
import type { QueryAdmin } from '../../admin/query-admin.ts'
import type { MemberFacts } from '../../admin/status/describe-member.ts'
import type { AccessControl } from '../../auth/access-control.ts'
import { BrokerError, type ErrorCode } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import type { Broker } from '../../broker/broker.ts'
import type { Queries } from '../../broker/query/queries.ts'
import type { EntryHandler, Permissions, Reply } from '../api.ts'
import { encodeFastjson } from '../codec/fastjson.ts'
import { ResponseCode } from '../codes.ts'
import type { ClassicClients } from '../session/classic-clients.ts'
import type { Rates } from './rates.ts'

/** A change can wait for a leader and then for the other members; a relay waits for a client. */
const REQUEST_MS = 15_000
const READ_MS = 5_000

export interface AdminContext {
  readonly brokerName: string
  readonly clusterName: string
  readonly broker: Broker
  readonly access: AccessControl
  readonly admin: Pick<Administration, 'broker' | 'access'>
  readonly queries: Queries
  readonly queryAdmin: Pick<QueryAdmin, 'read'>
  readonly clients: Pick<ClassicClients, 'list' | 'request'>
  readonly rates: Rates
  readonly clock: Clock
  readonly facts: () => Pick<MemberFacts, 'config' | 'storage' | 'startedMono' | 'securityModes'>
  /** The other broker groups, for look-ups; `undefined` unless this one has joined a cluster. */
  readonly cluster: (signal: Signal) => GroupClients | undefined
  /** The store host of records, from `addressBytes`. */
  readonly storeAddress: () => Uint8Array
}

export const SUCCESS: Reply = { code: ResponseCode.SUCCESS }

/** A handler on the entry member. With `change` the request is audited. */
export function adminHandler(
  code: number,
  permissions: Permissions,
  handle: EntryHandler['handle'],
  change?: EntryHandler['change'],
): EntryHandler {
  return { code, at: 'entry', permissions, handle, timeoutMs: () => REQUEST_MS, ...(change && { change }) }
}

export function jsonReply(value: unknown): Reply {
  return { code: ResponseCode.SUCCESS, body: encodeFastjson(value) }
}

/** Resolves once this member has applied everything that was acknowledged before the call. */
export function caughtUp({ admin }: AdminContext): Promise<void> {
  return admin.broker.caughtUp(AbortSignal.timeout(READ_MS))
}

/** The result of `work`, or `undefined` if it fails with one of `codes`. */
export async function unless<T>(codes: readonly ErrorCode[], work: Promise<T>): Promise<T | undefined> {
  try {
    return await work
  } catch (error) {
    if (error instanceof BrokerError && codes.includes(error.code)) return undefined
    throw error
  }
}
