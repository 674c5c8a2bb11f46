/** The operator of the node ring, who changes membership and leadership regardless of faults. */
import type { NodeId } from '../../../src/base/brand.ts'
import type { Prng } from '../../../src/base/prng.ts'
import { describeInput, votersOf } from '../../../src/raft/index.ts'
import type { NodeMember } from './node-member.ts'
import type { NodeWorld } from './node-world.ts'
import { changeFrom } from '../core/operator.ts'

/** The members of the newest committed configuration. */
export function currentMembers({ checker, founders, members }: NodeWorld): readonly NodeMember[] {
  const { configuration } = checker
  const ids: readonly NodeId[] =
    configuration === null ? founders : [...votersOf(configuration), ...configuration.learners]
  return [...members.values()].filter(({ id }) => ids.includes(id))
}

/** Requests a random membership change from the leader. The request may be invalid, and must then be refused. */
export function changeMembers(world: NodeWorld, prng: Prng): void {
  const leader = [...world.members.values()].find((member) => member.leads)
  if (leader === undefined) return
  const { configuration } = leader.status().configuration
  const asked = changeFrom(configuration, [...world.members.keys()], prng)
  world.note(leader, 21, `is asked for a ${describeInput(asked)}`)
  leader.server.requests.changeMembers(asked).then(
    ({ type }) => world.tally.add(`reached: members ${type}`),
    (error: unknown) => world.fail(error),
  )
}

/** Transfers leadership to a random member, or to the most up-to-date one. */
export function handOver(world: NodeWorld, prng: Prng): void {
  const leader = [...world.members.values()].find((member) => member.leads)
  if (leader === undefined) return
  const to = prng.chance(0.5) ? 0 : prng.pick([...world.members.keys()])
  world.note(leader, 22, `is told to let ${to === 0 ? 'another' : to} lead`)
  leader.handOver(to).then(
    ({ type }) => world.tally.add(`reached: leadership ${type}`),
    (error: unknown) => world.fail(error),
  )
}
