import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { adminService } from '../../../src/frontends/admin/admin-service.ts'

test("an update that binds a group needs room in the caller's share, and another update does not", async () => {
  const updated: string[] = []
  const { UpdateGroup } = adminService({
    admin: { broker: { updateGroup: async ({ name }) => void updated.push(name) } },
    broker: { machine: { topic: () => ({ id: 1, queueCount: 1 }), group: () => ({ topics: [] }) } },
    access: {
      withinShare: (_, { subscribes }, create) =>
        subscribes ? Promise.reject(new BrokerError('FORBIDDEN', 'the share is used up')) : create(),
    },
  }).methods
  await expect(UpdateGroup.run({ name: 'bound', liteBindTopic: 'parent' }, {})).rejects.toThrow('used up')
  await UpdateGroup.run({ name: 'plain' }, {})
  expect(updated).toEqual(['plain'])
})
