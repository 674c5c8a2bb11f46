import { expect, test } from 'vitest'
import { outlineOf, sendTopicOf } from '../../../src/messaging/send/send-outline.ts'
import { draftMessage, sendBytes, systemOf } from '../../frontends/grpc/support/facade-world.ts'

test('the readers of a request share the scan of its first message', () => {
  const ordered = draftMessage({ systemProperties: systemOf({ messageGroup: 'cart' }) })
  const lite = draftMessage({ systemProperties: systemOf({ liteTopic: 'room' }) })
  const request = sendBytes(ordered, draftMessage(), lite)
  const { first, count } = outlineOf(request)
  expect(count).toBe(3)
  expect(outlineOf(request).keyed).toHaveLength(2)
  expect(outlineOf(request).keyed[0]).toBe(first)
})

test('a request in recycled memory has its own topic', () => {
  const memory = new Uint8Array(1024)
  for (const name of ['public', 'secret']) {
    const request = sendBytes(draftMessage({ topic: { resourceNamespace: '', name } }))
    memory.set(request)
    expect(sendTopicOf(memory.subarray(0, request.length))).toBe(name)
  }
})

test('the topic is found without a scan of the message', () => {
  const topic = { resourceNamespace: '', name: 'orders' }
  const systemProperties = systemOf({ bornTimestamp: { seconds: 1, nanos: -1 } })
  const request = sendBytes(draftMessage({ topic, systemProperties }))
  expect(sendTopicOf(request)).toBe('orders')
  expect(() => outlineOf(request).first).toThrow('out of range')
})
