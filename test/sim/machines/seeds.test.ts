/** Random clones, reverts, power cuts and partitions. `MACHINE_SEEDS` sets the number of seeds. */
import { expect, test } from 'vitest'
import { type Machine, World } from './world.ts'

const FIRST_SEED = Number(process.env['PROPERTY_SEED'] ?? 1)
const SEEDS = Array.from({ length: Number(process.env['MACHINE_SEEDS'] ?? 1) }, (_, at) => FIRST_SEED + at)
const EPISODES = 10

test.each(SEEDS)('seed %i loses no write, heals by itself, and reports only real rollbacks', async (seed) => {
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
})
