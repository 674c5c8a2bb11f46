import { expect, test } from 'vitest'
import { groupOfHandle, withGroup, withoutGroup } from '../../../src/base/cluster/group-handle.ts'

test.each(['broker-a', 'eu.west.1'])('a handle qualified with %s splits into its two parts', (group) => {
  const text = withGroup('AQ-_', group)
  expect([withoutGroup(text), groupOfHandle(text)]).toEqual(['AQ-_', group])
})

test('a handle without a group stays as it is', () => {
  expect([withoutGroup('AQ-_'), groupOfHandle('AQ-_')]).toEqual(['AQ-_', undefined])
})
