/**
 * The fault schedule of the core ring: a series of periods with a few faults each. About one in four has none. Only the
 * faults enabled for the seed occur.
 */
import type { Prng } from '../../../src/base/prng.ts'
import type { StateMachine } from '../../../src/base/state-machine.ts'
import type { Member } from './member.ts'
import { actOnce } from './operator.ts'
import type { Fault } from './settings.ts'
import type { World } from './world.ts'

/** Faults that are counted when chosen. The others are counted where they take effect. */
const COUNTED_FAULTS: Partial<Record<Fault, string>> = {
  gone: 'false report of a member exit',
  stuckDisk: 'stalled disk',
  linkVerdicts: 'false verdict on a link',
}

/** Schedules faults from now until `end`. */
export function scheduleFaults<Reply, Machine extends StateMachine<Reply>>(
  world: World<Reply, Machine>,
  prng: Prng,
  end: number,
): void {
  const next = world.now + prng.below(900, 60)
  world.network.heal()
  world.linkVerdicts.clear()
  const isFaultFree = prng.chance(0.25)
  world.network.isFaulty = !isFaultFree
  if (!isFaultFree)
    for (const fault of world.settings.faults) if (prng.chance(0.5)) strike(world, prng, fault, next)
  if (next < end) world.at(next, () => scheduleFaults(world, prng, end))
}

function strike<Reply, Machine extends StateMachine<Reply>>(
  world: World<Reply, Machine>,
  prng: Prng,
  fault: Fault,
  end: number,
): void {
  const members = [...world.members.values()]
  const one = pickMember(members, prng)
  const name = COUNTED_FAULTS[fault]
  if (name !== undefined) world.tally.add(`fault: ${name}`)
  if (fault === 'partition') {
    const side = new Set(members.filter(() => prng.chance(0.5)))
    if (prng.chance(0.3)) parts(world, prng, side)
    else if (prng.chance(0.5)) for (const member of members) if (member !== one) side.delete(member)
    for (const from of members) {
      for (const to of members) if (side.has(from) !== side.has(to)) world.network.cut(from.id, to.id)
    }
    if (side.size > 0 && side.size < members.length) world.tally.add('fault: partition')
  } else if (fault === 'oneWay') {
    const other = prng.pick(members)
    const whole = prng.chance(0.5)
    for (const member of members) if (whole || member === other) world.network.cut(one.id, member.id)
    if (whole ? members.length > 1 : other !== one) world.tally.add('fault: one-way partition')
  } else if (fault === 'crash') {
    const victims = prng.chance(0.15) ? members : [one]
    for (const victim of victims) {
      if (!victim.node.isUp) continue
      world.crash(victim)
      world.tally.add('fault: loss of power')
      world.at(world.now + prng.below(end - world.now, 10), () => world.restart(victim))
    }
  } else if (fault === 'gone') {
    // A false report that a live member is gone. It may also be isolated, and still consider itself the leader.
    const isCut = prng.chance(0.5)
    for (const member of members) {
      if (member === one) continue
      world.reportGone(member, one.id)
      if (!isCut) continue
      world.network.cut(one.id, member.id)
      world.network.cut(member.id, one.id)
    }
  } else if (fault === 'linkVerdicts') {
    const blamed = (): Member<Reply, Machine>['id'][] => [prng.chance(0.8) ? one.id : prng.pick(members).id]
    for (const { id } of members) world.linkVerdicts.set(id, { impaired: blamed(), onProbation: blamed() })
  } else if (fault === 'stuckDisk') {
    world.stick(one, world.now + prng.below(end - world.now, 10))
  }
}

/** Chooses the worst partition for a membership change: old voters against new ones, the leader on either side. */
function parts<Reply, Machine extends StateMachine<Reply>>(
  world: World<Reply, Machine>,
  prng: Prng,
  side: Set<Member<Reply, Machine>>,
): void {
  const { configuration } = world.checker
  for (const member of world.members.values()) {
    const isOld =
      configuration === null
        ? member.id <= world.settings.nodeCount
        : configuration.voters.includes(member.id)
    if (isOld && !(member.leads && prng.chance(0.5))) side.add(member)
    else side.delete(member)
  }
  // An operator would replace the members that appear dead.
  world.at(world.now + prng.below(40), () => actOnce(world, prng))
}

/** A random member, biased towards the leader. */
function pickMember<Reply, Machine extends StateMachine<Reply>>(
  members: readonly Member<Reply, Machine>[],
  prng: Prng,
): Member<Reply, Machine> {
  const leaders = members.filter((member) => member.leads)
  return leaders.length > 0 && prng.chance(0.5) ? prng.pick(leaders) : prng.pick(members)
}
