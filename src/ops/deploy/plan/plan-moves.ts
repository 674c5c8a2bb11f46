/**
 * The plan for hosts that have new addresses. It needs no leader, and changes as few hosts as it can; a second plan does the rest.
 * Rule: the record lists the moves until the last step has run, because a group without a leader cannot show its log. Pure.
 */
import { broken } from '../../../base/assert.ts'
import { majorityOf } from '../../../health/status/verdict/status-quorum.ts'
import {
  brokerUnitOf,
  endpointOf,
  type Group,
  type HostSet,
  memberConfigPathOf,
  neighborsOf,
} from '../../deployment/host-set.ts'
import { factsOf, withInstalledIds } from '../installed-members.ts'
import type { Plan } from './plan.ts'
import { afterUpdate, planHost } from './plan-host.ts'
import type { Desired, Facts, Member, Move, Readdress, Step, Update } from './steps.ts'

interface HostPlan {
  readonly secrets: Update
  readonly update: Update
  readonly addresses: readonly Readdress[]
}

export function planMoves(desired: Desired, facts: Facts, moves: readonly Move[]): Plan {
  const { deployment, release } = desired
  const sets = deployment.sets.map((set) => withInstalledIds(set, facts.hosts))
  const moved = sets.filter((set) => moves.some(({ host }) => set.hosts.includes(host)))

  const hosts = moved.flatMap((set) => [
    ...planNeededVoters(desired, set, moves, facts),
    ...moves
      .filter(({ host }) => set.hosts.includes(host))
      .map((move) => planMove(desired, set, move, facts)),
  ])
  const down = hosts.filter(({ update }) => update.interrupts.length === 0)
  const serving = hosts.filter((one) => !down.includes(one))
  const late = lateAddresses(down, serving, facts)
  const groups = moved.flatMap((set) => runningGroups(set, facts).map(({ name }) => name))
  const steps: Step[] = [
    ...hosts
      .map(({ update }) => update)
      .filter(({ host }) => factsOf(facts, host).program !== release.program)
      .map(({ host }): Step => ({ type: 'upload', host, version: release.version })),
    ...hosts.map(({ secrets }) => secrets),
    // A group may need all of these members for the majority that records their addresses.
    ...down.map(({ update }) => update),
    ...down.flatMap(({ addresses }) => addresses.filter((one) => !late.includes(one))),
    ...serving.flatMap(({ update, addresses }) => [
      update,
      ...addresses.filter((one) => !late.includes(one)),
    ]),
    ...late,
    ...(groups.length > 1 ? [{ type: 'relink', groups } as const] : []),
  ]
  return { steps: steps.filter((step) => !isEmpty(step)), sets, isPartial: true, moves }
}

/** The addresses in the groups that can elect a leader only after a restart on a host that serves another group. */
function lateAddresses(down: readonly HostPlan[], serving: readonly HostPlan[], facts: Facts): Readdress[] {
  const isLate = ({ group }: Readdress, { set, host }: Update): boolean => {
    const restartsMember = ({ update }: HostPlan): boolean =>
      update.restarts.includes(brokerUnitOf(set, group))
    return (
      !hasLeader(group, facts) &&
      serving.some(restartsMember) &&
      down.filter(restartsMember).length < majorityOf(neighborsOf(set, host).length)
    )
  }
  return [...down, ...serving].flatMap(({ update, addresses }) =>
    addresses.filter((one) => isLate(one, update)),
  )
}

function planMove(desired: Desired, set: HostSet, { host, former, hasBoth }: Move, facts: Facts): HostPlan {
  const own = factsOf(facts, host)
  const issued = secretsUpdate(desired, set, host)
  // A member without data is replaced by the second plan.
  const groups = set.groups.filter(({ name }) => own.identities.has(name))
  const whole = planHost(
    set,
    host,
    afterUpdate(own, issued),
    desired.release.program,
    groups.map(({ name }) => name),
  )
  const interrupts = whole.interrupts.filter((member) => hasBoth || isServing(member, facts))
  const addresses = groups.map(
    ({ name, ports }): Readdress => ({
      type: 'readdress',
      host,
      former,
      group: name,
      id: own.identities.get(name)?.memberId ?? broken('a moved member has data'),
      peerEndpoint: endpointOf(host, ports.peer),
      clientEndpoint: endpointOf(host, ports.client),
    }),
  )
  const restarts = restartsOf(
    whole,
    groups.map(({ name }) => name).filter((name) => !hasLeader(name, facts)),
  )
  return { secrets: issued, update: { ...whole, restarts, interrupts, isMove: true }, addresses }
}

/**
 * If neither the moved members of a group nor the others that run are a majority, no leader can record the new addresses.
 * The others then learn them from their configuration, at a restart.
 */
function planNeededVoters(desired: Desired, set: HostSet, moves: readonly Move[], facts: Facts): HostPlan[] {
  const isMoved = (host: string): boolean => moves.some((move) => move.host === host)
  const holds = (host: string, group: string): boolean =>
    facts.hosts.get(host)?.identities.has(group) === true
  return set.hosts.flatMap((host): HostPlan[] => {
    if (isMoved(host)) return []
    const neighbors = neighborsOf(set, host)
    const held = set.groups.map(({ name }) => name).filter((name) => holds(host, name))
    const stalled = held.filter((name) => {
      const holders = neighbors.filter((one) => holds(one, name))
      const movedCount = holders.filter(isMoved).length
      const running = holders.filter((one) => factsOf(facts, one).active.has(brokerUnitOf(set, name)))
      const largestPart = Math.max(movedCount, running.filter((one) => !isMoved(one)).length)
      return !hasLeader(name, facts) && movedCount > 0 && largestPart < majorityOf(neighbors.length)
    })
    if (stalled.length === 0) return []
    const whole = planHost(set, host, factsOf(facts, host), desired.release.program, held)
    const interrupts = whole.interrupts.filter((member) => isServing(member, facts))
    const restarts = restartsOf(whole, stalled)
    const secrets = secretsUpdate(desired, set, host)
    return [{ secrets, update: { ...whole, restarts, interrupts, isMove: true }, addresses: [] }]
  })
}

function secretsUpdate({ secrets }: Desired, set: HostSet, host: string): Update {
  const files = (secrets.get(host) ?? []).map((file) => ({ ...file, before: undefined }))
  return { type: 'update', host, set, files, program: undefined, restarts: [], enables: [], interrupts: [] }
}

/** A member of a `stalled` group learns the addresses of its peers only from its configuration, which it reads at a start. */
function restartsOf({ set, files, restarts }: Update, stalled: readonly string[]): string[] {
  const outdated = stalled.filter((name) => files.some(({ path }) => path === memberConfigPathOf(set, name)))
  return [...new Set([...restarts, ...outdated.map((name) => brokerUnitOf(set, name))])]
}

function hasLeader(group: string, { groups }: Facts): boolean {
  return (groups.get(group)?.list?.leaderId ?? 0) !== 0
}

function runningGroups(set: HostSet, { hosts }: Facts): Group[] {
  return set.groups.filter(({ name }) => set.hosts.some((host) => hosts.get(host)?.identities.has(name)))
}

/** A process that its leader cannot reach serves no client, so its restart needs no check. */
function isServing({ group, id }: Member, { groups }: Facts): boolean {
  const list = groups.get(group)?.list
  return (
    list !== undefined && (list.leaderId === id || list.members.some((one) => one.id === id && one.connected))
  )
}

function isEmpty(step: Step): boolean {
  return (
    step.type === 'update' &&
    step.program === undefined &&
    step.files.length + step.restarts.length + step.enables.length === 0
  )
}
