import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { queueGroupName, topicOfAddress } from '../../../src/base/amqp/names.ts'
import {
  displayName,
  displayResource,
  resourcesOf,
  storedName,
  withDisplayNames,
} from '../../../src/base/text/display-names.ts'
import { displayedResponse, storedRequest } from '../../../src/console/browser/core/names.ts'

test.each([
  ['orders.in', 'orders|2Ein'],
  ['%DLQ%JMS_QUEUE_orders.in', '%DLQ%JMS_QUEUE_orders|2Ein'],
  ['订单', '|E8|AE|A2|E5|8D|95'],
  ['%RETRY%g+t', '%RETRY%g+t'],
  ['%RETRY%JMS_QUEUE_a.b+a.b', '%RETRY%JMS_QUEUE_a|2Eb+a|2Eb'],
  ['%RETRY%JMS_QUEUE_a|2Bb+a+b', '%RETRY%JMS_QUEUE_a|2Bb+a|2Bb'],
  ['a|b', 'a|b'],
  ['a|0Ab|3B', 'a|0Ab|3B'],
])('%s is stored as %s', (shown, stored) => {
  expect([storedName(shown), storedName(stored), displayName(stored)]).toEqual([stored, stored, shown])
  expect(withDisplayNames(`topic "${stored}".`)).toBe(`topic "${shown}".`)
})

test('an address of any length and its shown name lead to the same topic and group', async () => {
  await fc.assert(
    fc.property(
      fc.string({ unit: fc.constantFrom('a', '.', '/', '订'), minLength: 1, maxLength: 120, size: 'max' }),
      (address) => {
        const topic = topicOfAddress(address)
        const stored = [topic, queueGroupName(topic)]
        expect([address, `JMS_QUEUE_${address}`].map(storedName)).toEqual(stored)
        expect(stored.map(displayName).map(storedName)).toEqual(stored)
      },
    ),
  )
})

test('a policy resource with a display name keeps its meaning for MQTT', () => {
  expect(resourcesOf('Topic:a.*')).toEqual(['Topic:a.*', 'Topic:a|2E*'])
  expect(resourcesOf('Topic:a.*').map(displayResource)).toEqual(['Topic:a.* (MQTT)', 'Topic:a.*'])
  for (const same of ['Mqtt:a.b', 'Topic:*', 'Group:g', 'Topic:%RETRY%g+t', 'Topic:%RETRY%g+*'])
    expect(resourcesOf(same)).toEqual([same])
})

test('the console converts names, but not the data of a message or the name of a user', () => {
  const data = { tag: 'a|2Eb', properties: { topic: 'a|2Eb' } }
  expect(displayedResponse('view/message', { ...data, topic: 'a|2Eb' })).toEqual({ ...data, topic: 'a.b' })
  expect(storedRequest('view/topic', { name: 'a.b' })).toEqual({ name: 'a|2Eb' })
  expect(storedRequest('rpc/dledger.v1.Access/GetUser', { name: 'a.b' })).toEqual({ name: 'a.b' })
})
