/** Who may call the administration services of `dledger.v1`. docs/reference/permissions.md has the same table. */
import {
  onCluster,
  onEvery,
  onGroup,
  onSome,
  onTopic,
  type Permission,
  lookedUp,
} from '../../auth/permission.ts'
import type { Principal } from '../../auth/principal.ts'
import { type AccessRules, typedRules } from '../../auth/rule.ts'
import { userNameFault } from '../../base/access/access-limits.ts'
import { parseTransactionId } from '../../broker/machine/index.ts'
import type { MachineView } from '../../broker/machine/view.ts'
import type { AccessCalls } from '../../rpc/generated/access-types.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import type { ClientsCalls } from '../../rpc/generated/clients-types.ts'
import type { MembersCalls } from '../../rpc/generated/members-types.ts'
import type { QueryCalls } from '../../rpc/generated/query-types.ts'
import type { SnapshotCalls } from '../../rpc/generated/snapshot-types.ts'
import type { StorageCalls } from '../../rpc/generated/storage-types.ts'
import type { TransactionsCalls } from '../../rpc/generated/transactions-types.ts'
import { groupOfHandle } from '../../base/cluster/group-handle.ts'
import { visibleCoverage } from '../cluster/merge.ts'
import { monitorRules, statusFor } from './monitor-service.ts'
import { quotasRules } from './quotas-service.ts'
import { settingsRules } from './settings-service.ts'

/** The rules of Admin, Members, Monitor, Clients, Query, Quotas, Storage, Transactions, Snapshots, Access and Settings. */
export function administrationRules(view: Pick<MachineView, 'topicById'>): AccessRules {
  return new Map([
    ...adminRules(),
    ...membersRules(),
    ...monitorRules(),
    ...clientsRules(),
    ...queryRules(),
    ...quotasRules(),
    ...storageRules(),
    ...transactionsRules(view),
    ...accessRules(),
    ...settingsRules(),
    ...snapshotsRules(),
  ])
}

/** A backup contains every message and every secret, so it has an action of its own. */
function snapshotsRules(): AccessRules {
  const requires = (): readonly Permission[] => [onCluster('Backup')]
  return typedRules<SnapshotCalls>('dledger.v1.Snapshots', {
    Save: { requires, change: () => 'backup' },
    Copy: { requires, change: () => 'backup' },
    ListGroups: { requires },
    Record: { requires, change: () => 'backup time' },
  })
}

function adminRules(): AccessRules {
  const topic = ({ name }: { readonly name: string }): string => `Topic:${name}`
  const group = ({ name }: { readonly name: string }): string => `Group:${name}`
  const forward = ({ from, to }: { readonly from: string; readonly to: string }): string =>
    `Topic:${from} to Topic:${to}`
  const redrive = {
    // Redriven messages reach only the group itself, so they need no Pub.
    requires: (request: { readonly group: string; readonly to: string }): Permission[] => [
      onGroup(request.group, 'Update'),
      ...(request.to === '' ? [] : [reads(request.to)]),
    ],
    change: (request: { readonly group: string }): string => `Group:${request.group}`,
  }
  return typedRules<AdminCalls>('dledger.v1.Admin', {
    DescribeMember: {
      requires: () => [onCluster('Get')],
      isStatus: true,
      filter: (status, caller) => statusFor(status, caller),
    },
    DescribeConfig: { requires: 'superUser', isStatus: true },
    GetMetrics: { requires: 'superUser', isStatus: true },
    CreateTopic: { requires: ({ name }) => [onTopic(name, 'Create')], change: topic },
    UpdateTopic: { requires: ({ name }) => [onTopic(name, 'Update')], change: topic },
    DeleteTopic: { requires: ({ name }) => [onTopic(name, 'Delete')], change: topic },
    ListTopics: {
      requires: () => [onSome('Topic', 'List', 'Get')],
      filter: ({ topics, coverage }, caller) => ({
        topics: topics.filter(({ name }) => seesTopic(caller, name)),
        ...(coverage && { coverage: visibleCoverage(coverage, (name) => seesTopic(caller, name)) }),
      }),
    },
    DescribeTopic: {
      requires: ({ name }) => [onTopic(name, 'Get')],
      filter: (response, caller) => ({
        ...response,
        groups: response.groups.filter((name) => seesGroup(caller, name)),
      }),
    },
    StartForward: {
      requires: ({ from, to }) => [onTopic(from, 'Update'), onTopic(from, 'Sub'), onTopic(to, 'Pub')],
      change: forward,
    },
    StopForward: { requires: ({ from }) => [onTopic(from, 'Update')], change: forward },
    ListForwards: {
      requires: () => [onSome('Topic', 'List', 'Get')],
      filter: ({ forwards, coverage }, caller) => ({
        ...(coverage && { coverage }),
        forwards: forwards.filter(({ from, to }) => seesTopic(caller, from) && seesTopic(caller, to)),
      }),
    },
    CreateGroup: { requires: ({ name }) => [onGroup(name, 'Create')], change: group },
    UpdateGroup: { requires: ({ name }) => [onGroup(name, 'Update')], change: group },
    DeleteGroup: { requires: ({ name }) => [onGroup(name, 'Delete')], change: group },
    ListGroups: {
      requires: () => [onSome('Group', 'List', 'Get')],
      filter: ({ groups, coverage }, caller) => ({
        groups: groups.filter(({ name }) => seesGroup(caller, name)),
        ...(coverage && { coverage: visibleCoverage(coverage, (name) => seesGroup(caller, name)) }),
      }),
    },
    DescribeGroup: { requires: ({ name }) => [onGroup(name, 'Get')] },
    ResetOffsets: {
      requires: (request) => [onGroup(request.group, 'Update'), reads(request.topic)],
      change: (request) => `Group:${request.group} on Topic:${request.topic}`,
    },
    RedriveDeadLetters: redrive,
    RedriveSelectedDeadLetters: redrive,
  })
}

/** A new member, or a new address of one, receives the whole log with its secrets. */
function membersRules(): AccessRules {
  const member = ({ id }: { readonly id: number }): string => `Member:${id}`
  const memberAt = (request: { readonly id: number; readonly peerEndpoint: string }): string =>
    `${member(request)} at ${request.peerEndpoint}`
  return typedRules<MembersCalls>('dledger.v1.Members', {
    List: { requires: () => [onCluster('List', 'Get')], isStatus: true },
    Add: { requires: 'superUser', change: memberAt },
    Replace: {
      requires: 'superUser',
      change: (request) => `Member:${request.oldId} by ${memberAt(request)}`,
    },
    Update: { requires: 'superUser', change: memberAt },
    Remove: { requires: 'superUser', change: member },
    Transfer: {
      requires: () => [onCluster('Update')],
      change: ({ to, brokerGroups }) => [member({ id: to }), ...brokerGroups].join(' of '),
    },
  })
}

/** A client id is chosen by its client and belongs to no user, so commands to a client need the cluster. */
function clientsRules(): AccessRules {
  const client = ({ clientId }: { readonly clientId: string }): string => `Client:${clientId}`
  return typedRules<ClientsCalls>('dledger.v1.Clients', {
    List: { requires: ({ group }) => [group === '' ? onCluster('List', 'Get') : onGroup(group, 'Get')] },
    Stack: { requires: () => [onCluster('Update')], change: client },
    Verify: { requires: ({ topic }) => [onCluster('Update'), reads(topic)], change: client },
    Reconnect: { requires: () => [onCluster('Update')], change: client },
  })
}

function queryRules(): AccessRules {
  // Without a topic, an id is looked up in all topics and in the dead letters of all groups.
  const requires = ({ topic }: { readonly topic: string }): readonly Permission[] =>
    topic === '' ? [onEvery('Topic', 'Sub', 'Get'), onEvery('Group', 'Sub', 'Get')] : [reads(topic)]
  return typedRules<QueryCalls>('dledger.v1.Query', {
    GetMessage: { requires },
    QueryMessages: { requires },
    BrowseMessages: { requires },
    CountDelayedMessages: {
      requires: () => [onSome('Topic', 'List', 'Get')],
      filter: (counts, caller) => ({
        ...counts,
        topics: counts.topics.filter(({ topic }) => seesTopic(caller, topic)),
      }),
    },
    ListDelayedMessages: { requires },
    TraceMessage: {
      requires,
      filter: (trace, caller) => {
        const isShown = ({ group }: { readonly group: string }): boolean =>
          caller.may(onGroup(group, 'Sub', 'Get'))
        return { ...trace, groups: trace.groups.filter(isShown), events: trace.events.filter(isShown) }
      },
    },
  })
}

function storageRules(): AccessRules {
  return typedRules<StorageCalls>('dledger.v1.Storage', {
    PurgeTopic: {
      requires: ({ name }) => [onTopic(name, 'Delete')],
      change: ({ name, dryRun }) => `Topic:${name}${dryRun ? ' dry run' : ''}`,
    },
    PlanCompaction: { requires: () => [onCluster('Update')] },
    Compact: { requires: () => [onCluster('Update')], change: ({ target }) => `Log up to ${target}` },
  })
}

function transactionsRules(view: Pick<MachineView, 'topicById'>): AccessRules {
  // The id contains the id of its topic, which is never reused, and the leader checks that the two belong together.
  const onItsTopic = (transactionId: string, ...actions: Permission['actions']): Permission => {
    // The group that owns the transaction checks its topic, when it gets the id without the group's name.
    if (groupOfHandle(transactionId) !== undefined) return onSome('Topic', ...actions)
    const id = parseTransactionId(transactionId)
    const topic = id && view.topicById(id.topicId)?.name
    return topic === undefined ? onEvery('Topic', ...actions) : lookedUp(onTopic(topic, ...actions))
  }
  return typedRules<TransactionsCalls>('dledger.v1.Transactions', {
    List: { requires: ({ topic }) => [topic === '' ? onEvery('Topic', 'Get') : onTopic(topic, 'Get')] },
    Show: { requires: ({ transactionId }) => [onItsTopic(transactionId, 'Sub', 'Get')] },
    End: {
      requires: ({ transactionId }) => [onItsTopic(transactionId, 'Update')],
      change: ({ transactionId, commit }) => `Transaction:${transactionId} ${commit ? 'commit' : 'rollback'}`,
    },
  })
}

/** Whoever can change a policy can grant anything, so none of this can be delegated. */
function accessRules(): AccessRules {
  // An invalid name can be a misplaced secret.
  const user = (name: string): string =>
    userNameFault(name) === undefined ? `User:${name}` : 'User:(invalid)'
  return typedRules<AccessCalls>('dledger.v1.Access', {
    CreateUser: {
      requires: 'superUser',
      change: ({ name, type }) => `${user(name)} type ${type || 'Normal'}`,
    },
    UpdateUser: {
      requires: 'superUser',
      change: ({ name, type, enabled, secretKey, retirePreviousSecret }) =>
        [
          user(name),
          type !== '' && `type ${type}`,
          enabled !== undefined && (enabled ? 'enable' : 'disable'),
          secretKey !== undefined && 'rotate secret',
          retirePreviousSecret && 'retire previous secret',
        ]
          .filter(Boolean)
          .join(' '),
    },
    DeleteUser: { requires: 'superUser', change: ({ name }) => user(name) },
    GetUser: { requires: 'superUser' },
    ListUsers: { requires: 'superUser' },
    SetPolicy: {
      requires: 'superUser',
      change: (request) => {
        const entries = request.entries.map(({ decision, actions, resource, sourceIps }) =>
          [decision || 'Allow', actions.join(','), resource, ...sourceIps].join(' '),
        )
        return `${user(request.user)} ${entries.join('; ')}`
      },
    },
    DeletePolicy: {
      requires: 'superUser',
      change: (request) => `${user(request.user)} ${request.resources.join('; ')}`,
    },
    ListPolicies: { requires: 'superUser' },
  })
}

/** The permission to read the messages of a topic. */
function reads(topic: string): Permission {
  return onTopic(topic, 'Sub', 'Get')
}

function seesTopic(caller: Principal, name: string): boolean {
  return caller.may(onTopic(name, 'List', 'Get'))
}

function seesGroup(caller: Principal, name: string): boolean {
  return caller.may(onGroup(name, 'List', 'Get'))
}
