/** Gathers the facts and the secrets that a plan needs, and derives the plan. */
import type { HostFile } from '../deployment/host-set.ts'
import { hostOf } from '../hosts/ssh-template.ts'
import { neededSecrets } from './certificates.ts'
import { currentRecord, type Prepared, type Run } from './deploy-run.ts'
import { observeGroups } from './deployed-cluster.ts'
import { readFounded } from './founded-record.ts'
import { canaryPlan } from './plan/canary.ts'
import { factsOf } from './plan/plan-group.ts'
import { levelRises } from './plan/plan-levels.ts'
import { configMarks, updatesIn } from './plan/plan-marks.ts'
import { planMoves } from './plan/plan-moves.ts'
import { plan } from './plan/plan.ts'
import type { Facts, Step } from './plan/steps.ts'

export async function prepare(run: Run, hosts: Facts['hosts']): Promise<Prepared> {
  const { directory, deployment, security, request, ports, release, cluster, absentHosts, moves = [] } = run
  const { groups: recorded, replacedClusterIds, unfinished } = currentRecord(run)
  const facts = {
    hosts,
    groups: await observeGroups(cluster),
    founded: new Map([
      ...readFounded(directory),
      ...Object.entries(recorded).map(([name, { state }]) => [name, state] as const),
    ]),
    replacedClusterIds,
  }
  for (const [group, { reasons }] of facts.groups)
    for (const reason of reasons) ports.operator.note(`warning: ${group}: ${reason}`)
  const options = {
    directory,
    tlsNames: deployment.tlsNames,
    administrator: security?.credentials,
    replacesFirstUser:
      facts.groups.size > 0 || [...facts.hosts.values()].every(({ identities }) => identities.size === 0),
    renewsAll: request.renewCertificates === true,
    nowMs: ports.clock.wall(),
  }
  const secrets = new Map<string, HostFile[]>()
  for (const set of deployment.sets) {
    for (const host of set.hosts.filter((one) => !absentHosts.includes(one))) {
      const move = moves.find((one) => one.host === host)
      if (moves.length > 0 && move === undefined) continue
      // A running member is reached at its former address until it restarts.
      const tlsNames = [...options.tlsNames, ...(move?.hasBoth === true ? [move.former] : [])]
      secrets.set(host, await neededSecrets(set, host, factsOf(facts, host), { ...options, tlsNames }))
    }
  }
  const desired = {
    deployment,
    release,
    secrets,
    absentHosts,
    allowsDowntime: request.allowDowntime === true,
    allowsDowngrade: request.allowDowngrade === true,
  }
  const whole = moves.length > 0 ? planMoves(desired, facts, moves) : plan(desired, facts)
  const planned = request.canary === true ? canaryPlan(whole, desired, facts, unfinished.canary) : whole
  const marks = [
    ...configMarks(updatesIn(planned.steps), hosts),
    ...levelRises(desired, facts, planned.steps),
  ]
  const issued = new Map([...secrets].filter(([host]) => host === (planned.canary?.host ?? host)))
  const formerVoters = formerVotersOf(facts, planned.steps, unfinished.formerVoters)
  return { ...planned, marks, secrets: issued, founded: facts.founded, formerVoters }
}

/** The new file replaces the record's before the hosts are replaced, and a restore in between must still find them. */
function formerVotersOf(
  { groups }: Facts,
  steps: readonly Step[],
  recorded: Prepared['formerVoters'],
): Prepared['formerVoters'] {
  const found = steps.flatMap((step) => {
    if (step.type !== 'retire') return []
    const voters = groups.get(step.group)?.list?.members.filter(({ role }) => role !== 'learner') ?? []
    const hosts = voters.map(({ clientEndpoint }) => hostOf(clientEndpoint))
    return hosts.includes(step.host) ? [[step.group, hosts] as const] : []
  })
  return found.length === 0 ? recorded : { ...recorded, ...Object.fromEntries(found) }
}
