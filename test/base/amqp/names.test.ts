import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  addressOfTopic,
  isJmsGroup,
  isTemporaryAddress,
  queueGroupName,
  subscriptionGroupName,
  temporaryAddress,
  topicOfAddress,
} from '../../../src/base/amqp/names.ts'
import { checkGroup, checkTopic } from '../../../src/base/text/request-rules.ts'

test.each([
  ['orders', 'orders', 'orders'],
  ['orders.in', 'orders|2Ein', 'orders.in'],
  ['orders|2Ein', 'orders|2Ein', 'orders.in'],
  ['a|b', 'a|b', 'a|b'],
  ['a|41', 'a|41', 'a|41'],
  ['a|b.c', 'a|7Cb|2Ec', 'a|b.c'],
  ['订单/*', '|E8|AE|A2|E5|8D|95|2F|2A', '订单/*'],
  ['%DLQ%JMS_QUEUE_orders.in', '%DLQ%JMS_QUEUE_orders|2Ein', '%DLQ%JMS_QUEUE_orders.in'],
  ['|24temporary|2F1', '|24temporary|2F1', '|24temporary|2F1'],
])('the address %s is the topic %s, which is shown as %s', (address, topic, shown) => {
  expect(topicOfAddress(address)).toBe(topic)
  expect(addressOfTopic(topic)).toBe(shown)
})

test('every address has a legal topic and group, and the address of that topic leads back to it', async () => {
  const unit = fc.oneof(
    fc.constantFrom('|', '%', '2E', '.', 'a'),
    fc.string({ unit: 'binary', minLength: 1 }),
  )
  await fc.assert(
    fc.property(fc.string({ unit, minLength: 1, maxLength: 40, size: 'max' }), (address) => {
      const topic = checkTopic(topicOfAddress(address))
      expect(topicOfAddress(addressOfTopic(topic))).toBe(topic)
      expect(isJmsGroup(checkGroup(queueGroupName(topic)))).toBe(true)
    }),
  )
})

test('long names that differ only at their end stay distinct', () => {
  const topics = ['1', '2'].map((end) => topicOfAddress('a.'.repeat(100) + end))
  expect(topics.map(({ length }) => length)).toEqual([127, 127])
  expect(new Set(topics.map(queueGroupName)).size).toBe(2)
  expect(queueGroupName('orders')).toBe('JMS_QUEUE_orders')
})

test('a subscription is identified by its name and durability, and by its container unless it is global', () => {
  const key = { name: 'audit', isGlobal: false, isDurable: true }
  const global = { ...key, isGlobal: true }
  const names = [
    subscriptionGroupName(key, 'a'),
    subscriptionGroupName(key, ''),
    subscriptionGroupName({ ...key, name: 'audita' }, ''),
    subscriptionGroupName({ ...key, isDurable: false }, 'a'),
    subscriptionGroupName(global, 'a'),
  ]
  expect(new Set(names.map((name) => checkGroup(name))).size).toBe(names.length)
  expect(names[0]).toBe('JMS_SUB_5ff2ea552f6fbd78ed653660dbd3294a')
  expect(subscriptionGroupName(global, 'b')).toBe(names[4])
  expect([...names, 'orders'].filter(isJmsGroup)).toEqual(names)
})

test('an address with the prefix of temporaries is temporary even if it is malformed', () => {
  expect(temporaryAddress(7, Number.MAX_SAFE_INTEGER)).toBe('$temporary/9007199254740991/7')
  const malformed = ['', '1', '1/07', '1/2/3', '1/9007199254740993'].map((rest) => `$temporary/${rest}`)
  expect(malformed.filter(isTemporaryAddress)).toEqual(malformed)
})
