import { expect, test } from 'vitest'
import { isPlainAddress, parseAddress, resolveAddress } from '../../../src/base/amqp/address.ts'
import { topicOfAddress } from '../../../src/base/amqp/names.ts'
import { Wildcard } from '../../../src/base/amqp/wildcard.ts'

test('only whole forms are special', () => {
  const plain = ['a:b', 'a*', 'order#1', 'why?', 'Consumer.A', '/queues/q', '$temporary/1/2']
  const forms = [
    'a::b',
    'a.*',
    'temp-queue://a',
    'ActiveMQ.Advisory.Queue',
    'activemq.management',
    '$management',
  ]
  expect([...plain, ...forms].filter(isPlainAddress)).toEqual(plain)
})

test('a qualified address is a subscription unless its destination is a queue', () => {
  expect(resolveAddress(parseAddress('a::b'), 'queue', 'sender')).toEqual({ name: 'a', kind: 'queue' })
  expect(resolveAddress(parseAddress('a::b', 'queue'), 'topic', 'receiver')).toEqual({
    name: 'a',
    kind: 'topic',
    queue: 'b',
  })
})

test.each([
  ['a.*', ['a.b']],
  ['a.>', ['a', 'a.b', 'a.b.c', 'a.c.b.c']],
  ['#.c', ['a.b.c', 'a.c.b.c']],
  ['*', ['a', 'ab']],
])('the wildcard %s matches whole words', (pattern, expected) => {
  const names = ['a', 'ab', 'a.b', 'a.b.c', 'a.c.b.c']
  expect(names.filter((name) => new Wildcard(pattern).matches(topicOfAddress(name)))).toEqual(expected)
})
