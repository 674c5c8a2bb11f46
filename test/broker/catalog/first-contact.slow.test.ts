/** The consumer group that a first contact or a first receive creates. */
import { describe, expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_NORMAL } from '../../../src/broker/machine/catalog/topics.ts'
import { CONFIG_DEFAULTS } from '../../../src/config/config.ts'
import { bodyText, SimBroker } from '../../support/simulated/sim-broker.ts'
import { QUEUE, RetentionWorld, SEGMENT_BYTES } from '../support/retention-world.ts'

type Meet = (sim: SimBroker, group: string, topic: string, isSessionless: boolean) => Promise<unknown>

describe.each<[string, Meet]>([
  [
    'contact',
    (sim, group, topic, isSessionless) =>
      sim.broker.operations.contact(group, [topic], 'client', isSessionless),
  ],
  ['receive', (sim, group, topic, isSessionless) => sim.receive({ group, topic, isSessionless })],
])('a group that a %s creates', (_, meet) => {
  test.each([18, 19])(
    'is a FIFO group only below level 19, for a sessionless worker on a FIFO topic (level %i)',
    async (level) => {
      const sim = await SimBroker.start({ peerLevels: { peers: () => [nodeId(2)], levelOf: () => level } })
      await sim.finish(sim.admin.createTopic('fifo', MESSAGE_TYPE_FIFO, 1))
      await sim.finish(sim.admin.createTopic('normal', MESSAGE_TYPE_NORMAL, 1))
      await sim.finish(meet(sim, 'a', 'fifo', true))
      await sim.finish(meet(sim, 'b', 'normal', true))
      await sim.finish(meet(sim, 'c', 'fifo', false))
      expect(['a', 'b', 'c'].map((name) => sim.broker.machine.group(name)?.fifo)).toEqual([
        level < 19,
        false,
        false,
      ])
    },
  )

  test('starts at the end of a topic that has lost its first messages', async () => {
    const world = await RetentionWorld.start({
      retention: { ...CONFIG_DEFAULTS.retention, bytes: 2 * SEGMENT_BYTES },
      countsOnlyLog: true,
    })
    const { sim } = world
    await sim.send('t', ['deleted'])
    await world.consume()
    await world.fillTo(3)
    await sim.send('t', ['old'])
    await world.retain()
    expect(world.machine.queue(QUEUE)).toMatchObject({ minOffset: 1, nextOffset: 2 })
    expect((await sim.finish(meet(sim, 'late', 't', false))) ?? []).toEqual([])
    await sim.send('t', ['new'])
    expect((await sim.finish(sim.receive({ group: 'late' }))).map(bodyText)).toEqual(['new'])
  })
})
