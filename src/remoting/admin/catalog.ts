/** Creates, changes, lists and deletes topics and consumer groups. A setting without an equivalent is refused. */
import { z } from 'zod'
import { placementFor } from '../../admin/cluster/topic-creation.ts'
import { findTopic } from '../../admin/cluster/topics.ts'
import { isOrdered } from '../../admin/growth/survey.ts'
import { groupConfigOf, parseGroupConfig } from '../../admin/rocketmq/group-config.ts'
import { parseShape } from '../../admin/rocketmq/parse-shape.ts'
import { parseTopicConfig, topicConfigOf } from '../../admin/rocketmq/topic-config.ts'
import { onGroup, onSome, onTopic } from '../../auth/permission.ts'
import { withDefaults } from '../../base/attributes/attribute.ts'
import { groupSettingsIn } from '../../base/attributes/group.ts'
import { TOPIC_ATTRIBUTES } from '../../base/attributes/topic.ts'
import { BrokerError } from '../../base/errors.ts'
import { isSystemTopic } from '../../base/text/system-names.ts'
import { policyUpdateOf } from '../../broker/catalog/policy-update.ts'
import {
  messageTypeName,
  PERMISSION_READ_WRITE,
  RETRY_PREFIX,
  TOPIC_TYPE_MIXED,
} from '../../broker/machine/catalog/topics.ts'
import type { MachineView } from '../../broker/machine/view.ts'
import type { Call, Command, Handler, Reply } from '../api.ts'
import { decodeRequestBody } from '../codec/fastjson.ts'
import { integerField, textField } from '../codec/fields.ts'
import { RequestCode } from '../codes.ts'
import { type AdminContext, adminHandler, caughtUp, jsonReply, SUCCESS, unless } from './context.ts'

const NAMED_GROUP = z.looseObject({ groupName: z.string() })

const topicOf = (command: Command): string => textField(command, 'topic')
const groupBody = (command: Command): z.output<typeof NAMED_GROUP> =>
  parseShape(NAMED_GROUP, decodeRequestBody(command.body), 'the consumer group configuration')

export function catalogHandlers(context: AdminContext): Handler[] {
  return [...topicHandlers(context), ...groupHandlers(context)]
}

function topicHandlers(context: AdminContext): Handler[] {
  const { admin, broker } = context
  const change = (command: Command): string => `Topic:${topicOf(command)}`
  const visible = async (call: Call) =>
    (await admin.broker.listTopics()).filter(({ name }) => call.may(onTopic(name, 'List', 'Get')))
  const lists = () => [onSome('Topic', 'List', 'Get')]
  return [
    adminHandler(
      RequestCode.UPDATE_AND_CREATE_TOPIC,
      (command) => [onTopic(topicOf(command), 'Create', 'Update')],
      (call, command) => upsertTopic(context, call, command),
      change,
    ),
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
          return jsonReply(topicConfigOf(admin.broker.catalog.describeTopic(name).summary))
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
      RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
      (command) => [onGroup(groupBody(command).groupName, 'Create', 'Update')],
      (call, command) => upsertGroup(context, call, command),
      (command) => `Group:${groupBody(command).groupName}`,
    ),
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
        return jsonReply(groupConfigOf(summary.name, summary))
      },
    ),
    adminHandler(
      RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG,
      () => [onSome('Group', 'List', 'Get')],
      async (call) => {
        await caughtUp(context)
        const configs = [...broker.machine.groups()]
          .filter(({ name }) => call.may(onGroup(name, 'List', 'Get')))
          .map(({ name, policy }) => [name, groupConfigOf(name, policyUpdateOf(policy))] as const)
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

async function upsertTopic(context: AdminContext, call: Call, command: Command): Promise<Reply> {
  const { admin, broker, brokerName } = context
  const name = topicOf(command)
  const { queueCount, permission, messageType, liteExpirationMs, unsupported } = parseTopicConfig({
    readQueueNums: integerField(command, 'readQueueNums'),
    writeQueueNums: integerField(command, 'writeQueueNums'),
    perm: integerField(command, 'perm'),
    topicSysFlag: integerField(command, 'topicSysFlag', 0),
    attributes: attributesOf(textField(command, 'attributes', '')),
  })
  refuse(unsupported)
  await caughtUp(context)
  const existingType = broker.machine.topic(name)?.messageType
  call.require(onTopic(name, existingType === undefined ? 'Create' : 'Update'))
  if (existingType === undefined) {
    const type = messageType ?? TOPIC_TYPE_MIXED
    const cluster = isOrdered({ messageType: type }) ? context.cluster(call.signal) : undefined
    const placement = cluster && placementFor(name, [brokerName], await findTopic(cluster, name))
    const request = { name, messageType: type, queueCount, liteExpirationMs: liteExpirationMs ?? 0 }
    await admin.broker.createTopic({ ...request, brokerGroups: [], ...(placement && { placement }) })
    if (permission === PERMISSION_READ_WRITE) return SUCCESS
  } else if (messageType !== undefined && messageType !== existingType) {
    refuse([`topic ${name} has the type ${messageTypeName(existingType)}, which cannot change`])
  }
  const expiration = liteExpirationMs !== undefined && { liteExpirationMs }
  await admin.broker.updateTopic({ name, queueCount, permission, brokerGroups: [], ...expiration })
  return SUCCESS
}

async function upsertGroup(context: AdminContext, call: Call, command: Command): Promise<Reply> {
  const body = groupBody(command)
  const name = body.groupName
  await caughtUp(context)
  const existing = context.broker.machine.group(name)
  call.require(onGroup(name, existing === undefined ? 'Create' : 'Update'))
  // Attributes are changes: those that the request does not name keep their values.
  const kept = existing && groupConfigOf(name, policyUpdateOf(existing.policy)).attributes
  const { policy, unsupported } = parseGroupConfig({
    ...body,
    attributes: Object.assign({}, kept, body['attributes']),
  })
  refuse(unsupported)
  const request = { name, ...groupSettingsIn(policy), brokerGroups: [] }
  if (existing === undefined)
    await context.admin.broker.createGroup({ ...request, start: '', startTimeMs: 0 })
  else await context.admin.broker.updateGroup(request)
  return SUCCESS
}

/** Parses `+key=value,+key=value`. */
function attributesOf(text: string): Record<string, string> {
  const pairs = text.split(',').filter((pair) => pair !== '')
  return Object.fromEntries(
    pairs.map((pair) => {
      const [, key, value] = /^\+([^=]+)=(.*)$/.exec(pair) ?? []
      if (key !== undefined && value !== undefined) return [key, value]
      throw new BrokerError('BAD_REQUEST', 'an attribute can only be set, as +key=value')
    }),
  )
}

function refuse(reasons: readonly string[]): void {
  if (reasons.length > 0) throw new BrokerError('BAD_REQUEST', `nothing was changed: ${reasons.join('; ')}`)
}

function dataVersion({ broker: { machine } }: AdminContext): object {
  return { counter: machine.appliedIndex, stateVersion: 0, timestamp: machine.now }
}
