/** The variants of a valid Remoting request: each header field, message property and JSON value with each edge value. */
import { dirname, join } from 'node:path/posix'
import type { Prng } from '../../../../src/base/prng.ts'
import { CONFIG_DEFAULTS } from '../../../../src/config/config.ts'
import { commandOf, type Request } from '../../../../src/frontends/classic/codec/command.ts'
import { encodeFastjson } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { RequestCode, requestName } from '../../../../src/frontends/classic/codes.ts'
import { KNOWN } from '../../../../src/messaging/classic/message/property-scan.ts'
import { fieldNames } from '../../../../src/frontends/classic/producer/send-header.ts'
import { filesBelow, textOf } from '../../../support/tree.ts'
import { EDGE_FLOATS, EDGE_INTEGERS, EDGE_TEXTS, LONE_SURROGATE, shown } from './edge-values.ts'

export interface RemotingVariant {
  readonly label: string
  readonly request: Request
}

type Fields = Readonly<Record<string, string | number>>

export const TOPIC = 'classic'
export const GROUP = 'classic-group'
const CLIENT = 'classic-client'
const TEXTS = [...EDGE_TEXTS, LONE_SURROGATE]
const INTEGERS = EDGE_INTEGERS.map(String)

/** Values with which a request gets past its first checks. Other fields are 0 or `x`. */
const VALID: Fields = {
  topic: TOPIC,
  topicList: TOPIC,
  statsKey: TOPIC,
  brokerName: CONFIG_DEFAULTS.group,
  statsName: 'TOPIC_PUT_NUMS',
  consumerGroup: GROUP,
  group: GROUP,
  groupName: GROUP,
  clientID: CLIENT,
  clientId: CLIENT,
  subscription: '*',
  expressionType: 'TAG',
  expType: 'TAG',
  exp: '*',
  invisibleTime: 1_000,
  extraInfo: `0 ${2 ** 42} 1000 1 0 broker-a 0 0`,
  sysFlag: 5,
  maxMsgNums: 4,
  maxNum: 4,
  endTimestamp: 2 ** 50,
  maxReconsumeTimes: 16,
  commitOrRollback: 8,
  perm: 6,
  readQueueNums: 1,
  writeQueueNums: 1,
  attributes: '',
  topicFilterType: 'SINGLE_TAG',
  boundaryType: 'lower',
  username: 'swept',
  accessKey: 'swept',
  parentTopic: TOPIC,
  count: 4,
  subject: 'User:swept',
  resource: `Topic:${TOPIC}`,
  policyType: 'Custom',
}

const SUBSCRIPTION = { topic: TOPIC, subString: '*', expressionType: 'TAG', subVersion: 1 }
const LOCKS = {
  consumerGroup: GROUP,
  clientId: CLIENT,
  mqSet: [{ topic: TOPIC, brokerName: 'broker-a', queueId: 0 }],
}
const USER = { username: 'swept', password: 'secret-of-swept', userType: 'Normal', userStatus: 'enable' }
const ENTRY = { resource: `Topic:${TOPIC}`, actions: ['Pub'], sourceIps: ['127.0.0.1'], decision: 'Allow' }
const ACL = { subject: 'User:swept', policies: [{ policyType: 'Custom', entries: [ENTRY] }] }
const CONSUMER = {
  groupName: GROUP,
  consumeType: 'CONSUME_PASSIVELY',
  messageModel: 'CLUSTERING',
  consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
  subscriptionDataSet: [SUBSCRIPTION],
}
const BACKOFF = { initial: 1_000, max: 2_000, multiplier: 2 }
const groupConfig = (groupRetryPolicy: object): object => ({
  groupName: GROUP,
  retryMaxTimes: 3,
  groupRetryPolicy,
  attributes: { '+priority.factor': '50', '+lite.sub.client.quota': '10' },
})

const BODIES: Readonly<Record<number, readonly object[]>> = {
  [RequestCode.HEART_BEAT]: [
    { clientID: CLIENT, producerDataSet: [{ groupName: 'x' }], consumerDataSet: [CONSUMER] },
  ],
  [RequestCode.CHECK_CLIENT_CONFIG]: [{ group: GROUP, subscriptionData: SUBSCRIPTION }],
  [RequestCode.LOCK_BATCH_MQ]: [LOCKS],
  [RequestCode.UNLOCK_BATCH_MQ]: [LOCKS],
  [RequestCode.QUERY_ASSIGNMENT]: [
    { topic: TOPIC, consumerGroup: GROUP, clientId: CLIENT, strategyName: 'AVG', messageModel: 'CLUSTERING' },
  ],
  [RequestCode.SET_MESSAGE_REQUEST_MODE]: [
    { topic: TOPIC, consumerGroup: GROUP, mode: 'PULL', popShareQueueNum: 1 },
  ],
  [RequestCode.UPDATE_AND_CREATE_STATIC_TOPIC]: [
    {
      bname: 'broker-a',
      epoch: 1,
      totalQueues: 1,
      hostedQueues: { 0: [{ bname: 'broker-a', queueId: 0, logicOffset: 0 }] },
    },
  ],
  [RequestCode.BATCH_ACK_MESSAGE]: [
    { acks: [{ c: GROUP, t: TOPIC, r: '0', so: 0, q: 0, rq: 1, pt: 2 ** 42, it: 1_000, b: 'AQ==' }] },
  ],
  [RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP]: [
    groupConfig({ type: 'EXPONENTIAL', exponentialRetryPolicy: BACKOFF }),
    groupConfig({ type: 'CUSTOMIZED', customizedRetryPolicy: { next: [1_000] } }),
  ],
  [RequestCode.UPDATE_AND_CREATE_TOPIC_LIST]: [
    { topicConfigList: [{ topicName: TOPIC, readQueueNums: 1, writeQueueNums: 1, perm: 6, order: false }] },
  ],
  [RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST]: [
    { groupConfigList: [{ groupName: GROUP, retryQueueNums: 1, consumeTimeoutMinute: 15 }] },
  ],
  [RequestCode.AUTH_CREATE_USER]: [USER],
  [RequestCode.AUTH_UPDATE_USER]: [USER],
  [RequestCode.AUTH_CREATE_ACL]: [ACL],
  [RequestCode.AUTH_UPDATE_ACL]: [ACL],
}

const SENDS: readonly number[] = [
  RequestCode.SEND_MESSAGE,
  RequestCode.SEND_MESSAGE_V2,
  RequestCode.SEND_BATCH_MESSAGE,
  RequestCode.SEND_REPLY_MESSAGE,
  RequestCode.SEND_REPLY_MESSAGE_V2,
]

const SOURCES = new Map(filesBelow(['src/frontends/classic']).map((file) => [file, textOf(file)]))

/** Whether each header field that any handler reads is a number. The sources are searched, so that none is forgotten. */
export const READ_FIELDS: ReadonlyMap<string, boolean> = new Map(
  [...SOURCES.values()]
    .flatMap((text) => [...text.matchAll(/(text|integer|bigint)Field\(command, '(\w+)'/g)])
    .sort(([, one], [, other]) => Number(other === 'text') - Number(one === 'text'))
    .map(([, kind, name = '']) => [name, kind !== 'text']),
)

/** `known` has the values that only a running group can give, such as the token of a stored message. */
export function validRequest(code: number, known: Fields = {}): Request & { readonly fields: Fields } {
  const [json] = BODIES[code] ?? []
  if (SENDS.includes(code)) {
    const names = fieldNames(commandOf({ code }))
    const zeros = Object.fromEntries(Object.values(names).map((name) => [name, 0]))
    const isReply = code === RequestCode.SEND_REPLY_MESSAGE || code === RequestCode.SEND_REPLY_MESSAGE_V2
    const fields = {
      ...zeros,
      [names.producerGroup]: 'x',
      [names.defaultTopic]: 'TBW102',
      [names.topic]: isReply ? 'x_REPLY_TOPIC' : TOPIC,
      [names.properties]: `REPLY_TO_CLIENT\u0001${CLIENT}\u0002`,
    }
    // One item of a batch, which is also a valid body.
    return { code, fields, body: Buffer.from([0, 0, 0, 23, ...Buffer.alloc(15), 1, 120, 0, 0]) }
  }
  const fields = Object.fromEntries(
    [...READ_FIELDS].map(([name, isNumber]) => [name, VALID[name] ?? (isNumber ? 0 : 'x')]),
  )
  return { code, fields: { ...fields, ...known }, body: json && encodeFastjson(json) }
}

export function remotingVariants(valid: ReturnType<typeof validRequest>, prng: Prng): RemotingVariant[] {
  const { code } = valid
  const source = sourceOf(code)
  const edits = Object.keys(valid.fields)
    .filter((name) => source.includes(`'${name}'`))
    .flatMap((name) => {
      const isNumber = typeof valid.fields[name] === 'number'
      return [undefined, ...(isNumber ? [...INTEGERS, 'x'] : TEXTS)].map((value) => [name, value] as const)
    })
  for (const name of [
    'topic',
    'consumerGroup',
    'group',
    'subscription',
    prng.pick([...READ_FIELDS.keys()]),
  ]) {
    edits.push([name, EDGE_TEXTS.at(-1)])
  }
  if (SENDS.includes(code)) {
    const { properties } = fieldNames(commandOf({ code }))
    for (const name of KNOWN) {
      for (const value of ['true', ...TEXTS, ...INTEGERS])
        edits.push([properties, `${name}\u0001${value}\u0002`])
    }
  }
  const pairs = Array.from({ length: edits.length >> 2 }, () => [prng.pick(edits), prng.pick(edits)])
  const headers = [...edits.map((edit) => [edit]), ...pairs].map((some) => ({
    label: some.map(([name, value]) => `${name} = ${shown(value)}`).join(', '),
    request: { ...valid, fields: { ...valid.fields, ...Object.fromEntries(some) } },
  }))
  const raw = [Buffer.alloc(0), Buffer.alloc(64, 0xff), Buffer.alloc(100_000, '['), Buffer.from('null')]
  const bodies = [
    ...raw.map((body) => [`${body.length} raw bytes`, body] as const),
    ...(BODIES[code] ?? [])
      .flatMap((json) => jsonEdits(json))
      .map(([label, json]) => [label, encodeFastjson(json)] as const),
  ]
  return [
    ...headers,
    ...bodies.map(([label, body]) => ({ label: `body: ${label}`, request: { ...valid, body } })),
  ]
}

/** The files that name a request code, and the files of the front end that they import: its handler reads no others' fields. */
function sourceOf(code: number): string {
  const pattern = new RegExp(`\\.${requestName(code)}\\b`)
  const own = [...SOURCES].filter(([, text]) => pattern.test(text))
  const imported = own.flatMap(([file, text]) =>
    [...text.matchAll(/from '(\.[^']+)'/g)].map(
      ([, path = '']) => SOURCES.get(join(dirname(file), path)) ?? '',
    ),
  )
  return [...own.map(([, text]) => text), ...imported].join()
}

/** The document with each of its values replaced in turn. */
function jsonEdits(json: unknown, path = ''): (readonly [label: string, json: unknown])[] {
  const edges: readonly unknown[] =
    typeof json === 'string'
      ? [...TEXTS, ...INTEGERS]
      : typeof json === 'number'
        ? [...EDGE_INTEGERS, ...EDGE_FLOATS]
        : Array.isArray(json)
          ? [
              [],
              Array.from({ length: 1_024 }, () => json[0] as unknown),
              Array.from({ length: 20_000 }, () => ({})),
            ]
          : [{}]
  const own = [null, ...edges].map((value, n) => [`${path} = edge ${n}`, value] as const)
  if (typeof json !== 'object' || json === null) return own
  const inner = Object.entries(json).flatMap(([key, value]) =>
    jsonEdits(value, `${path}.${key}`).map(
      ([label, edited]) => [label, Array.isArray(json) ? [edited] : { ...json, [key]: edited }] as const,
    ),
  )
  return [...own, ...inner]
}
