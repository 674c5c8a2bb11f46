import { expect, test } from 'vitest'
import { autoQueueCount, autoTopicRefusal } from '../../../src/broker/catalog/auto-creation.ts'

const USE = { name: 't', isEnabled: true, isConfined: false, isDraining: false }

test.each([
  [{}, true],
  [{ name: '%t' }, true],
  [{ name: '%t', isConfined: true }, false],
  [{ name: '%RETRY%g' }, false],
  [{ name: '%DLQ%g' }, false],
  [{ name: '%DLQ%g', isLookUp: true }, true],
  [{ name: '%DLQ%g', isLookUp: true, isConfined: true }, false],
  [{ name: '%RETRY%g', isLookUp: true }, false],
  [{ isEnabled: false }, false],
  [{ isDraining: true }, false],
  [{ name: 'RMQ_SYS_TRACE_TOPIC', isEnabled: false, isConfined: true }, true],
  [{ name: 'RMQ_SYS_TRACE_TOPIC', isDraining: true }, false],
])('a use with %j creates its topic: %s', (use, isCreated) => {
  expect(autoTopicRefusal({ ...USE, ...use })?.code).toBe(isCreated ? undefined : 'TOPIC_NOT_FOUND')
})

test('a client gets 1 to 8 queues', () => {
  expect([-1, 4, 9].map((asked) => autoQueueCount('t', asked))).toEqual([1, 4, 8])
})
