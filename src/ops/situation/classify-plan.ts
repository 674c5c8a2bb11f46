/** Classifies what the steps of a plan would cost. Pure. */
import type { Situation } from '../../health/advice/situation.ts'
import { keepsMajority } from '../deploy/absent-hosts.ts'
import type { Plan } from '../deploy/plan/plan.ts'
import { levelRises } from '../deploy/plan/plan-levels.ts'
import { configMarks, updatesIn } from '../deploy/plan/plan-marks.ts'
import { stepText } from '../deploy/plan/plan-text.ts'
import type { Desired, Facts, Step } from '../deploy/plan/steps.ts'
import { neighborsOf } from '../deployment/host-set.ts'
import type { Observation } from './observation.ts'
import { hostsIn, memberOf, placesOf } from './places.ts'

/** The steps that a canary plan may have. The others change a group's members or data, which a later deploy cannot undo. */
const REVERSIBLE: readonly Step['type'][] = [
  'record',
  'upload',
  'update',
  'place',
  'backup',
  'removeCaKey',
  'removeNameServer',
]

/** Finds a restart that its group cannot serve without. */
export function classifyRestarts(
  { absentHosts, allowsDowntime }: Desired,
  { steps, standbyHosts }: Plan,
): Situation {
  for (const { set, host, interrupts, isMove } of allowsDowntime ? [] : updatesIn(steps)) {
    const stopsVoter = interrupts.some(({ group }) => !standbyHosts?.get(group)?.includes(host))
    if (!stopsVoter || (isMove && set.sites !== undefined)) continue
    const absent = neighborsOf(set, host).filter((one) => absentHosts.includes(one))
    if (neighborsOf(set, host).length === 1)
      return stopsGroup(
        `${host} has the only member of its group, which stops serving during the restart`,
        [],
      )
    if (!isMove && absent.length > 0 && !keepsMajority(set, host, [...absent, host]))
      return stopsGroup(
        `without ${absentHosts.join(', ')}, the restart of ${host} stops its group for a moment`,
        absent,
      )
  }
  return {}
}

/** `canary` is the part of `whole` for one host. */
export function classifyCanary(
  whole: Plan,
  { steps, canary }: Plan,
  desired: Desired,
  facts: Facts,
): Situation {
  const lasting = whole.steps.find(({ type }) => !REVERSIBLE.includes(type))
  if (lasting !== undefined)
    return beyondCanary(`a canary only updates a host, but the plan has the step "${stepText(lasting)}"`)
  const host = canary?.host ?? updatesIn(steps)[0]?.host
  const [rise] = levelRises(desired, facts, steps)
  if (rise !== undefined)
    return beyondCanary(
      `the update of ${host} would raise the format level of ${rise.group}, which cannot be undone`,
    )
  if (
    canary !== undefined &&
    configMarks(updatesIn(steps), facts.hosts).some(({ type }) => type === 'deletesMessages')
  )
    return beyondCanary(
      `${host} would delete messages for its whole group as soon as it leads, which cannot be undone`,
    )
  return {}
}

/** For each group, the stopped members that a canary on `host` does not start. */
export function classifyStoppedBeside({ desired, facts }: Observation, host: string): Situation[] {
  return desired.deployment.sets.flatMap((set) =>
    set.groups.flatMap(({ name }): Situation | [] => {
      const hosts = hostsIn(placesOf(set, name, facts), 'stopped').filter((one) => one !== host)
      const fact = `${name} has stopped members on ${hosts.join(', ')}, and a canary starts only one host`
      return hosts.length === 0
        ? []
        : { plan: { is: 'beyond-canary', fact, hosts, member: memberOf(set, name) } }
    }),
  )
}

function stopsGroup(fact: string, absent: readonly string[]): Situation {
  return { plan: { is: 'stops-group', fact, absent } }
}

export function beyondCanary(fact: string): Situation {
  return { plan: { is: 'beyond-canary', fact } }
}
