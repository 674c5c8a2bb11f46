import { expect, test } from 'vitest'
import { LITE_SUBSCRIPTION_SLACK } from '../../../../src/base/limits.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { LiteScene } from '../support/lite-scene.ts'

const UPDATE = { type: 'updateGroup', name: 'lite', ...plainPolicy(3) } as const
const CREATE = { ...UPDATE, type: 'createGroup', name: 'g', start: { from: 'default' } } as const

test('the quota of a group bounds what its clients add, after a restore from tables too', () => {
  const scene = new LiteScene()
  const names = Array.from({ length: 5 + LITE_SUBSCRIPTION_SLACK }, (_, n) => `s${n}`)
  scene.open([...names, 'more'])
  scene.one({ ...UPDATE, liteSubscriptionQuota: 5 })
  scene.restart()
  expect(scene.sync(1, 'add', names)).toEqual({ type: 'done' })
  expect(scene.sync(1, 'add', ['more'])).toMatchObject({ message: 'a client reads at most 5 lite topics' })
  scene.one(UPDATE)
  expect(scene.sync(1, 'add', ['more'])).toEqual({ type: 'done' })
})

test('a restored group is the same only with the same attributes', () => {
  const scene = new LiteScene()
  const command = { ...CREATE, priorityFactor: 0, liteSubscriptionQuota: 5 }
  const made = scene.one(command)
  scene.restart()
  expect(scene.one(command)).toEqual(made)
  expect(scene.one({ ...command, priorityFactor: 1 })).toMatchObject({ code: 'GROUP_EXISTS' })
  expect(scene.one({ ...command, liteSubscriptionQuota: 6 })).toMatchObject({ code: 'GROUP_EXISTS' })
})

test.each([{ priorityFactor: 101 }, { liteSubscriptionQuota: 0 }])('%o in the log is refused', (wrong) => {
  const replies = [CREATE, UPDATE].map((command) => new LiteScene().one({ ...command, ...wrong }))
  expect(replies).toMatchObject([{ code: 'BAD_REQUEST' }, { code: 'BAD_REQUEST' }])
})
