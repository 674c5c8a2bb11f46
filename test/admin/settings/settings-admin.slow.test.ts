import { expect, test } from 'vitest'
import { SettingsAdmin } from '../../../src/admin/settings/settings-admin.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'

test('a preview without settings must name a topic, and then deletes nothing', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  await sim.send('t', ['a', 'b'])
  const admin = new SettingsAdmin({
    operations: new SettingsOperations(sim.broker),
    calls: testCalls({ clock: sim.clock }),
    serving: () => expect.unreachable(),
  })
  await expect(sim.finish(admin.preview({ changes: [] }))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  const topic = { name: 't', keepUnconsumed: false }
  expect(await sim.finish(admin.preview({ changes: [], topic }))).toMatchObject({
    deletedMessages: 0,
    keeping: [{ releasedMessages: 2 }],
  })
})
