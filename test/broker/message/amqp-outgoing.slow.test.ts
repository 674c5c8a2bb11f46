import { deflateSync, gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { WireWriter } from '../../../src/base/encoding/wire-writer.ts'
import { MESSAGE_TYPE_NORMAL } from '../../../src/broker/machine/index.ts'
import { readStoredHeader } from '../../../src/broker/machine/queue/stored-message.ts'
import type { TopicView } from '../../../src/broker/machine/view.ts'
import { outgoingOf } from '../../../src/broker/message/amqp-outgoing.ts'
import { senderOf } from '../../../src/broker/message/amqp-part.ts'
import { storePublication } from '../../../src/broker/message/mqtt-message.ts'
import { plainMessage } from '../../../src/broker/message/plain-message.ts'
import { cutSendRequest } from '../../../src/messaging/send/cut-message.ts'
import { storedOne } from '../../frontends/classic/message/classic-messages.ts'
import { storedFor } from '../../support/stored.ts'
import { NOW_MS, received, storedAmqp } from './amqp-messages.ts'

function data(content: string | Buffer): object {
  return { typecode: 0x75, content: Buffer.from(content) }
}

test('a gRPC message arrives as a BytesMessage with its tag, keys, group, times and properties', () => {
  const system = { tag: 'paid', keys: ['a', 'b'], messageGroup: 'g', bornTimestamp: { seconds: 5, nanos: 0 } }
  const stored = storedFor(system, { region: 'eu', MESSAGE_TTL_MS: '700' })
  expect(received(stored, 3)).toMatchObject({
    durable: true,
    delivery_count: 3,
    message_annotations: { 'x-opt-jms-msg-type': 3 },
    message_id: 'ID:01',
    subject: 'paid',
    content_type: 'application/octet-stream',
    group_id: 'g',
    creation_time: new Date(5_000),
    absolute_expiry_time: new Date(NOW_MS + 700),
    application_properties: { region: 'eu', KEYS: 'a b' },
    body: data('body'),
  })
  expect(outgoingOf(stored, 0).expiresAtMs).toBe(NOW_MS + 700)
})

test('the priority is capped at that of JMS, and the due time is the delivery time', () => {
  expect([0, 30].map((priority) => received(storedFor({ priority }))['priority'])).toEqual([0, 9])
  const delayed = storedFor({ deliveryTimestamp: { seconds: NOW_MS / 1000 + 1, nanos: 0 } })
  expect(received(delayed)).toMatchObject({ message_annotations: { 'x-opt-delivery-time': NOW_MS + 1000 } })
})

test('a compressed body arrives plain, and a corrupt one with the name of its algorithm', async () => {
  const grpc = (body: Buffer): Uint8Array => storedFor({ bodyEncoding: 2 }, {}, body)
  const classic = (body: Buffer): Promise<Uint8Array> => plainMessage(storedOne({}, { body, sysFlag: 0x301 }))
  const corrupt = Buffer.from('corrupt')
  const all = [
    grpc(gzipSync('plain')),
    await classic(deflateSync('plain')),
    grpc(corrupt),
    await classic(corrupt),
  ]
  expect(all.map((stored) => received(stored))).toMatchObject([
    { body: data('plain') },
    { body: data('plain') },
    { body: data(corrupt), application_properties: { DLEDGER_BODY_ENCODING: 'gzip' } },
    { body: data(corrupt), application_properties: { DLEDGER_BODY_ENCODING: 'zlib' } },
  ])
})

test.each(['on', ''])('the MQTT payload %j arrives with its name and user properties', (payload) => {
  const topic = { id: 1, name: 'lamps', messageType: MESSAGE_TYPE_NORMAL } as TopicView
  const { stored } = storePublication(
    {
      name: 'lamps/hall',
      qos: 1,
      isRetained: false,
      expiryMs: undefined,
      clientId: 'lamp',
      properties: new Uint8Array(0),
      userProperties: [['room', 'hall']],
      payload: Buffer.from(payload),
      host: '',
    },
    { topic, messageId: 'M1', nowMs: NOW_MS, isWill: false },
  )
  expect(received(stored)).toMatchObject({
    application_properties: { originMqttTopic: 'lamps/hall', room: 'hall' },
    body: data(payload),
  })
  expect(senderOf(stored)).toBeUndefined()
})

test('an AMQP part in the message of a gRPC client does not count', () => {
  const genuine = storedAmqp({ reply_to: 'forged' })
  const request = new WireWriter().bytes(1, genuine.subarray(readStoredHeader(genuine)?.headerBytes)).done()
  const stored = Buffer.concat(cutSendRequest(request, 'client', NOW_MS).messages)
  expect([senderOf(genuine), senderOf(stored)]).toEqual(['shop', undefined])
  expect(received(stored)).not.toHaveProperty('reply_to')
})

test('bytes that are not a stored message are reported as damage', () => {
  expect(() => outgoingOf(new Uint8Array(10), 0)).toThrow(expect.objectContaining({ code: 'DATA_DAMAGED' }))
})
