/** `dledger.v1.Admin`: the gRPC binding of broker administration. */
import type { Draft } from '../../rpc/draft.ts'
import type { AdminCalls, ConfigEntry, MemberStatus } from '../../rpc/generated/admin-types.ts'
import type { Method } from '../../rpc/service.ts'
import { typedService } from '../../rpc/typed-service.ts'
import type { BrokerAdmin } from '../broker-admin.ts'

/** The methods for the client port. */
export function adminMethods(
  admin: BrokerAdmin,
  describeMember: () => Draft<MemberStatus>,
  describeConfig: () => readonly ConfigEntry[] = () => [],
  metrics: () => string | Promise<string> = () => '',
): readonly Method[] {
  return typedService<AdminCalls>('dledger.v1.Admin', {
    DescribeMember: async () => describeMember(),
    DescribeConfig: async () => ({ entries: describeConfig() }),
    GetMetrics: async () => ({ text: await metrics() }),
    CreateTopic: (_context, request) => admin.createTopic(request),
    UpdateTopic: (_context, request) => admin.updateTopic(request),
    DeleteTopic: async (_context, { name }) => {
      await admin.deleteTopic(name)
      return {}
    },
    ListTopics: async (_context, { names, withUsage }) => {
      const topics = await admin.listTopics(names)
      return { topics: withUsage ? topics.map((topic) => admin.withTopicUsage(topic)) : topics }
    },
    DescribeTopic: async (_context, { name, withUsage }) => {
      const topic = await admin.describeTopic(name)
      return withUsage ? { ...topic, summary: admin.withTopicUsage(topic.summary) } : topic
    },
    StartForward: async (_context, request) => {
      await admin.startForward(request)
      return {}
    },
    StopForward: async (_context, request) => {
      await admin.stopForward(request)
      return {}
    },
    ListForwards: async () => ({ forwards: await admin.listForwards() }),
    CreateGroup: async (_context, request) => {
      await admin.createGroup(request)
      return {}
    },
    UpdateGroup: async (_context, request) => {
      await admin.updateGroup(request)
      return {}
    },
    DeleteGroup: async (_context, { name }) => ({ warnings: await admin.deleteGroup(name) }),
    ListGroups: async (_context, { names, withUsage }) => {
      const groups = await admin.listGroups(names)
      return { groups: withUsage ? groups.map((group) => admin.withGroupUsage(group)) : groups }
    },
    DescribeGroup: (_context, { name, withBacklog }) =>
      withBacklog ? admin.describeBacklog(name) : admin.describeGroup(name),
    ResetOffsets: (_context, request) => admin.resetOffsets(request),
    RedriveDeadLetters: (_context, request) => admin.redriveDeadLetters(request),
    RedriveSelectedDeadLetters: (_context, request) => admin.redriveSelected(request),
  })
}
