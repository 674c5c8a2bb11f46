/**
 * Makes the `dledger.v1` administration services act on the whole cluster. A call that a member forwarded, and any call to
 * a group that has not joined, goes to the group's own method unchanged.
 */
import type { AccessControl } from '../../auth/access-control.ts'
import { authenticateCall } from '../../auth/grpc-caller.ts'
import { AccessRefusal } from '../../auth/refusal.ts'
import { hostOf } from '../../auth/source-address.ts'
import { broken } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Draft } from '../../rpc/draft.ts'
import type { AccessCalls } from '../../rpc/generated/access-types.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import type { ClientsCalls } from '../../rpc/generated/clients-types.ts'
import type { MembersCalls } from '../../rpc/generated/members-types.ts'
import type { QueryCalls } from '../../rpc/generated/query-types.ts'
import type { TransactionsCalls } from '../../rpc/generated/transactions-types.ts'
import { callsOf } from '../../rpc/protos.ts'
import type { CallContext, Method, UnaryMethod } from '../../rpc/service.ts'
import { failureOf } from '../../rpc/status.ts'
import type { CallTypes } from '../../rpc/typed-service.ts'
import * as clients from '../cluster/clients.ts'
import * as consumers from '../cluster/consumer-groups.ts'
import * as delayed from '../cluster/delayed-messages.ts'
import * as forwards from '../cluster/forwards.ts'
import type { AdminLinks, GroupClients } from '../cluster/group-client.ts'
import { transferLeadership } from '../cluster/leadership.ts'
import * as messages from '../cluster/messages.ts'
import { createTopic } from '../cluster/topic-creation.ts'
import * as topics from '../cluster/topics.ts'
import * as transactions from '../cluster/transactions.ts'
import * as users from '../cluster/users.ts'
import { groupClients } from './group-clients.ts'

/** The part of a caller's deadline that is kept for reporting the groups that did not answer. */
const REPLY_RESERVE_MS = 400
/** Request fields that only members may set. */
const MEMBER_FIELDS = ['placement', 'readOnly', 'stored']

type Operations<Calls extends CallTypes> = {
  readonly [Name in keyof Calls]: (
    cluster: GroupClients,
    request: Calls[Name]['request'],
  ) => Promise<Draft<Calls[Name]['response']>>
}

type Wrapper = (own: UnaryMethod, options: ClusterWideOptions) => UnaryMethod

export interface ClusterWideOptions {
  readonly links: AdminLinks
  readonly access: AccessControl
}

/** The same methods, of which those with a cluster-wide operation run it. They belong behind the access guard. */
export function clusterWide(methods: readonly Method[], options: ClusterWideOptions): readonly Method[] {
  const wrappers = new Map([
    ...wrappersOf<Omit<AdminCalls, 'DescribeMember' | 'DescribeConfig'>>('dledger.v1.Admin', {
      CreateTopic: createTopic,
      UpdateTopic: topics.updateTopic,
      DeleteTopic: topics.deleteTopic,
      ListTopics: topics.listTopics,
      DescribeTopic: topics.describeTopic,
      StartForward: forwards.startForward,
      StopForward: forwards.stopForward,
      ListForwards: forwards.listForwards,
      CreateGroup: consumers.createGroup,
      UpdateGroup: consumers.updateGroup,
      DeleteGroup: consumers.deleteGroup,
      ListGroups: consumers.listGroups,
      DescribeGroup: consumers.describeGroup,
      ResetOffsets: consumers.resetOffsets,
      RedriveDeadLetters: consumers.redriveDeadLetters,
    }),
    ...wrappersOf<AccessCalls>('dledger.v1.Access', {
      CreateUser: users.createUser,
      UpdateUser: (cluster, request) => users.changeUser(cluster, 'UpdateUser', request),
      DeleteUser: (cluster, request) => users.changeUser(cluster, 'DeleteUser', request),
      SetPolicy: (cluster, request) => users.changeUser(cluster, 'SetPolicy', request),
      DeletePolicy: users.deletePolicy,
      GetUser: users.getUser,
      ListUsers: users.listUsers,
      ListPolicies: users.listPolicies,
    }),
    ...wrappersOf<QueryCalls>('dledger.v1.Query', {
      GetMessage: messages.getMessage,
      QueryMessages: messages.queryMessages,
      BrowseMessages: messages.browseMessages,
      TraceMessage: messages.traceMessage,
      CountDelayedMessages: delayed.countDelayedMessages,
      ListDelayedMessages: delayed.listDelayedMessages,
    }),
    ...wrappersOf<TransactionsCalls>('dledger.v1.Transactions', {
      List: transactions.listTransactions,
      Show: transactions.showTransaction,
      End: transactions.endTransaction,
    }),
    ...wrappersOf<ClientsCalls>('dledger.v1.Clients', {
      List: clients.listClients,
      Stack: clients.clientStack,
      Verify: clients.verifyMessage,
      Reconnect: clients.reconnectClient,
    }),
    ...['dledger.v1.Members', 'dledger.v1.Ledger'].flatMap((service) =>
      wrappersOf<Pick<MembersCalls, 'Transfer'>>(service, { Transfer: transferLeadership }),
    ),
  ])
  return methods.map((method) => {
    const wrap = wrappers.get(method.path)
    return wrap === undefined || method.type !== 'unary'
      ? method
      : { ...method, handle: wrap(method.handle, options) }
  })
}

/** The cluster for the caller of a call; `undefined` if the call is for this group alone. */
export function clusterOf(
  { links, access }: ClusterWideOptions,
  context: CallContext,
): GroupClients | undefined {
  if (context.forwarded !== undefined || links.directory.groups.size === 0) return undefined
  const caller = authenticateCall(access, context)
  return groupClients({
    links,
    identity: caller instanceof AccessRefusal ? { user: '', address: hostOf(context.peer) } : caller.identity,
    signal: context.signal,
    remainingMs: () => context.deadlineMono - access.clock.mono() - REPLY_RESERVE_MS,
  })
}

function wrappersOf<Calls extends CallTypes>(
  service: string,
  operations: Operations<Calls>,
): [string, Wrapper][] {
  const calls = callsOf(service)
  return Object.keys(operations).map((name) => {
    const call = calls[name] ?? broken('a service has the call', { service, name })
    const wrap: Wrapper = (own, options) => async (context, bytes) => {
      if (context.forwarded !== undefined) return own(context, bytes)
      try {
        const request = call.request.decode(bytes)
        const field = MEMBER_FIELDS.find((one) => Reflect.get(request, one) !== undefined)
        if (field !== undefined)
          throw new BrokerError('BAD_REQUEST', `only members can set the field ${field}`)
        const cluster = clusterOf(options, context)
        if (cluster !== undefined)
          return call.response.encode((await operations[name]?.(cluster, request)) ?? {})
        checkUnjoined(options.links.ownGroup, request)
      } catch (error) {
        throw error instanceof BrokerError ? failureOf(error) : error
      }
      return own(context, bytes)
    }
    return [call.path, wrap]
  })
}

function checkUnjoined(
  ownGroup: string,
  { brokerGroups = [] }: { readonly brokerGroups?: readonly string[] },
): void {
  const other = brokerGroups.find((name) => name !== ownGroup)
  if (other === undefined) return
  const message = `broker group "${ownGroup}" has not joined a cluster, so it cannot reach "${other}"; see dledger-cli cluster join`
  throw new BrokerError('BAD_REQUEST', message)
}
