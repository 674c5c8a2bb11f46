/** The methods of `dledger.v1.Admin`: the status of a member, topics, forwards and consumer groups. */
import { paddingIf, peerProber } from '../../admin/link-probe.ts'
import { countReset } from '../../admin/reset-counts.ts'
import { enforcedCaller } from '../../auth/grpc-caller.ts'
import { onCluster, onGroup, onSome, onTopic } from '../../auth/permission.ts'
import type { Action } from '../../base/access/access.ts'
import type { Creation } from '../../base/access/creation.ts'
import { BrokerError } from '../../base/errors.ts'
import { type GroupChange, withinGroupShares } from '../../broker/api/catalog.ts'
import { releaseMessage, skipMessage } from '../../broker/api/delivery.ts'
import type { AdminService, Declaration } from '../../core/admin-method.ts'
import type { Core } from '../../core/core.ts'
import { GROUP, TOPIC } from '../../rpc/checks/field-limits.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import type { CallContext } from '../../rpc/service.ts'
import * as consumers from '../../cluster/fan-out/consumer-groups.ts'
import * as forwards from '../../cluster/fan-out/forwards.ts'
import { visibleCoverage } from '../../cluster/fan-out/merge.ts'
import * as subscriptions from '../../cluster/fan-out/subscriptions.ts'
import { createTopic } from '../../cluster/fan-out/topic-creation.ts'
import * as topics from '../../cluster/fan-out/topics.ts'
import { inspectGroup } from '../../health/diagnosis/inspect-group.ts'
import { describeMember } from '../../health/status/member/describe-member.ts'
import { statusFor } from './monitor-service.ts'
import { withSettings } from './settings-service.ts'
import { readsTopic, seesGroup, seesSubscription, seesTopic } from './visibility.ts'
import { FIELDS_TO_FIELDS, FIELDS_TO_FRAME } from '../../routing/calls/sizes.ts'

const STATUS = {
  audit: null,
  filter: null,
  limits: {},
  target: 'member',
  merge: null,
  isStatus: true,
} as const
const CATALOG = { filter: null, limits: {}, target: 'group', console: 'exposed' } as const
const READ = { ...CATALOG, audit: null }
const FORWARD = {
  ...CATALOG,
  audit: ({ from, to }: Record<'from' | 'to', string>) => `Topic:${from} to Topic:${to}`,
  limits: { from: TOPIC, to: TOPIC },
  target: 'leader',
} as const
const REDRIVE = {
  ...CATALOG,
  // Redriven messages reach only the group itself, so they need no Pub.
  requires: ({ group, to }: Record<'group' | 'to', string>) => [
    onGroup(group, 'Update'),
    ...(to === '' ? [] : [readsTopic(to)]),
  ],
  audit: ({ group }: Record<'group', string>) => `Group:${group}`,
  limits: { to: TOPIC },
}

export function adminService(core: Core): AdminService<AdminCalls> {
  const { admin, broker, process } = core
  const probePeer = peerProber(core.calls, core.clock)
  const findHomeGroup = (): Promise<string> => core.homeGroup.at(async (group) => group)
  /** Only an elected home group records a destination, and a cluster has none before its first MQTT or AMQP client. */
  const electFor = async (destination: number | null | undefined): Promise<void> => {
    if (destination) await core.homeGroup.find()
  }
  const withinShare = <T>(
    context: CallContext,
    type: Creation['type'],
    { name, queueCount = 0 }: Omit<Creation, 'type'>,
    create: () => Promise<T>,
  ): Promise<T> =>
    core.access.withinShare(enforcedCaller(core.access, context), { type, name, queueCount }, create)
  const withinGroupShare = (
    context: CallContext,
    request: GroupChange,
    run: () => Promise<void>,
  ): Promise<void> =>
    withinGroupShares(
      broker.machine,
      request,
      (creation, create) => core.access.withinShare(enforcedCaller(core.access, context), creation, create),
      run,
    )
  return {
    name: 'dledger.v1.Admin',
    methods: {
      DescribeMember: {
        ...STATUS,
        requires: () => [onCluster('Get')],
        filter: statusFor,
        note: 'Only topics and groups with List/Get are named.',
        console: 'exposed',
        run: async () => describeMember(core.facts()),
      },
      DescribeConfig: {
        ...STATUS,
        requires: 'superUser',
        console: 'exposed',
        run: async () => ({ entries: withSettings(process.effectiveConfig(), broker.machine) }),
      },
      GetMetrics: {
        ...STATUS,
        requires: 'superUser',
        console: 'hidden',
        run: async () => ({ text: await process.metrics() }),
      },
      ProbeLink: {
        ...STATUS,
        requires: () => [onCluster('Get')],
        console: 'hidden',
        run: async ({ padsResponse, peerId }) => {
          const padding = paddingIf(padsResponse)
          if (peerId === 0) return { padding }
          if (!core.members.members.some(({ id }) => id === peerId))
            throw new BrokerError('BAD_REQUEST', `the broker group has no member ${peerId}`)
          return { padding, ...(await probePeer(peerId)) }
        },
      },
      CreateTopic: {
        ...changes('Topic', 'Create'),
        merge: (cluster, request) =>
          electFor(request.destination).then(() =>
            createTopic(cluster, request, findHomeGroup, core.config.amqp !== undefined),
          ),
        run: (request, context) =>
          withinShare(context, 'Topic', request, () => admin.broker.createTopic(request)),
      },
      UpdateTopic: {
        ...changes('Topic', 'Update'),
        merge: (cluster, request) =>
          electFor(request.destination).then(() => topics.updateTopic(cluster, request)),
        run: (request, context) =>
          withinShare(context, 'Topic', request, () => admin.broker.updateTopic(request)),
      },
      DeleteTopic: {
        ...changes('Topic', 'Delete'),
        merge: topics.deleteTopic,
        run: ({ name }) => admin.broker.deleteTopic(name),
      },
      ListTopics: {
        ...READ,
        requires: () => [onSome('Topic', 'List', 'Get')],
        filter: ({ topics: all, coverage }, caller) => ({
          topics: all.filter(({ name }) => seesTopic(caller, name)),
          coverage: coverage && visibleCoverage(coverage, (name) => seesTopic(caller, name)),
        }),
        merge: topics.listTopics,
        run: async ({ names, withUsage }) => {
          const all = await admin.broker.listTopics(names)
          return { topics: withUsage ? all.map((topic) => admin.broker.withTopicUsage(topic)) : all }
        },
      },
      DescribeTopic: {
        ...READ,
        requires: ({ name }) => [onTopic(name, 'Get')],
        filter: (topic, caller) => ({
          ...topic,
          groups: topic.groups.filter((name) => seesGroup(caller, name)),
        }),
        note: 'Only groups with List/Get are shown.',
        limits: { name: TOPIC },
        merge: topics.describeTopic,
        run: async ({ name, withUsage }) => {
          const topic = { ...(await admin.broker.describeTopic(name)), ...admin.subscriptions.countsOf(name) }
          return withUsage ? { ...topic, summary: admin.broker.withTopicUsage(topic.summary) } : topic
        },
      },
      StartForward: {
        ...FORWARD,
        requires: ({ from, to }) => [onTopic(from, 'Update'), onTopic(from, 'Sub'), onTopic(to, 'Pub')],
        note: 'The forward outlives these permissions.',
        merge: forwards.startForward,
        call: 'startForward',
        bytesMax: FIELDS_TO_FIELDS,
        runOnLeader: (request) => admin.broker.forwards.start(request),
      },
      StopForward: {
        ...FORWARD,
        requires: ({ from }) => [onTopic(from, 'Update')],
        merge: forwards.stopForward,
        call: 'stopForward',
        bytesMax: FIELDS_TO_FIELDS,
        runOnLeader: (request) => admin.broker.forwards.stop(request),
      },
      ListForwards: {
        ...READ,
        requires: () => [onSome('Topic', 'List', 'Get')],
        filter: (list, caller) => ({
          ...list,
          forwards: list.forwards.filter(({ from, to }) => seesTopic(caller, from) && seesTopic(caller, to)),
        }),
        note: 'A forward is listed if both of its topics are.',
        merge: forwards.listForwards,
        run: async () => ({ forwards: await admin.broker.listForwards() }),
      },
      CreateGroup: {
        ...changesGroup('Create'),
        merge: consumers.createGroup,
        run: (request, context) =>
          withinGroupShare(context, request, () => admin.broker.createGroup(request)),
      },
      UpdateGroup: {
        ...changesGroup('Update'),
        merge: consumers.updateGroup,
        run: (request, context) =>
          request.liteBindTopic
            ? withinGroupShare(context, request, () => admin.broker.updateGroup(request))
            : admin.broker.updateGroup(request),
      },
      DeleteGroup: {
        ...changes('Group', 'Delete'),
        merge: consumers.deleteGroup,
        run: async ({ name }) => ({ warnings: await admin.broker.deleteGroup(name) }),
      },
      ListGroups: {
        ...READ,
        requires: () => [onSome('Group', 'List', 'Get')],
        filter: ({ groups, coverage }, caller) => ({
          groups: groups.filter(({ name }) => seesGroup(caller, name)),
          coverage: coverage && visibleCoverage(coverage, (name) => seesGroup(caller, name)),
        }),
        merge: consumers.listGroups,
        run: async ({ names, withUsage }) => {
          const groups = await admin.broker.listGroups(names)
          return { groups: withUsage ? groups.map((group) => admin.broker.withGroupUsage(group)) : groups }
        },
      },
      DescribeGroup: {
        ...READ,
        requires: ({ name }) => [onGroup(name, 'Get')],
        limits: { name: GROUP },
        merge: consumers.describeGroup,
        run: ({ name, withBacklog }) =>
          withBacklog ? admin.broker.describeBacklog(name) : admin.broker.describeGroup(name),
      },
      InspectGroup: {
        ...READ,
        requires: ({ group }) => [onGroup(group, 'Get')],
        merge: consumers.inspectGroup,
        target: 'leader',
        call: 'inspectGroup',
        bytesMax: FIELDS_TO_FRAME,
        runOnLeader: ({ group }) => inspectGroup(broker, admin.broker.catalog, group),
      },
      CreateSubscription: {
        ...CATALOG,
        requires: ({ group, topic }) => [onGroup(group, 'Sub'), onTopic(topic, 'Sub')],
        note: 'A missing group also needs Create. The subscription outlives these permissions.',
        audit: ({ group, topic }) => `Group:${group} on Topic:${topic}`,
        merge: subscriptions.createSubscription,
        run: ({ group, topic, start, startTimeMs }, context) => {
          const caller = enforcedCaller(core.access, context)
          const user = core.access.chargedUser(caller)
          const mayCreateGroup = core.access.may(caller, onGroup(group, 'Create'))
          const declaration = { group, topic, start, startTimeMs, user, mayCreateGroup }
          return withinShare(context, 'Group', { name: group }, () => admin.subscriptions.create(declaration))
        },
      },
      ListSubscriptions: {
        ...READ,
        requires: () => [onSome('Group', 'List', 'Get')],
        filter: (list, caller) => ({
          ...list,
          subscriptions: list.subscriptions.filter((one) => seesSubscription(caller, one)),
        }),
        note: 'A subscription is listed if both its group and its topic are.',
        merge: subscriptions.listSubscriptions,
        // The page is selected among the visible subscriptions, because its cursor names one.
        run: (request, context) => {
          const caller = enforcedCaller(core.access, context)
          return admin.subscriptions.list(
            request,
            (one) => caller === undefined || seesSubscription(caller, one),
          )
        },
      },
      DescribeSubscription: {
        ...READ,
        requires: ({ group, topic }) => [onGroup(group, 'Get'), readsTopic(topic)],
        merge: subscriptions.describeSubscription,
        run: (request) => admin.subscriptions.describe(request),
      },
      DeleteSubscription: {
        ...CATALOG,
        requires: ({ group, topic }) => [onGroup(group, 'Update'), readsTopic(topic)],
        audit: ({ group, topic }) => `Group:${group} on Topic:${topic}`,
        merge: subscriptions.deleteSubscription,
        run: (request) => admin.subscriptions.delete(request).then(() => ({})),
      },
      UpdateSubscription: {
        ...CATALOG,
        requires: ({ group, topic }) => [onGroup(group, 'Update'), readsTopic(topic)],
        audit: ({ group, topic, keepUnconsumed }) =>
          `Group:${group} on Topic:${topic}${keepUnconsumed === false ? ' (keep nothing)' : ''}`,
        merge: subscriptions.updateSubscription,
        run: (request) => admin.subscriptions.update(request),
      },
      ReleaseMessage: {
        ...CATALOG,
        requires: ({ group, topic }) => [onGroup(group, 'Update'), readsTopic(topic)],
        audit: ({ group, topic }) => `Group:${group} on Topic:${topic}`,
        merge: consumers.releaseMessage,
        target: 'leader',
        call: 'releaseMessage',
        bytesMax: FIELDS_TO_FIELDS,
        runOnLeader: async (request) => ({ released: await releaseMessage(broker, request) }),
      },
      SkipMessage: {
        ...CATALOG,
        requires: ({ group, topic }) => [onGroup(group, 'Update'), readsTopic(topic)],
        audit: ({ group, topic }) => `Group:${group} on Topic:${topic}`,
        merge: consumers.skipMessage,
        target: 'leader',
        call: 'skipMessage',
        bytesMax: FIELDS_TO_FIELDS,
        runOnLeader: async (request) => ({ skipped: await skipMessage(broker, request) }),
      },
      EndFilter: {
        ...CATALOG,
        requires: ({ group, topic }) => [onGroup(group, 'Update'), readsTopic(topic)],
        audit: ({ group, topic }) => `Group:${group} on Topic:${topic}`,
        merge: consumers.endFilter,
        target: 'leader',
        call: 'endFilter',
        bytesMax: FIELDS_TO_FIELDS,
        runOnLeader: async ({ group, topic, filterId }) => {
          const [{ name }, reader] = [await broker.names.topic(topic), await broker.names.group(group)]
          return { ended: await broker.filters.end(reader, name, filterId) }
        },
      },
      ResetOffsets: {
        ...CATALOG,
        requires: ({ group, topic }) => [onGroup(group, 'Update'), readsTopic(topic)],
        audit: ({ group, topic }) => `Group:${group} on Topic:${topic}`,
        merge: consumers.resetOffsets,
        run: (request) => admin.broker.resetOffsets(request),
      },
      PreviewReset: {
        ...READ,
        requires: ({ group, topic }) => [onGroup(group, 'Get'), onTopic(topic, 'Get')],
        merge: consumers.previewReset,
        target: 'leader',
        call: 'previewReset',
        bytesMax: FIELDS_TO_FRAME,
        runOnLeader: (request) => countReset(broker, request),
      },
      RedriveDeadLetters: {
        ...REDRIVE,
        merge: consumers.redriveDeadLetters,
        run: (request) => admin.broker.redriveDeadLetters(request),
      },
      RedriveSelectedDeadLetters: {
        ...REDRIVE,
        merge: consumers.redriveSelected,
        target: 'leader',
        call: 'redriveSelected',
        bytesMax: FIELDS_TO_FIELDS,
        runOnLeader: (request) => broker.deadLetters.redriveSelected(request),
      },
    },
  }
}

/** The shared fields of the methods that change the topic or consumer group `name`. */
function changes(
  type: 'Topic' | 'Group',
  action: Action,
): typeof CATALOG & Pick<Declaration<{ readonly name: string }, object>, 'requires' | 'audit'> {
  return {
    ...CATALOG,
    requires: ({ name }) => [(type === 'Topic' ? onTopic : onGroup)(name, action)],
    audit: ({ name }) => `${type}:${name}`,
    limits: { name: type === 'Topic' ? TOPIC : GROUP },
  }
}

/** Binding subscribes the group to its parent topic. */
function changesGroup(
  action: Action,
): typeof CATALOG & Pick<Declaration<GroupChange, object>, 'requires' | 'audit'> {
  return {
    ...changes('Group', action),
    requires: ({ name, liteBindTopic }) => [
      onGroup(name, action),
      ...(liteBindTopic ? [onTopic(liteBindTopic, 'Sub')] : []),
    ],
  }
}
