import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { SimBroker } from '../../support/sim-broker.ts'

const HOUR_MS = 3_600_000

test('below level 15, a retention of a topic that is longer than that of the log is refused, and one as long is not', async () => {
  const retention = { hours: 48, bytes: undefined, awayBytes: 0 }
  const sim = await SimBroker.start({
    retention,
    peerLevels: { peers: () => [nodeId(2)], levelOf: () => 14 },
  })
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  const keep = (retentionMs: number) =>
    sim.finish(sim.admin.updateTopic({ name: 't', queueCount: 0, permission: 0, retentionMs }))
  await expect(keep(48 * HOUR_MS + 1)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringContaining('the log keeps messages for 48 hours (retention.hours)'),
  })
  expect(sim.admin.describeTopic('t').summary.retentionMs).toBe(0)
  await keep(48 * HOUR_MS)
  expect(sim.admin.describeTopic('t').summary.retentionMs).toBe(48 * HOUR_MS)
})
