import { expect, test } from 'vitest'
import { attributeText, attributeUpdate } from '../../../src/cli/commands/group-attributes.ts'

const SET = { priorityFactor: 80, liteSubscriptionQuota: 50 }

test('an update keeps the attribute that it does not name', () => {
  expect(attributeUpdate({ priorityFactor: 0 }, SET)).toEqual({ ...SET, priorityFactor: 0 })
  expect(attributeUpdate({ liteQuota: 7 }, SET)).toEqual({ ...SET, liteSubscriptionQuota: 7 })
})

test('a group is described with the attributes that were set, and with none by an older member', () => {
  expect(attributeText(SET)).toBe(
    ' 80% of its receives are served by priority. A client can subscribe to at most 50 lite topics.',
  )
  expect(attributeText({ priorityFactor: 100, liteSubscriptionQuota: 2_000 })).toBe('')
  expect(attributeText({ liteSubscriptionQuota: 0 })).toBe('')
})
