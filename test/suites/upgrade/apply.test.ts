/** Old and new members apply one log. Random commands reach the parts of `apply` that the traffic of an upgrade does not. */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { LAST_RELEASE } from '../../../harness/releases.ts'
import { releaseBuild } from '../../../jepsen-like/builds/build.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { Command } from '../../../src/broker/machine/commands.ts'
import { encodeCommand, levelOf } from '../../../src/broker/machine/index.ts'
import type { BrokerMachine } from '../../../src/broker/machine/machine.ts'
import { AnyCommands } from '../../broker/machine/support/any-command.ts'
import { Harness, SMALL_WINDOWS } from '../../broker/machine/support/harness.ts'

const SEEDS = 60
const ENTRIES = 600
/** Small steps make bulk operations span several entries. */
const SIZES = { ...SMALL_WINDOWS, bulkStepCostMax: 24 }

test('at the level of the last release, its state machine and this one have the same digest after every entry', () => {
  const { commit, level } = LAST_RELEASE
  const module = join(releaseBuild(commit), 'src/broker/machine/machine.ts')
  const released = createRequire(import.meta.url)(module) as { BrokerMachine: typeof BrokerMachine }
  const differences = Array.from({ length: SEEDS }, (_, seed) =>
    firstDifference(released.BrokerMachine.withWindows(SIZES), level, seed),
  )
  expect(differences.filter((one) => one !== undefined)).toEqual([])
})

function firstDifference(released: BrokerMachine, level: number, seed: number): string | undefined {
  const [current, old] = [new Harness(SIZES), new Harness(SIZES)]
  old.machine = released
  for (const harness of [current, old]) {
    harness.skipTo(4_096)
    harness.one({ type: 'activate', level })
  }
  const random = new Prng(seed)
  const source = new AnyCommands(random)
  const isReleased = (command: Command): boolean =>
    command.type !== 'activate' && levelOf(encodeCommand(command)) <= level
  for (let entry = 0; entry < ENTRIES; entry++) {
    const commands = source.next(current.machine).filter(isReleased)
    const laterMs = random.pick([0, 0, 0, 500, 6_000])
    source.learn(commands, current.apply(commands, laterMs))
    old.apply(commands, laterMs)
    for (const harness of [current, old]) harness.drain()
    if (current.digest !== old.digest)
      return `seed ${seed}, entry ${entry}: ${inspect(commands, { depth: 4, maxArrayLength: 8, breakLength: Infinity, compact: true })}`
  }
  return undefined
}
