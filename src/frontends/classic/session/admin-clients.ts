/** The classic connections of this member, as administration lists and queries them. */
import type { LocalClients } from '../../../admin/client-admin.ts'
import { onTopic, type Permission } from '../../../auth/permission.ts'
import { soleOwner } from '../../../base/access/client-id.ts'
import { BrokerError } from '../../../base/errors.ts'
import { Code, FilterType } from '../../../rpc/generated/apache-enums.ts'
import type { ConnectedClient, VerifyMessageResponse } from '../../../rpc/generated/clients-types.ts'
import type { Request } from '../api.ts'
import { decodeFastjson } from '../codec/fastjson.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { encodeRecord, type RecordSource } from '../message/record.ts'
import { INNER_PRODUCER_GROUP } from '../namespace/names.ts'
import { clientVersion } from './client-version.ts'
import type { ClassicClient, Registrations } from './registrations.ts'

const CLIENT_MS = 5_000

export interface AdminClientsOptions {
  readonly local: Registrations
  readonly brokerName: string
  readonly cluster: string
  readonly storeAddress: () => Uint8Array
}

export function adminClients({
  local,
  brokerName,
  cluster,
  storeAddress,
}: AdminClientsOptions): LocalClients {
  return {
    type: 'local',
    list: () => local.list({}).flatMap(rolesOf),
    ids: () => local.list({}).map(({ clientId }) => clientId),
    stack: async (clientId) => {
      const fields = { clientId, consumerGroup: groupOf(local, clientId, undefined), jstackEnable: true }
      const body = await ask(local, clientId, { code: RequestCode.GET_CONSUMER_RUNNING_INFO, fields })
      const { jstack } = (decodeFastjson(body) ?? {}) as { readonly jstack?: unknown }
      if (typeof jstack === 'string') return jstack
      throw new BrokerError('NOT_IMPLEMENTED', `the library of client ${clientId} reports no stack traces`)
    },
    verify: async (clientId, { stored, topic = '', queueId, offset }) => {
      const fields = { clientId, consumerGroup: groupOf(local, clientId, topic), brokerName }
      // A negative token names no message, so the client cannot send this copy back.
      const place = { topic, queueId, queueOffset: offset, commitLogOffset: -1n }
      const source: RecordSource = { ...place, stored, cluster, storeAddress: storeAddress() }
      const request = { code: RequestCode.CONSUME_MESSAGE_DIRECTLY, fields, body: encodeRecord(source) }
      return verdictOf(await ask(local, clientId, request, onTopic(topic, 'Sub')))
    },
    reconnect: (clientId) => {
      requireClient(local, clientId)
      throw new BrokerError('NOT_IMPLEMENTED', 'the Remoting protocol cannot ask a client to reconnect')
    },
  }
}

/** One connection serves all producers and consumers of a process. It is listed once for each consumer group. */
function rolesOf(client: ClassicClient): ConnectedClient[] {
  const { clientId, address, language, memberId, connectedMs, silentMs, topics } = client
  const version = clientVersion(language, client.version)
  const common = { clientId, address, language, version, memberId, connectedMs, silentMs, hostname: '' }
  const rest = { protocol: 'remoting', liteTopics: [], liteTopicCount: 0 }
  const consumers = client.consumers.map(({ groupName, consumeType, messageModel, subscriptionDataSet }) => ({
    ...common,
    ...rest,
    kind: `${messageModel === 'BROADCASTING' ? 'broadcast ' : ''}${consumeType === 'CONSUME_ACTIVELY' ? 'pull' : 'push'}`,
    group: groupName,
    topics: [],
    subscriptions: subscriptionDataSet
      .filter(({ topic }) => topic !== `%RETRY%${groupName}`)
      .map(({ topic, expressionType, subString }) => ({
        topic,
        expressionType: expressionType === 'SQL92' ? FilterType.SQL : FilterType.TAG,
        expression: subString,
      })),
  }))
  if (client.producerGroups.every((group) => group === INNER_PRODUCER_GROUP)) return consumers
  return [{ ...common, ...rest, kind: 'producer', group: '', topics, subscriptions: [] }, ...consumers]
}

function requireClient(local: Registrations, clientId: string): ClassicClient {
  const [client] = local.list({ clientId, user: soleOwner(local.list({ clientId })) })
  if (client === undefined) throw notConnected(clientId)
  return client
}

/** A consumer group of the client, which subscribes to the topic if one is given. */
function groupOf(local: Registrations, clientId: string, topic: string | undefined): string {
  const consumer = requireClient(local, clientId).consumers.find(
    ({ subscriptionDataSet }) =>
      topic === undefined || subscriptionDataSet.some((one) => one.topic === topic),
  )
  if (consumer !== undefined) return consumer.groupName
  const lack = topic === undefined ? 'is not a consumer' : `does not subscribe to topic "${topic}"`
  throw new BrokerError('BAD_REQUEST', `the classic client ${clientId} ${lack}`)
}

async function ask(
  local: Registrations,
  clientId: string,
  request: Request,
  permission?: Permission,
): Promise<Buffer> {
  const [connection] = local.connections({ clientId, user: requireClient(local, clientId).user, permission })
  if (connection === undefined) throw notConnected(clientId)
  const { code, remark, body } = await connection.request(request, CLIENT_MS)
  if (code === ResponseCode.SUCCESS) return body
  throw new BrokerError('ILLEGAL_OPERATION', `client ${clientId} answered with code ${code}: ${remark}`)
}

function verdictOf(body: Buffer): VerifyMessageResponse {
  const { consumeResult } = (decodeFastjson(body) ?? {}) as { readonly consumeResult?: unknown }
  if (consumeResult === 'CR_SUCCESS') return { code: Code.OK, message: '' }
  const message = typeof consumeResult === 'string' ? consumeResult : ''
  return { code: Code.FAILED_TO_CONSUME_MESSAGE, message }
}

function notConnected(clientId: string): BrokerError {
  return new BrokerError('CLIENT_NOT_FOUND', `client ${clientId} is not connected to this member`)
}
