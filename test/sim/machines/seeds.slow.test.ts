/** Random clones, reverts, power cuts and partitions. `MACHINE_SEEDS` and `MACHINE_SECONDS` work like `--seeds` and `--seconds`. */
import { expect, test } from 'vitest'
import { SeedRange } from '../runner/seed-range.ts'
import { type Machine, World } from './world.ts'

const BUDGET = {
  first: Number(process.env['PROPERTY_SEED'] ?? 1),
  count: Number(process.env['MACHINE_SEEDS'] ?? 1),
  seconds: Number(process.env['MACHINE_SECONDS'] ?? 0),
}
/** The timeout of each required seed, which only guards against a hang. */
const SEED_MS_MAX = 600_000
const RUN_MS_MAX = Math.min(BUDGET.seconds * 1000 + BUDGET.count * SEED_MS_MAX, 2 ** 31 - 1)
const EPISODES = 10

test('each seed loses no write, heals by itself, and reports only real rollbacks', {
  timeout: RUN_MS_MAX,
}, async () => {
  const range = new SeedRange(BUDGET)
  for (let seed = range.take(); seed !== undefined; seed = range.take()) {
    await runSeed(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed} fails`, { cause })
    })
    range.finish(seed, true)
  }
})

async function runSeed(seed: number): Promise<void> {
  const world = await World.start(seed, seed % 4 === 0 ? 5 : 3)
  const { prng, members } = world
  const snapshots = members.map((machine) => ({ machine, disk: machine.snapshot() }))
  const reverted = new Set<Machine>()
  const clones: Machine[] = []
  const pause = (): Promise<void> => world.run(prng.below(prng.pick([30, 1_500])))
  const revert = async (): Promise<void> => {
    const { machine, disk } = prng.pick(snapshots)
    reverted.add(machine)
    machine.revert(disk)
    await pause()
    machine.start()
    // A crash may interrupt the detection.
    await world.run(prng.below(40))
    if (prng.chance(0.5)) machine.restart(true)
  }
  const faults: ((machine: Machine) => Promise<void> | void)[] = [
    revert,
    revert,
    (machine) => void clones.push(world.clone(machine)),
    () => clones.shift()?.stop(),
    () => members.forEach((machine) => machine.restart(true)),
    async (machine) => {
      world.isolated.add(machine.address)
      if (prng.chance(0.5)) machine.restart(true)
      await world.write(1)
      await pause()
      world.isolated.clear()
    },
  ]
  for (let episode = 0; episode < EPISODES; episode++) {
    const machine = prng.pick(members)
    snapshots.push({ machine, disk: machine.snapshot() })
    await world.write(2)
    await pause()
    await prng.pick(faults)(machine)
    world.network.breakAny()
    await world.write(1)
    await world.healthy()
    expect(
      members
        .filter((one) => one.reportsRollback && !reverted.has(one))
        .map((one) => one.parts.rollbacks.warnings()),
    ).toEqual([])
  }
}
