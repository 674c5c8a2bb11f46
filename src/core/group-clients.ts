/** Encodes the calls of `GroupClient` as client-port methods and sends them over the links between groups. */
import { broken } from '../base/assert.ts'
import { BrokerError } from '../base/errors.ts'
import { Aborter, type Signal } from '../base/signal.ts'
import { callsOf } from '../rpc/protos.ts'
import { GrpcFailure } from '../rpc/service.ts'
import { brokerErrorOf } from '../rpc/status.ts'
import type { CallTypes } from '../rpc/typed-service.ts'
import type {
  AdminLinks,
  CallerIdentity,
  GroupClient,
  GroupClients,
  ServiceCaller,
} from '../cluster/fan-out/group-client.ts'
import { EXCHANGE_CALL } from '../cluster/growth/subscription-calls.ts'
import { lookUpMethod } from './member-look-ups.ts'

/** A change can wait 10 s for a leader and 3 s for the other members. */
const CALL_MS_MAX = 14_000
/** A group that is known to be down is still tried, because it may just have returned. */
const UNAVAILABLE_CALL_MS_MAX = 1_500

export interface GroupClientsOptions {
  readonly links: AdminLinks
  /** `undefined` for an anonymous caller. */
  readonly identity: CallerIdentity | undefined
  readonly signal: Signal
  /** The time that is left for calls. Each call also has a limit of its own. */
  readonly remainingMs?: () => number
}

/** The clients of all groups for one caller. */
export function groupClients(options: GroupClientsOptions): GroupClients {
  const { ownGroup, directory } = options.links
  return {
    ownGroup,
    directory,
    isAvailable: (group) => group === ownGroup || options.links.isAvailable(group),
    on: (group) => groupClient(options, group, (...call) => options.links.callMethod(...call)),
    asMember: (group) => groupClient(options, group, lookUpMethod(options.links)),
    exchangeSubscriptions: (group, request) =>
      callWithin(options, group, (signal) =>
        options.links.calls.toLeader(EXCHANGE_CALL, request, { group, signal }),
      ),
    within: (share) =>
      groupClients({ ...options, remainingMs: () => (options.remainingMs?.() ?? Infinity) * share }),
  }
}

function groupClient(
  options: GroupClientsOptions,
  group: string,
  send: AdminLinks['callMethod'],
): GroupClient {
  const service = <Calls extends CallTypes>(name: string): ServiceCaller<Calls> =>
    serviceCaller(options, group, name, send)
  return {
    group,
    admin: service('dledger.v1.Admin'),
    access: service('dledger.v1.Access'),
    query: service('dledger.v1.Query'),
    clients: service('dledger.v1.Clients'),
    transactions: service('dledger.v1.Transactions'),
    service,
  }
}

function serviceCaller<Calls extends CallTypes>(
  options: GroupClientsOptions,
  group: string,
  service: string,
  send: AdminLinks['callMethod'],
): ServiceCaller<Calls> {
  return async (name, request) => {
    const call = callsOf(service)[name] ?? broken('a service has the call', { service, name })
    const bytes = call.request.encode(request)
    return call.response.decode(
      await callWithin(options, group, (signal) => send(group, call.path, bytes, options.identity, signal)),
    )
  }
}

async function callWithin<Reply>(
  { links, signal, remainingMs }: GroupClientsOptions,
  group: string,
  send: (signal: Signal) => Promise<Reply>,
): Promise<Reply> {
  const isUp = group === links.ownGroup || links.isAvailable(group)
  const limitMs = Math.min(isUp ? CALL_MS_MAX : UNAVAILABLE_CALL_MS_MAX, remainingMs?.() ?? Infinity)
  if (signal.aborted) throw new BrokerError('CANCELLED', 'the call was cancelled')
  if (limitMs <= 0) throw new BrokerError('TIMEOUT', 'the deadline passed before the group was asked')
  const call = new Aborter()
  const ended = new Promise<never>((_resolve, reject) => {
    call.addEventListener('abort', () => reject(call.reason))
  })
  const end = (code: 'CANCELLED' | 'TIMEOUT', message: string): void =>
    call.abort(new BrokerError(code, message, { outcome: 'unknown' }))
  const cancel = (): void => end('CANCELLED', 'the call was cancelled')
  const timer = setTimeout(() => end('TIMEOUT', `no answer within ${Math.round(limitMs)} ms`), limitMs)
  signal.addEventListener('abort', cancel)
  try {
    return await Promise.race([ended, send(call)])
  } catch (error) {
    if (!(error instanceof GrpcFailure)) throw error
    throw brokerErrorOf(error.code, error.message, (key) => error.metadata[key], error)
  } finally {
    clearTimeout(timer)
    signal.removeEventListener('abort', cancel)
  }
}
