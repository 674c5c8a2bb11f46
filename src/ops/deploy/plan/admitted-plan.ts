/** Classifies, asks the table, and only then plans. Rule: the planners have no other caller, and refuse nothing. */
import { neighborsOf } from '../../deployment/host-set.ts'
import { admit, type Intent, refuseInput } from '../../situation/admit.ts'
import { classifyDeployment } from '../../situation/classify-deployment.ts'
import type { Observation } from '../../situation/observation.ts'
import { classifyCanary, classifyRestarts } from '../../situation/classify-plan.ts'
import { canaryPlan } from './canary.ts'
import { planMoves } from './plan-moves.ts'
import { plan, type Plan } from './plan.ts'

/** With `canary`, the plan is for one host: the recorded one, if there is one. Throws `AdvisedError`. */
export function admittedPlan(
  intent: Intent,
  observation: Observation,
  canary?: { readonly recorded: string | undefined },
): Plan {
  const { desired, facts, moves } = observation
  admit(intent, ...classifyDeployment(observation))
  checkFindable(observation)
  const whole = moves.length > 0 ? planMoves(desired, facts, moves) : plan(desired, facts)
  const planned = canary === undefined ? whole : canaryPlan(whole, desired, facts, canary.recorded)
  admit(
    intent,
    classifyRestarts(desired, whole),
    canary ? classifyCanary(whole, planned, desired, facts) : {},
  )
  return planned
}

/** Only a name server tells the other groups where a group is whose members have all moved. */
function checkFindable({
  desired: {
    deployment: { sets },
  },
  moves,
}: Observation): void {
  if (sets[0].nameServers?.length !== 0) return
  if (sets[0].joins === undefined && sets.flatMap(({ groups }) => groups).length === 1) return
  const isMoved = (host: string): boolean => moves.some((move) => move.host === host)
  const moved = sets.find((set) => set.hosts.some((host) => neighborsOf(set, host).every(isMoved)))
  if (moved !== undefined)
    refuseInput(
      `all members of ${moved.groups[0].name} have new addresses, which the other broker groups can learn only from a name server. Deploy without "nameServers: []", and add that key again afterwards.`,
    )
}
