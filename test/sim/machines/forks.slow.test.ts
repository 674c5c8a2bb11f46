/**
 * When committed histories conflict, that of the majority keeps serving and loses nothing. The minority stays out with its
 * data, and reports the loss. `MACHINE_SEEDS` sets the number of seeds.
 */
import { expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { type Fork, fork, type ForkPlan, passFloor } from './forks.ts'
import type { Machine } from './world.ts'

const FIRST_SEED = Number(process.env['PROPERTY_SEED'] ?? 1)
const SEEDS = Array.from({ length: Number(process.env['MACHINE_SEEDS'] ?? 1) }, (_, at) => FIRST_SEED + at)

const RETURNS = {
  async 'to a serving majority'({ world, minority }: Fork): Promise<void> {
    const { leader } = world
    const role = leader?.parts.broker.log.role
    for (const machine of minority) machine.start()
    await world.run(3_000)
    expect(leader?.parts.broker.log.role).toEqual(role)
  },
  async 'to one member first'({ world, minority, majority }: Fork): Promise<void> {
    const first = world.prng.pick(majority)
    const others = majority.filter((machine) => machine !== first)
    for (const machine of others) machine.stop(true)
    if (world.prng.chance(0.5)) first.restart(true)
    for (const machine of minority) machine.start()
    await world.run(6_000)
    expect([first, minority[0]].map(reportOf)).toEqual(Array(2).fill(expect.stringContaining('DATA LOSS')))
    for (const machine of others) machine.start()
  },
  async 'after a power cut'({ world }: Fork): Promise<void> {
    const stopped = [...world.members]
    for (const machine of stopped) machine.stop(true)
    while (stopped.length > 0) {
      stopped.splice(world.prng.below(stopped.length), 1)[0].start()
      await world.run(world.prng.below(world.prng.pick([30, 2_000])))
    }
  },
  async 'without a link to a follower'({ world, minority, majority }: Fork): Promise<void> {
    const [follower] = majority.filter((machine) => machine !== world.leader)
    world.cut = [minority[0].address, follower.address]
    for (const machine of minority) machine.start()
  },
}

interface Plan extends ForkPlan {
  readonly isBelowFloor: boolean
  readonly returns: keyof typeof RETURNS
}

const USUAL: Plan = {
  seed: 1,
  voters: 3,
  standby: 'none',
  elections: 4,
  minorityWrites: 10,
  majorityWrites: 2,
  isBelowFloor: false,
  returns: 'to a serving majority',
}

function reportOf({ parts }: Machine): string {
  return parts.broker.log.refusal ?? JSON.stringify(parts.facts().warnings)
}

async function check(plan: Plan): Promise<void> {
  const forked = await fork(plan)
  const { world, minority, majority, lost } = forked
  if (plan.isBelowFloor) await passFloor(world)
  await RETURNS[plan.returns](forked)
  await world.until('the minority stays out', () =>
    minority.every(({ service }) => service?.broker.log.refusal?.includes('DATA LOSS')),
  )
  for (const restarted of [[], world.members]) {
    for (const machine of restarted) machine.restart(true)
    await world.write(2)
    await world.until('the majority has all of its writes', () =>
      majority.every((machine) => machine.service && world.acknowledged.every((name) => machine.has(name))),
    )
    await world.run(1_000)
    for (const machine of majority) expect(reportOf(machine)).not.toContain('DATA LOSS')
  }
  for (const machine of minority) {
    const { log } = machine.parts.storage
    const records = Buffer.from(await world.finish(log.readRecords(1, log.lastIndex, 1 << 20)))
    expect(lost.filter((name) => !records.includes(name))).toEqual([])
    expect(machine.parts.facts().ownRefusalCode).toBe('history-diverged')
  }
}

test.each<Partial<Plan>>([
  {},
  { returns: 'to one member first' },
  { returns: 'to one member first', elections: 1 },
  { returns: 'to one member first', elections: 0 },
  { returns: 'after a power cut', voters: 5 },
  { returns: 'without a link to a follower' },
  { standby: 'minority' },
  { isBelowFloor: true, elections: 1 },
])('the majority goes on with %j', (changes) => check({ ...USUAL, ...changes }))

test.each(SEEDS)('the majority goes on in seed %i', (seed) => {
  const prng = new Prng(seed)
  return check({
    seed,
    voters: prng.pick([3, 3, 5]),
    standby: prng.pick(['none', 'none', 'minority', 'majority']),
    elections: prng.pick([0, 1, 1, 2, 4]),
    minorityWrites: prng.pick([1, 20]),
    majorityWrites: prng.pick([1, 20]),
    isBelowFloor: prng.chance(0.2),
    returns: prng.pick(Object.keys(RETURNS) as Plan['returns'][]),
  })
})
