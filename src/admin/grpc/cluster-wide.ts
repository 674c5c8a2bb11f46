/** The methods of the `dledger.v1` administration services that act on the whole cluster. */
import { type ClusterOperations, clusterOperations } from '../../core/cluster-wide.ts'
import type { AccessCalls } from '../../rpc/generated/access-types.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import type { ClientsCalls } from '../../rpc/generated/clients-types.ts'
import type { MembersCalls } from '../../rpc/generated/members-types.ts'
import type { QueryCalls } from '../../rpc/generated/query-types.ts'
import type { SettingsCalls } from '../../rpc/generated/settings-types.ts'
import type { StorageCalls } from '../../rpc/generated/storage-types.ts'
import type { TransactionsCalls } from '../../rpc/generated/transactions-types.ts'
import * as clients from '../cluster/clients.ts'
import * as consumers from '../cluster/consumer-groups.ts'
import * as delayed from '../cluster/delayed-messages.ts'
import * as forwards from '../cluster/forwards.ts'
import { transferLeadership } from '../cluster/leadership.ts'
import * as messages from '../cluster/messages.ts'
import * as settings from '../cluster/settings.ts'
import * as storage from '../cluster/storage.ts'
import { createTopic } from '../cluster/topic-creation.ts'
import * as topics from '../cluster/topics.ts'
import * as transactions from '../cluster/transactions.ts'
import * as users from '../cluster/users.ts'

/** The member that is called answers these about itself. */
type OwnCall = 'DescribeMember' | 'DescribeConfig' | 'GetMetrics'

export function administrationOperations(): ClusterOperations {
  return [
    ...clusterOperations<Omit<AdminCalls, OwnCall>>('dledger.v1.Admin', {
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
      RedriveSelectedDeadLetters: consumers.redriveSelected,
    }),
    ...clusterOperations<AccessCalls>('dledger.v1.Access', {
      CreateUser: users.createUser,
      UpdateUser: (cluster, request) => users.changeUser(cluster, 'UpdateUser', request),
      DeleteUser: (cluster, request) => users.changeUser(cluster, 'DeleteUser', request),
      SetPolicy: (cluster, request) => users.changeUser(cluster, 'SetPolicy', request),
      DeletePolicy: users.deletePolicy,
      GetUser: users.getUser,
      ListUsers: users.listUsers,
      ListPolicies: users.listPolicies,
    }),
    ...clusterOperations<SettingsCalls>('dledger.v1.Settings', {
      List: settings.listSettings,
      Preview: settings.previewSettings,
      Change: settings.changeSettings,
    }),
    ...clusterOperations<QueryCalls>('dledger.v1.Query', {
      GetMessage: messages.getMessage,
      QueryMessages: messages.queryMessages,
      BrowseMessages: messages.browseMessages,
      TraceMessage: messages.traceMessage,
      CountDelayedMessages: delayed.countDelayedMessages,
      ListDelayedMessages: delayed.listDelayedMessages,
    }),
    ...clusterOperations<StorageCalls>('dledger.v1.Storage', {
      PurgeTopic: storage.purgeTopic,
      PlanCompaction: storage.planCompaction,
      Compact: storage.compact,
    }),
    ...clusterOperations<TransactionsCalls>('dledger.v1.Transactions', {
      List: transactions.listTransactions,
      Show: transactions.showTransaction,
      End: transactions.endTransaction,
    }),
    ...clusterOperations<ClientsCalls>('dledger.v1.Clients', {
      List: clients.listClients,
      Stack: clients.clientStack,
      Verify: clients.verifyMessage,
      Reconnect: clients.reconnectClient,
    }),
    ...clusterOperations<Pick<MembersCalls, 'Transfer'>>('dledger.v1.Members', {
      Transfer: transferLeadership,
    }),
  ]
}
