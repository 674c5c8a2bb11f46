/** Reduces a plan to the steps of one host, for `deploy --canary`. Pure. */
import { hostsOf } from '../../deployment/deployment.ts'
import { hostOf } from '../../hosts/ssh-template.ts'
import type { Plan } from './plan.ts'
import { refuse } from './plan-group.ts'
import { levelRises } from './plan-levels.ts'
import { configMarks, updatesIn } from './plan-marks.ts'
import { stepText } from './plan-text.ts'
import type { Canary, Desired, Facts, Step, Update } from './steps.ts'

/** The steps that a canary plan may have. The others change a group's members or data, which a later deploy cannot undo. */
const ACCEPTED: readonly Step['type'][] = ['record', 'upload', 'update', 'place', 'backup', 'removeCaKey']

/**
 * `recorded` is the canary of the unfinished deploy, which stays the canary, so a repeat reaches no second host. The result
 * has no `canary` if no step is left for later. Throws ILLEGAL_OPERATION if the steps could not be undone.
 */
export function canaryPlan(whole: Plan, desired: Desired, facts: Facts, recorded: string | undefined): Plan {
  const lasting = whole.steps.find(({ type }) => !ACCEPTED.includes(type))
  if (lasting !== undefined)
    refuse(
      `a canary only updates a host, but the plan has the step "${stepText(lasting)}". Deploy without --canary.`,
    )
  const present = hostsOf(desired.deployment).filter((one) => !desired.absentHosts.includes(one))
  const host = present.find((one) => one === recorded) ?? firstHost(whole.steps, facts)
  if (host === undefined) return whole
  const isKept = (step: Step): boolean =>
    step.type === 'record' || ((step.type === 'upload' || step.type === 'update') && step.host === host)
  const [steps, deferred] = [whole.steps.filter(isKept), whole.steps.filter((step) => !isKept(step))]
  const [rise] = levelRises(desired, facts, steps)
  if (rise !== undefined)
    refuse(
      `the update of ${host} would raise the format level of ${rise.group}, which cannot be undone. Deploy without --canary.`,
    )
  if (
    deferred.length > 0 &&
    configMarks(updatesIn(steps), facts.hosts).some(({ type }) => type === 'deletesMessages')
  )
    refuse(
      `${host} would delete messages for its whole group as soon as it leads, which cannot be undone. Deploy without --canary.`,
    )
  return deferred.length === 0 ? whole : { ...whole, steps, isPartial: false, canary: { host, deferred } }
}

/** The canary as `--json` prints it. */
export function canaryResult({ host, deferred }: Canary): CanaryResult {
  const hosts = deferred.flatMap((step) => ('host' in step && step.host !== host ? step.host : []))
  return { host, remainingHosts: [...new Set(hosts)].sort() }
}

export interface CanaryResult {
  readonly host: string
  readonly remainingHosts: readonly string[]
}

/** The first of the plan's hosts that lead the fewest groups. A standby serves no clients, so it would prove little. */
function firstHost(steps: readonly Step[], { groups }: Facts): string | undefined {
  const standbyHosts = [...groups.values()]
    .flatMap(({ list }) => list?.members ?? [])
    .flatMap(({ standby, clientEndpoint }) => (standby ? hostOf(clientEndpoint) : []))
  const updates = updatesIn(steps)
  const ledCount = ({ interrupts }: Update): number =>
    interrupts.filter(({ group, id }) => groups.get(group)?.list?.leaderId === id).length
  const restarting = updates
    .filter(({ restarts }) => restarts.length > 0)
    .sort((a, b) => ledCount(a) - ledCount(b))
  return (restarting.find(({ host }) => !standbyHosts.includes(host)) ?? restarting[0] ?? updates[0])?.host
}
