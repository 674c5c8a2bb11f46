/** Forks the history of a group by a revert that no running member has witnessed. */
import { broken } from '../../../src/base/assert.ts'
import { storedFor } from '../../support/stored.ts'
import { BY_SIZE } from '../service/settings.ts'
import { type Machine, World } from './world.ts'

export interface ForkPlan {
  readonly seed: number
  readonly voters: number
  /** The side whose history a standby copies. */
  readonly standby: 'none' | 'minority' | 'majority'
  /** The elections of the minority after the snapshot. The majority has at least one. */
  readonly elections: number
  readonly minorityWrites: number
  readonly majorityWrites: number
}

export interface Fork {
  readonly world: World
  /** Stopped. Voters come first on both sides. */
  readonly minority: readonly Machine[]
  /** Serving. */
  readonly majority: readonly Machine[]
  /** The acknowledged writes that only the minority has. `world.acknowledged` has all others. */
  readonly lost: readonly string[]
}

export function startWithRetention(seed: number, voters = 3): Promise<World> {
  return World.start(seed, voters, { retention: { ...BY_SIZE, awayBytes: 0 } })
}

/** The minority also acknowledges a message with the id `lost`. */
export async function fork(plan: ForkPlan): Promise<Fork> {
  const world = await startWithRetention(plan.seed, plan.voters)
  const majority = world.members.toSorted((a, b) => Number(b === world.leader) - Number(a === world.leader))
  const minority = majority.splice(0, (plan.voters - 1) / 2)
  if (plan.standby !== 'none') ({ minority, majority })[plan.standby].push(await world.addStandby())
  await world.run(2_000)
  const [reverted, ...behind] = majority
  const snapshot = reverted.snapshot()
  for (const machine of behind) machine.stop()
  await elect(world, [reverted, minority[0]], plan.elections)
  const commonCount = world.acknowledged.length
  await send(world, 'lost')
  await world.write(plan.minorityWrites)
  await world.run(2_000)
  const lost = world.acknowledged.splice(commonCount)
  for (const machine of minority) machine.stop()
  reverted.revert(snapshot)
  for (const machine of majority) machine.start()
  await world.write(plan.majorityWrites)
  await world.run(300)
  return { world, minority, majority, lost }
}

/** Passes the leadership between two members `count` times. */
export async function elect(world: World, pair: readonly Machine[], count: number): Promise<void> {
  for (let done = 0; done < count; done++) {
    const next = pair[0] === world.leader ? pair[1] : pair[0]
    await world.finish(leaderOf(world).parts.changes.transfer(next.id))
    await world.until('the target leads', () => world.leader === next)
  }
}

/** Sends until retention has deleted the present log, and 100 more entries, on every running member. */
export async function passFloor(world: World): Promise<void> {
  const index = leaderOf(world).parts.storage.log.lastIndex + 100
  const running = world.members.filter(({ service }) => service !== undefined)
  while (leaderOf(world).parts.storage.log.lastIndex < index) await send(world, 'filler')
  for (let sent = 0; running.some(({ parts }) => parts.storage.log.base.index < index); sent++) {
    if (sent > 200) broken('retention deletes segments')
    await send(world, 'filler', 40_000)
    await world.run(500)
  }
}

function send(world: World, messageId: string, bytes = 0): Promise<unknown> {
  const stored = storedFor({ messageId }, {}, String(world.scheduler.now).padEnd(bytes))
  const messages = { count: 1, messages: [stored], bytes: stored.length, messageTypes: new Set([1]) }
  return world.finish(
    leaderOf(world).parts.broker.operations.send({ topic: world.acknowledged[0], ...messages }),
  )
}

function leaderOf(world: World): Machine {
  return world.leader ?? broken('the group has a leader')
}
