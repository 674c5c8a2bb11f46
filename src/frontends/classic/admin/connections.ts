/** Lists the classic clients of all members, and relays the requests of tools to them. */
import { onCluster, onGroup } from '../../../auth/permission.ts'
import { BrokerError } from '../../../base/errors.ts'
import { unless } from '../../../base/tasks/unless.ts'
import type { Call, Command, Handler, Reply, Request } from '../api.ts'
import { RemotingError } from '../codec/command.ts'
import { decodeFastjson } from '../codec/fastjson.ts'
import { booleanField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import type { Subscription } from '../session/bodies.ts'
import type { ClassicClient } from '../session/classic-clients.ts'
import { type AdminContext, adminHandler, jsonReply } from './context.ts'
import { recordOfToken } from './messages.ts'

const CLIENT_MS = 10_000
/** Clients that one request for the offsets of a group asks. */
const STATUS_CLIENTS_MAX = 256
const OFFSET_MESSAGE_ID = /^(?:[\da-f]{16}|[\da-f]{40})([\da-f]{16})$/i

const groupOf = (command: Command): string => textField(command, 'consumerGroup')

export function connectionHandlers(context: AdminContext): Handler[] {
  const { clients } = context
  const lists = () => [onCluster('List', 'Get')]
  return [
    adminHandler(
      RequestCode.GET_CONSUMER_CONNECTION_LIST,
      (command) => [onGroup(groupOf(command), 'Get')],
      (_call, command) => consumerConnections(context, groupOf(command)),
    ),
    adminHandler(RequestCode.GET_PRODUCER_CONNECTION_LIST, lists, async (_call, command) => {
      const producerGroup = textField(command, 'producerGroup')
      const found = await clients.list({ producerGroup })
      if (found.length > 0) return jsonReply({ connectionSet: found.map(connectionOf) })
      return { code: ResponseCode.SYSTEM_ERROR, remark: 'no producer of this group is connected' }
    }),
    adminHandler(RequestCode.GET_ALL_PRODUCER_INFO, lists, () => allProducers(context)),
    // A stack needs what `client stack` needs.
    adminHandler(
      RequestCode.GET_CONSUMER_RUNNING_INFO,
      (command) => [
        onGroup(groupOf(command), 'Get'),
        ...(booleanField(command, 'jstackEnable') ? [onCluster('Update')] : []),
      ],
      (_call, command) => {
        const fields = { ...targetOf(command), jstackEnable: booleanField(command, 'jstackEnable') }
        return relay(context, targetOf(command), { code: command.code, fields })
      },
    ),
    adminHandler(
      RequestCode.CONSUME_MESSAGE_DIRECTLY,
      () => [onCluster('Update')],
      (call, command) => consumeDirectly(context, call, command),
      (command) => `Client:${textField(command, 'clientId')}`,
    ),
    adminHandler(
      RequestCode.INVOKE_BROKER_TO_GET_CONSUMER_STATUS,
      (command) => [onGroup(textField(command, 'group'), 'Get')],
      (_call, command) => consumerStatus(context, command),
    ),
  ]
}

async function consumerConnections({ clients }: AdminContext, consumerGroup: string): Promise<Reply> {
  const found = await clients.list({ consumerGroup })
  const consumers = found
    .flatMap((client) => client.consumers)
    .filter((one) => one.groupName === consumerGroup)
  const { consumeType, messageModel, consumeFromWhere } = consumers[0] ?? notOnline()
  const oldestFirst = consumers
    .flatMap((one) => one.subscriptionDataSet)
    .sort((a, b) => a.subVersion - b.subVersion)
  const subscriptionTable = new Map(oldestFirst.map((one) => [one.topic, subscriptionData(one)]))
  const connectionSet = found.map(connectionOf)
  return jsonReply({ connectionSet, subscriptionTable, consumeType, messageModel, consumeFromWhere })
}

async function allProducers({ clients, clock }: AdminContext): Promise<Reply> {
  const data = new Map<string, object[]>()
  for (const { clientId, address, language, version, silentMs, producerGroups } of await clients.list()) {
    const lastUpdateTimestamp = Math.round(clock.wall() - silentMs)
    const info = { clientId, remoteIP: address, language, version, lastUpdateTimestamp }
    for (const group of producerGroups) data.set(group, [...(data.get(group) ?? []), info])
  }
  return jsonReply({ data })
}

async function consumeDirectly(context: AdminContext, call: Call, command: Command): Promise<Reply> {
  const msgId = textField(command, 'msgId')
  const digits = OFFSET_MESSAGE_ID.exec(msgId)?.[1]
  if (digits === undefined) throw new BrokerError('BAD_REQUEST', 'msgId is not an offset message id')
  const body = await recordOfToken(context, call, BigInt(`0x${digits}`))
  const fields = {
    ...targetOf(command),
    msgId,
    brokerName: context.brokerName,
    topic: command.fields['topic'],
  }
  return relay(context, targetOf(command), { code: command.code, fields, body })
}

/** Asks each client for the offsets that it holds (request 221). `clientAddr` is a client id. */
async function consumerStatus(context: AdminContext, command: Command): Promise<Reply> {
  const fields = { topic: textField(command, 'topic'), group: textField(command, 'group') }
  const consumerGroup = fields.group
  const found = await context.clients.list({
    consumerGroup,
    clientId: command.fields['clientAddr'] || undefined,
  })
  if (found.length === 0) notOnline()
  if (found.length > STATUS_CLIENTS_MAX) {
    throw new BrokerError('BAD_REQUEST', `the group has more than ${STATUS_CLIENTS_MAX} clients: name one`)
  }
  const request = { code: RequestCode.GET_CONSUMER_STATUS_FROM_CLIENT, fields }
  const tables = await Promise.all(
    found.map(async ({ clientId }) => {
      const asked = context.clients.request({ clientId, consumerGroup }, request, CLIENT_MS)
      const reply = await unless(['CLIENT_NOT_FOUND', 'CLOSED', 'TIMEOUT'], asked)
      const body =
        reply?.code === ResponseCode.SUCCESS && reply.body.length > 0 ? decodeFastjson(reply.body) : {}
      return [clientId, Reflect.get(Object(body), 'messageQueueTable')] as const
    }),
  )
  return jsonReply({ consumerTable: new Map(tables) })
}

async function relay(
  { clients }: AdminContext,
  target: ReturnType<typeof targetOf>,
  request: Request,
): Promise<Reply> {
  const response = await unless(['CLIENT_NOT_FOUND'], clients.request(target, request, CLIENT_MS))
  const { code, remark, body } = response ?? notOnline()
  return { code, remark, body }
}

function targetOf(command: Command): { readonly consumerGroup: string; readonly clientId: string } {
  return { consumerGroup: groupOf(command), clientId: textField(command, 'clientId') }
}

function connectionOf({ clientId, address, language, version }: ClassicClient): object {
  return { clientId, clientAddr: address, language, version }
}

/** Tools decide from `tagsSet` whether a message was filtered out. */
function subscriptionData(subscription: Subscription): object {
  const { subString, expressionType } = subscription
  const tags = expressionType === 'TAG' ? subString.split('||').map((tag) => tag.trim()) : []
  return { ...subscription, tagsSet: tags.filter((tag) => tag !== '' && tag !== '*') }
}

function notOnline(): never {
  throw new RemotingError(ResponseCode.CONSUMER_NOT_ONLINE, 'no such classic consumer is connected')
}
