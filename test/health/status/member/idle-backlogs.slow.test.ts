import { expect, test, vi } from 'vitest'
import { hideNames } from '../../../../src/base/access/hidden-names.ts'
import { HOUR_MS } from '../../../../src/base/units.ts'
import { idleBacklogWarnings } from '../../../../src/health/status/member/idle-backlogs.ts'
import { RetentionWorld, SEGMENT_BYTES } from '../../../broker/support/retention-world.ts'

async function start() {
  const world = await RetentionWorld.start({
    retention: { hours: 72, bytes: 2 * SEGMENT_BYTES, awayBytes: 0 },
  })
  const { sim } = world
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  const warnings = async () => {
    await world.retain()
    return idleBacklogWarnings(sim.broker)
  }
  const fill = () =>
    sim.send(
      't',
      ['a', 'b'].map((letter) => letter.repeat(SEGMENT_BYTES / 4)),
    )
  return { world, sim, warnings, fill }
}

test('a subscription is named while it is unused and holds much of the quota', async () => {
  const { world, sim, warnings, fill } = await start()
  await sim.finish(sim.broker.names.declare('billing', world.machine.topic('t'), {}))
  await sim.send('t', ['small'])
  expect(await warnings()).toEqual([])
  await fill()
  const found = await warnings()
  expect(found).toMatchObject([{ code: 'subscription-unused', consumerGroup: 'billing', topic: 't' }])
  expect(found[0].text).toContain('subscription delete billing t')
  expect(found[0].text).toContain('subscription update --no-keep-unconsumed')
  expect(hideNames(found[0].text, { seesGroup: () => false, seesTopic: () => true })).not.toContain('billing')
  await sim.finish(sim.receive({ group: 'billing', messagesMax: 1 }))
  expect(await warnings()).toEqual([])
  const later = vi.spyOn(sim.broker, 'storeTime').mockReturnValue(sim.broker.now() + 1.5 * HOUR_MS)
  expect(idleBacklogWarnings(sim.broker)).toEqual([])
  later.mockReturnValue(sim.broker.now() + 3 * HOUR_MS)
  expect(idleBacklogWarnings(sim.broker)).toMatchObject([{ consumerGroup: 'billing' }])
})

test('a topic is named until a reader has consumed the messages that wait for it', async () => {
  const { world, sim, warnings, fill } = await start()
  await fill()
  const named = [{ code: 'first-reader-awaited', topic: 't' }]
  expect(await warnings()).toMatchObject(named)
  await sim.finish(
    sim.broker.names.declare('monitor', world.machine.topic('t'), {
      start: { policy: { from: 'latest' }, readFrom: undefined },
    }),
  )
  expect(await warnings()).toMatchObject(named)
  await world.consume()
  expect(await warnings()).toEqual([])
})

test('a large backlog that is not kept is named before it is overdue, until its group finishes a message', async () => {
  const { world, sim, warnings, fill } = await start()
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: false }))
  await sim.finish(sim.broker.names.declare('billing', world.machine.topic('t'), {}))
  await fill()
  const [polled] = await sim.finish(sim.receive({ group: 'billing', messagesMax: 1, invisibleMs: 60_000 }))
  const found = await warnings()
  expect(found).toMatchObject([{ code: 'subscription-unused', consumerGroup: 'billing', topic: 't' }])
  expect(found[0].text).toContain('can lose its backlog of 2 messages when space is short')
  await fill()
  await world.ack([polled])
  expect(await warnings()).toEqual([])
})
