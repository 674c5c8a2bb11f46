import { expect, test } from 'vitest'
import { destinationTopic } from '../../../src/base/amqp/destination.ts'

test('a destination is a MIXED topic with one queue under its escaped address', () => {
  const expected = { name: 'a|2Eb', messageType: 127, queueCount: 1, destination: 1 }
  expect(destinationTopic('a.b', 'queue')).toEqual(expected)
})
