import { expect, test } from 'vitest'
import { bodyOf, commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { readRecords } from '../../../../src/frontends/classic/message/record-reader.ts'
import { encodeRecord } from '../../../../src/frontends/classic/message/record.ts'
import {
  qualifyCommand,
  unqualifyReply,
  unqualifyRequest,
} from '../../../../src/frontends/classic/namespace/translation.ts'
import { heartbeatOf } from '../../../../src/frontends/classic/session/bodies.ts'
import { GROUP, TOPIC, validRequest } from '../../../suites/fuzz/sweep/remoting-variants.ts'
import { decodeRecord, propertiesText, storedOne } from '../message/classic-messages.ts'

test.each([
  [310, { a: 'p', b: 't', c: 'TBW102' }, { a: 'live%p', b: 'live%t' }],
  [310, { a: 'CLIENT_INNER_PRODUCER', b: 'RMQ_SYS_TRACE_TOPIC' }, {}],
  [310, { b: 'ORDER_REPLY_TOPIC' }, { b: 'live%ORDER_REPLY_TOPIC' }],
  [325, { b: 'c_REPLY_TOPIC' }, {}],
  [
    10,
    { topic: '%RETRY%g', properties: propertiesText({ RETRY_TOPIC: 't', MY_PGROUP: 'p' }) },
    { topic: '%RETRY%live%g', properties: propertiesText({ RETRY_TOPIC: 'live%t', MY_PGROUP: 'p' }) },
  ],
  [200_051, { consumerGroup: 'g', topic: '%RETRY%g+t' }, { consumerGroup: 'live%g', topic: 'live%t' }],
  [208, { topic: '', topicList: 't;u' }, { topicList: 'live%t;live%u' }],
  [315, { statsName: 'GROUP_GET_NUMS', statsKey: 't@g' }, { statsKey: 'live%t@live%g' }],
  [315, { statsName: 'BROKER_PUT_NUMS', statsKey: 'DefaultCluster' }, {}],
])('request %i with %j gets stored names', (code, fields, changed) => {
  expect(qualifyCommand('live', commandOf({ code, fields })).fields).toEqual({ ...fields, ...changed })
})

test('only the query for a route and the push of a reply keep a plain topic or group name', () => {
  const plain = Object.entries(RequestCode).filter(([, code]) => {
    const { fields, body } = qualifyCommand('live', commandOf(validRequest(code)))
    const text = JSON.stringify(fields) + body.toString()
    return [TOPIC, GROUP].some((name) => text.includes(`"${name}"`))
  })
  expect(plain.map(([name]) => name)).toEqual(['GET_ROUTEINFO_BY_TOPIC', 'PUSH_REPLY_MESSAGE_TO_CLIENT'])
})

test('a group is bound to the parent topic of its own namespace', () => {
  const body = Buffer.from(JSON.stringify({ groupName: 'g', attributes: { '+lite.bind.topic': 't' } }))
  expect(qualifyCommand('live', commandOf({ code: 200, body })).body.toString()).toContain('"live%t"')
  const reply = {
    code: 0,
    body: Buffer.from(JSON.stringify({ attributes: { 'lite.bind.topic': 'live%t' } })),
  }
  expect(bodyOf(unqualifyReply('live', 352, reply)).toString()).toContain('"t"')
})

test('an illegal namespace is refused', () => {
  expect(() => qualifyCommand('a%b', commandOf({ code: 10 }))).toThrow('namespace "a%b"')
})

test('a heartbeat subscribes to stored names, and not to the retry topic of pops', () => {
  const subscriptionDataSet = ['t', '%RETRY%g', '%RETRY%g_t'].map((topic) => ({ topic, subVersion: 7 }))
  const body = Buffer.from(
    JSON.stringify({ clientID: 'c', consumerDataSet: [{ groupName: 'g', subscriptionDataSet }] }),
  )
  expect(heartbeatOf(qualifyCommand('live', commandOf({ code: 34, body }))).consumerDataSet).toMatchObject([
    {
      groupName: 'live%g',
      subscriptionDataSet: [{ topic: 'live%t', subVersion: 7 }, { topic: '%RETRY%live%g' }],
    },
  ])
})

test.each([
  [41, '{"consumerGroup":"live%g","clientId":"c","mqSet":[{"topic":"live%t","brokerName":"a"}]}'],
  [200_151, '{"acks":[{"c":"live%g","t":"live%t","b":"AQ=="}]}'],
])('the body of request %i gets stored names', (code, stored) => {
  const body = Buffer.from(stored.replaceAll('live%', ''))
  expect(qualifyCommand('live', commandOf({ code, body })).body.toString()).toBe(stored)
})

test('a reset names the queues as the client does', () => {
  const body = Buffer.from('{"offsetTable":{{"topic":"live%t"}:5}}')
  expect(bodyOf(unqualifyRequest('live', { code: 220, body })).toString()).toBe(
    '{"offsetTable":{{"topic":"t"}:5}}',
  )
})

test('a listing omits other namespaces', () => {
  const body = Buffer.from('{"topicConfigTable":{"live%t":{"topicName":"live%t"},"t":{},"staging%t":{}}}')
  expect(bodyOf(unqualifyReply('live', 21, { code: 0, body })).toString()).toBe(
    '{"topicConfigTable":{"t":{"topicName":"t"}}}',
  )
})

test.each([1, 200])("records have the client's names, with a group name of length %i", (length) => {
  const group = 'g'.repeat(length)
  const stored = storedOne({ PGROUP: 'live%p', note: 'live%订单' }, { topic: 'live%t' })
  const place = { topic: `%RETRY%live%${group}`, queueId: 0, queueOffset: 3, commitLogOffset: 9n }
  const record = encodeRecord({ stored, ...place, storeAddress: new Uint8Array(8), cluster: 'c' })
  const frames = [
    unqualifyReply('live', 11, { code: 0, body: [record, record] }),
    unqualifyRequest('live', { code: 39, body: record }),
  ]
  const topic = `%RETRY%${group}`
  const properties = { RETRY_TOPIC: 't', REAL_TOPIC: topic, PGROUP: 'p', note: 'live%订单' }
  const expected = { topic, properties, body: decodeRecord(record).body }
  const records = frames.flatMap((frame) => readRecords(bodyOf(frame)))
  expect(records.map(({ bytes }) => decodeRecord(bytes))).toMatchObject([expected, expected, expected])
})
