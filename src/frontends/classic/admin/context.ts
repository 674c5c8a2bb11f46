/** What the handlers of administrative requests share. Each request acts on this broker group alone. */
import type { Administration } from '../../../admin/administration.ts'
import type { GroupClients } from '../../../cluster/fan-out/group-client.ts'
import type { QueryAdmin } from '../../../admin/query-admin.ts'
import type { MemberFacts } from '../../../health/status/member/describe-member.ts'
import type { AccessControl } from '../../../auth/access-control.ts'
import { queueOffset } from '../../../base/brand.ts'
import type { Clock } from '../../../base/ports.ts'
import type { Signal } from '../../../base/signal.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import { readStoredHeader } from '../../../broker/api/messages.ts'
import type { Queries, WaitingMessages } from '../../../broker/api/queries.ts'
import type { QueueNumber } from '../../../broker/api/state.ts'
import type { RequestMeter } from '../../../observe/request-meter.ts'
import type { EntryHandler, Members, Permissions, Reply } from '../api.ts'
import { encodeFastjson } from '../codec/fastjson.ts'
import { ResponseCode } from '../codes.ts'
import type { OriginRules } from '../server/relayed-origin.ts'
import type { ClassicClients } from '../session/classic-clients.ts'
import type { Rates } from './rates.ts'

/** A change can wait for a leader and then for the other members; a relay waits for a client. */
export const REQUEST_MS = 15_000
const READ_MS = 5_000

export interface AdminContext {
  readonly brokerName: string
  readonly clusterName: string
  readonly broker: Broker
  readonly access: AccessControl
  readonly trustedNetworks: OriginRules['trustedNetworks']
  readonly admin: Pick<Administration, 'broker' | 'access' | 'settings' | 'clients'>
  readonly queries: Queries
  readonly waiting: WaitingMessages
  readonly queryAdmin: Pick<QueryAdmin, 'read'>
  readonly clients: Pick<ClassicClients, 'list' | 'request'>
  readonly members: Pick<Members, 'toMembers'>
  readonly rates: Rates
  readonly requests: RequestMeter
  readonly clock: Clock
  readonly facts: () => Pick<
    MemberFacts,
    'config' | 'storage' | 'startedMono' | 'securityModes' | 'members' | 'connected' | 'classic'
  >
  /** The other broker groups, for look-ups; `undefined` unless this one has joined a cluster. */
  readonly cluster: (signal: Signal) => GroupClients | undefined
  /** The store host of records, from `addressBytes`. */
  readonly storeAddress: () => Uint8Array
  /** Replaces this member's address in routes and offset message ids, until the process ends. */
  readonly advertise: (address: string) => Promise<void>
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

/** 0 if there is no such message. */
export async function storeTime(
  { broker }: AdminContext,
  number: QueueNumber | undefined,
  offset: number,
): Promise<number> {
  const queue = number === undefined ? undefined : broker.machine.queue(number)
  if (queue === undefined || offset < queue.minOffset || offset >= queue.nextOffset) return 0
  const stored = await broker.reader.read(queue.queue, queueOffset(offset))
  return (stored && readStoredHeader(stored))?.storedAtMs ?? 0
}
