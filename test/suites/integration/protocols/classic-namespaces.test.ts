/**
 * Every Remoting request, from a client with `setNamespaceV2`. The requests come from the table of codes, so a new one is
 * checked without a change here. The client's user is confined to the namespace, so the member refuses an untranslated name.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RemotingClient } from '../../../../src/frontends/classic/client.ts'
import type { Command } from '../../../../src/frontends/classic/codec/command.ts'
import { encodeFastjson } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { RequestCode, ResponseCode } from '../../../../src/frontends/classic/codes.ts'
import { TestCluster } from '../../browser/support/cluster.ts'
import { GROUP, TOPIC, validRequest } from '../../fuzz/sweep/remoting-variants.ts'

type Name = keyof typeof RequestCode
/** Sends the valid request of a code in the namespace, with these changes. */
type Ask = (code: number, fields?: object, body?: Buffer) => Promise<Command>

/** Reports on a whole broker have the stored names (docs/using/namespaces.md). */
const BROKER_REPORTS: readonly string[] = [
  'GET_BROKER_CONSUME_STATS',
  'GET_ALL_PRODUCER_INFO',
  'GET_BROKER_LITE_INFO',
] satisfies Name[]

/** These requests need more than the test prepares. Each refusal comes after the check of the request's names. */
const REFUSALS: Partial<Record<string, RegExp>> = {
  END_TRANSACTION: /no such open transaction/,
  RECALL_MESSAGE: /recall handle/,
  ACK_MESSAGE: /receipt is no longer valid/,
  BATCH_ACK_MESSAGE: /receipt is no longer valid/,
  CHANGE_MESSAGE_INVISIBLETIME: /receipt is no longer valid/,
  COPY_MESSAGES: /at least one message/,
} satisfies Partial<Record<Name, RegExp>>

const KEY = 'key'

let cluster: TestCluster

beforeAll(async () => {
  cluster = await TestCluster.start({ auth: true, config: { namespaces: { isolate: true } } })
})

afterAll(() => cluster.close())

test.each(Object.entries(RequestCode))('%s keeps a client inside its namespace', async (name, code) => {
  const namespace = `ns${code}`
  using client = await connect(namespace)
  const ask: Ask = (asked, fields, body) => {
    const request = validRequest(asked)
    return client.request({
      ...request,
      ...(body && { body }),
      fields: { ...request.fields, ...fields, ns: namespace },
    })
  }
  const isLite = /_LITE_|_PARENT_/.test(name)
  const reply = await ask(code, await (isLite ? prepareLiteTopic(namespace) : prepareTopic(ask, code)))
  // The member does not serve the request, or serves it only to a super user, who has no namespace to stay in.
  if (reply.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED || /is not a super user/.test(reply.remark))
    return

  // A request that fails early, for example because `validRequest` has no body for it, would prove nothing.
  const refusal = REFUSALS[name]
  if (refusal === undefined) expect(reply.code, reply.remark).toBe(ResponseCode.SUCCESS)
  else expect(reply.remark).toMatch(refusal)

  for (const { fields, body } of BROKER_REPORTS.includes(name) ? [] : [reply, ...client.received])
    expect(JSON.stringify(fields) + body.toString('latin1')).not.toContain(`${namespace}%`)
})

async function connect(namespace: string): Promise<RemotingClient> {
  const user = await cluster.createUser(namespace, {
    [`Namespace:${namespace}`]: ['All'],
    'Cluster:*': ['All'],
    // Replies belong to no namespace.
    'Topic:x_REPLY_TOPIC': ['Pub'],
  })
  const client = await RemotingClient.connect(cluster.group.members[0].endpoint, { user })
  client.onRequest = () => ({ code: ResponseCode.SUCCESS, body: Buffer.from('{}') })
  return client
}

/** Creates a topic with a message, and its consumer. Returns the header fields that refer to them. */
async function prepareTopic(ask: Ask, code: number): Promise<object> {
  const succeed: Ask = async (...request) => {
    const reply = await ask(...request)
    expect(reply.code, reply.remark).toBe(ResponseCode.SUCCESS)
    return reply
  }
  await succeed(RequestCode.UPDATE_AND_CREATE_TOPIC)
  await succeed(RequestCode.PUT_KV_CONFIG)
  // A group cannot both pull and pop.
  if (code === RequestCode.POP_MESSAGE) {
    const body = encodeFastjson({ topic: TOPIC, consumerGroup: GROUP, mode: 'POP' })
    await succeed(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP)
    await succeed(RequestCode.SET_MESSAGE_REQUEST_MODE, {}, body)
  } else {
    await succeed(RequestCode.HEART_BEAT)
    await succeed(RequestCode.UPDATE_CONSUMER_OFFSET)
  }
  const sent = await succeed(RequestCode.SEND_MESSAGE, { properties: `KEYS\u0001${KEY}\u0002` })
  const { msgId = '' } = sent.fields
  const token = BigInt(`0x${msgId.slice(-16)}`).toString()
  return {
    msgId,
    offset: token,
    commitLogOffset: token,
    brokerName: 'broker-a',
    ...(code === RequestCode.QUERY_MESSAGE && { key: KEY }),
  }
}

async function prepareLiteTopic(namespace: string): Promise<object> {
  const [topic, group] = [TOPIC, GROUP].map((name) => ({ name: `${namespace}%${name}` }))
  await cluster.call('dledger.v1.Admin/CreateTopic', { ...topic, messageType: 5 })
  await cluster.call('dledger.v1.Admin/CreateGroup', group)
  await cluster.call('apache.rocketmq.v2.MessagingService/SyncLiteSubscription', {
    action: 0,
    topic,
    group,
    liteTopicSet: ['x'],
  })
  return {}
}
