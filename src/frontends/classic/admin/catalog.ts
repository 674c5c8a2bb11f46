/** Describes, lists and deletes topics and consumer groups. */
import { groupConfigOf } from '../../../admin/rocketmq/group-config.ts'
import { topicConfigOf } from '../../../admin/rocketmq/topic-config.ts'
import { onGroup, onSome, onTopic } from '../../../auth/permission.ts'
import { withDefaults } from '../../../base/attributes/attribute.ts'
import { TOPIC_ATTRIBUTES } from '../../../base/attributes/topic.ts'
import { unless } from '../../../base/tasks/unless.ts'
import { isSystemTopic } from '../../../base/text/system-names.ts'
import { parentTopicOf, policyUpdateOf, RETRY_PREFIX } from '../../../broker/api/catalog.ts'
import type { MachineView } from '../../../broker/api/state.ts'
import type { Call, Command, Handler } from '../api.ts'
import { textField } from '../codec/fields.ts'
import { RequestCode } from '../codes.ts'
import { mappingDetailOf } from '../static-topics/mapping-bodies.ts'
import { type AdminContext, adminHandler, caughtUp, jsonReply, SUCCESS } from './context.ts'
import { upsertHandlers } from './catalog-upserts.ts'

const topicOf = (command: Command): string => textField(command, 'topic')

export function catalogHandlers(context: AdminContext): Handler[] {
  return [...upsertHandlers(context), ...topicHandlers(context), ...groupHandlers(context)]
}

function topicHandlers(context: AdminContext): Handler[] {
  const { admin, broker } = context
  const change = (command: Command): string => `Topic:${topicOf(command)}`
  const visible = async (call: Call) =>
    (await admin.broker.listTopics()).filter(({ name }) => call.may(onTopic(name, 'List', 'Get')))
  const lists = () => [onSome('Topic', 'List', 'Get')]
  return [
    adminHandler(
      RequestCode.DELETE_TOPIC_IN_BROKER,
      (command) => [onTopic(topicOf(command), 'Delete')],
      async (_call, command) => {
        await unless(['TOPIC_NOT_FOUND'], admin.broker.deleteTopic(topicOf(command)))
        return SUCCESS
      },
      change,
    ),
    adminHandler(
      RequestCode.GET_TOPIC_CONFIG,
      (command) => [onTopic(topicOf(command), 'Get')],
      async (_call, command) => {
        await caughtUp(context)
        const name = topicOf(command)
        if (!isUnusedRetryTopic(broker.machine, name)) {
          const config = topicConfigOf(admin.broker.catalog.describeTopic(name).summary)
          const mapping = broker.machine.topic(name)?.queueMapping
          return jsonReply({
            ...config,
            mappingDetail: mapping && mappingDetailOf(name, context.brokerName, mapping),
          })
        }
        return jsonReply(topicConfigOf({ name, ...withDefaults(TOPIC_ATTRIBUTES, { queueCount: 1 }) }))
      },
    ),
    adminHandler(RequestCode.GET_ALL_TOPIC_CONFIG, lists, async (call) => {
      const topicConfigTable = new Map((await visible(call)).map((one) => [one.name, topicConfigOf(one)]))
      return jsonReply({ topicConfigTable, dataVersion: dataVersion(context) })
    }),
    adminHandler(RequestCode.GET_SYSTEM_TOPIC_LIST_FROM_BROKER, lists, async (call) =>
      jsonReply({ topicList: (await visible(call)).map(({ name }) => name).filter(isSystemTopic) }),
    ),
  ]
}

function groupHandlers(context: AdminContext): Handler[] {
  const { admin, broker } = context
  return [
    adminHandler(
      RequestCode.DELETE_SUBSCRIPTIONGROUP,
      (command) => [onGroup(textField(command, 'groupName'), 'Delete')],
      async (_call, command) => {
        await unless(['GROUP_NOT_FOUND'], admin.broker.deleteGroup(textField(command, 'groupName')))
        return SUCCESS
      },
      (command) => `Group:${textField(command, 'groupName')}`,
    ),
    adminHandler(
      RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG,
      (command) => [onGroup(textField(command, 'group'), 'Get')],
      async (_call, command) => {
        const { summary } = await admin.broker.describeGroup(textField(command, 'group'))
        return jsonReply(groupConfigOf(summary.name, summary, summary.liteBindTopic))
      },
    ),
    adminHandler(
      RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG,
      () => [onSome('Group', 'List', 'Get')],
      async (call) => {
        await caughtUp(context)
        const configs = [...broker.machine.groups()]
          .filter(({ name }) => call.may(onGroup(name, 'List', 'Get')))
          .map((group) => {
            const parent = parentTopicOf(broker.machine, group)
            return [
              group.name,
              groupConfigOf(group.name, policyUpdateOf(group.policy), parent?.name),
            ] as const
          })
        const subscriptionGroupTable = new Map(configs)
        return jsonReply({ subscriptionGroupTable, forbiddenTable: {}, dataVersion: dataVersion(context) })
      },
    ),
  ]
}

/** Every consumer group has a route for `%RETRY%group`, also before the topic is created. */
export function isUnusedRetryTopic(view: MachineView, name: string): boolean {
  if (!name.startsWith(RETRY_PREFIX) || view.topic(name) !== undefined) return false
  return view.group(name.slice(RETRY_PREFIX.length)) !== undefined
}

function dataVersion({ broker: { machine } }: AdminContext): object {
  return { counter: machine.appliedIndex, stateVersion: 0, timestamp: machine.now }
}
