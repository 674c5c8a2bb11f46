/** Users are copied between broker groups with their policies. */
import { expect, test } from 'vitest'
import { copyCatalog } from '../../../src/cluster/growth/catalog-copy.ts'
import type { ClusterAccess } from '../../../src/cluster/growth/survey.ts'
import { MQTT_LEVEL } from '../../../src/broker/machine/levels.ts'
import { entryOf } from '../../auth/support/world.ts'
import { World } from './world.ts'

test('a policy with an Mqtt resource is copied only to a group that supports it', async () => {
  const world = await World.start('a', 'b')
  const { sim, steps } = world.at('a')
  const entries = [entryOf('Pub *'), entryOf('!Pub Mqtt:cars/${clientId}/keys')]
  const users = sim.broker.machine.users.list().map((root) => ({ ...root, name: 'fleet', entries }))
  await world.finish(steps.importUsers({ users }))
  const [source, target] = [await world.inventory('a'), await world.inventory('b')]
  const access = { at: (name: string) => world.at(name).steps } as unknown as ClusterAccess
  const copy = (formatLevel: number): Promise<string[]> =>
    world.finish(
      copyCatalog(access, source, { ...target, formatLevel }, { onlyMissing: true, dryRun: false }),
    )
  await expect(copy(MQTT_LEVEL - 1)).rejects.toThrow('need format level 13, and b is at level 12')
  expect(world.at('b').sim.broker.users.user('fleet')).toBeUndefined()
  await copy(MQTT_LEVEL)
  expect(world.at('b').sim.broker.users.user('fleet')?.entries).toEqual(entries)
})
