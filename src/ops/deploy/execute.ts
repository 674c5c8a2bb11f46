/** Runs the steps of a plan in order, checks the groups around each restart, and stops at the first failure. */
import {
  type GroupVerdict,
  type MemberFacts,
  memberName,
  reportedProblems,
  silenceCause,
  operatingVerdict,
} from '../../health/status/status-facts.ts'
import { quorumOf } from '../../health/status/verdict/status-quorum.ts'
import { unreachable } from '../../base/assert.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { MemberList } from '../../rpc/generated/members-types.ts'
import { countText } from '../format.ts'
import { type RestartPorts, transfer } from '../restart/rolling-restart.ts'
import { brokerUnitOf, type HostSet, siteOf } from '../deployment/host-set.ts'
import { obstacleTo, pollUntil, withAdvice } from '../clients/status-wait.ts'
import { isOnHosts, obstacleWithout } from './absent-hosts.ts'
import { outdatedRecord, tryReaddress } from './plan/move-steps.ts'
import type { Plan } from './plan/plan.ts'
import { situationOf } from '../../health/findings/finding.ts'
import type { Situation } from '../../health/advice/situation.ts'
import { StalledError } from '../situation/admit.ts'
import { refusedForGood } from '../situation/classify-hosts.ts'
import { votingSites } from './plan/plan-sites.ts'
import { stepText } from './plan/plan-text.ts'
import { canSpare, impairedVoters, servingWithout } from './plan/spare-member.ts'
import { checkCredentials, type DeployedCluster } from './deployed-cluster.ts'
import type {
  Admission,
  Dismissal,
  FoundedState,
  HostStep,
  Member,
  Placement,
  Retirement,
  SetAside,
  Step,
  Update,
} from './plan/steps.ts'

/** Without steps, the groups get only the time to get over an election or a brief lag. */
const IDLE_WAIT_MS_MAX = 10_000

export interface Execution extends Pick<RestartPorts, 'clock' | 'report' | 'waiting'> {
  readonly cluster: DeployedCluster
  /** The limit on each wait. */
  readonly waitMs: number
  /** An earlier plan of this run has started members, so even an empty plan waits for `waitMs`. */
  readonly isContinuation?: boolean
  readonly allowsDowntime: boolean
  readonly allowsDegraded: boolean
  /** The hosts whose members may be missing from a healthy result. */
  readonly absentHosts: readonly string[]
  run(step: HostStep): Promise<unknown>
  setAside(step: SetAside): Promise<unknown>
  record(group: string, state: FoundedState): Promise<void>
}

/**
 * What keeps a step waiting. If the wait ends, a situation selects the advice, and `finalText` replaces `text`. A remedy
 * belongs only there, because every restart passes through states that would need one if they lasted.
 */
type Obstacle =
  string | { readonly text: string; readonly finalText?: string; readonly situation?: Situation } | undefined

/** Resolves when all steps have run and all groups are healthy. A partial plan waits only for leaders. Throws `StalledError`. */
export async function execute(plan: Plan, execution: Execution): Promise<void> {
  const { steps, moves, sets, canary, isPartial } = plan
  for (const [at, step] of steps.entries()) {
    // `checkHostsOf` has carried out the uploads.
    if (step.type === 'upload') continue
    execution.report(`[${at + 1}/${steps.length}] ${stepText(step)}`)
    try {
      const outdated = [...steps.slice(at), ...(canary?.deferred ?? [])].flatMap((one) =>
        one.type === 'update' ? one.interrupts : [],
      )
      await runStep(step, outdated, execution)
    } catch (cause) {
      const message = `${messageOf(cause)}\nStopped at step ${at + 1} of ${steps.length}.`
      throw new StalledError(
        'INCOMPLETE',
        message,
        cause instanceof StalledError ? cause.situation : {},
        cause,
      )
    }
  }
  // A plan of address changes does not wait for health, because the next plan may have to repair the cluster.
  if (moves !== undefined) return
  const names = sets.flatMap(({ groups }) => groups.map(({ name }) => name))
  const waitMs =
    steps.length === 0 && execution.isContinuation !== true
      ? Math.min(execution.waitMs, IDLE_WAIT_MS_MAX)
      : execution.waitMs
  const matching = canary
    ? 'the canary has the change'
    : `${isPartial ? 'one site matches' : 'the hosts match'} the file`
  await awaitGroups(
    { ...execution, waitMs },
    names,
    `${matching}, but the cluster is not healthy`,
    (group) => {
      if (isPartial && group.leaderId !== 0) return undefined
      const obstacle =
        obstacleWithout(execution.absentHosts, group) ??
        silentMember(group, sets, ({ endpoint }) => !isOnHosts(execution.absentHosts, endpoint))
      return obstacle && { text: obstacle, finalText: withAdvice(obstacle, group) }
    },
  )
}

/** `outdated`: the running members that the plan has yet to restart. */
async function runStep(
  step: Exclude<Step, { type: 'upload' }>,
  outdated: readonly Member[],
  execution: Execution,
): Promise<unknown> {
  switch (step.type) {
    case 'record':
      return execution.record(step.group, step.state)
    case 'setAside':
      return execution.setAside(step)
    case 'update':
      return update(step, outdated, execution)
    case 'admit':
      return admit(step, execution)
    case 'join':
      await awaitGroups(execution, step.groups, 'a new group cannot join', (group) =>
        isHalfJoined(group) ? undefined : unhealthy(group, execution),
      )
      return (await execution.cluster.join(step.groups)).forEach((warning) =>
        execution.report(`warning: ${warning}`),
      )
    case 'readdress':
      return awaitGroups(execution, [step.group], `member ${step.id} keeps its former addresses`, (group) =>
        tryReaddress(execution.cluster, group, step),
      )
    case 'relink':
      return awaitGroups(execution, step.groups, 'the groups have not found each other', outdatedRecord)
    case 'place':
      return place(step, execution)
    case 'retire':
    case 'dismiss':
      return release(step, execution)
    case 'found':
    case 'backup':
    case 'removeCaKey':
    case 'removeNameServer':
      return execution.run(step)
    default:
      return unreachable(step)
  }
}

/** A member that was stopped at the planning may have returned, and its group may depend on it by now. */
async function update(step: Update, outdated: readonly Member[], execution: Execution): Promise<unknown> {
  if (step.isMove && step.interrupts.length === 0) return execution.run(step)
  const { set, host, restarts } = step
  const stopped = set.groups.filter(
    ({ name, memberIds }) =>
      memberIds !== undefined &&
      restarts.includes(brokerUnitOf(set, name)) &&
      !step.interrupts.some(({ group }) => group === name),
  )
  const verdicts = stopped.length === 0 ? [] : await execution.cluster.check()
  const returned = stopped.flatMap(({ name, memberIds }) =>
    (verdicts.find(({ group }) => group === name)?.members ?? [])
      .filter(({ id, status }) => status !== undefined && id === memberIds?.[set.hosts.indexOf(host)])
      .map(({ id }) => ({ group: name, id })),
  )
  const interrupts = [...step.interrupts, ...returned]
  return interrupts.length === 0 ? execution.run(step) : restart({ ...step, interrupts }, outdated, execution)
}

/** A degraded group is updated if it can spare the member, because the update may be the remedy. */
async function restart(step: Update, outdated: readonly Member[], execution: Execution): Promise<void> {
  const names = step.interrupts.map(({ group }) => group)
  const idIn = ({ group }: GroupVerdict): number | undefined =>
    step.interrupts.find((one) => one.group === group)?.id
  const awaitSpare = async (): Promise<readonly GroupVerdict[]> =>
    execution.allowsDowntime
      ? (await execution.cluster.check()).filter(({ group }) => names.includes(group))
      : awaitGroups(
          execution,
          names,
          `${step.host} was not restarted`,
          (group) =>
            obstacleToStop(group, idIn(group), execution) ??
            (execution.allowsDegraded ? undefined : obstacleToSpread(group, idIn(group), outdated, step.set)),
        )
  const before = await awaitSpare()
  const led = before.filter((group) => group.leaderId === idIn(group))
  const ports = { clock: execution.clock, transfer: execution.cluster.transfer.bind(execution.cluster) }
  for (const group of led) {
    const [successor] = servingWithout(group.members, group.leaderId)
    if (successor !== undefined) await transfer(group, successor.id, ports)
  }
  if (led.length > 0) await awaitSpare()
  await execution.run(step)
  if (step.isMove) return
  const healthy = before.filter((group) => isHealthy(group, execution)).map(({ group }) => group)
  await awaitGroups(
    execution,
    healthy,
    `a group did not recover from the restart of ${step.host}`,
    (group) => {
      const obstacle =
        unhealthy(group, execution) ?? silentMember(group, [step.set], ({ id }) => id === idIn(group))
      return obstacle && { text: obstacle, finalText: withAdvice(obstacle, group) }
    },
  )
}

function obstacleToStop(group: GroupVerdict, id: number | undefined, execution: Execution): Obstacle {
  const own = quorumOf(group.members).voters.find((member) => member.id === id)
  if (own === undefined || canSpare(group.members, own, execution.absentHosts)) return undefined
  const reason = obstacleTo('healthy', [group]) ?? `${group.group} cannot spare ${memberName(own)}`
  const text = `${reason}, so a restart could stop the group`
  return { text, situation: { plan: { is: 'cannot-spare', fact: text } } }
}

/** Rule: a change reaches no member without problems while a member that already has the change reports one. */
function obstacleToSpread(
  verdict: GroupVerdict,
  id: number | undefined,
  outdated: readonly Member[],
  set: HostSet,
): Obstacle {
  const { group, members } = verdict
  const problemsOf = (member: MemberFacts): string[] => reportedProblems(verdict, member.id)
  const own = members.find((member) => member.id === id)
  if (own?.status === undefined || problemsOf(own).length > 0) return undefined
  if (impairedVoters(members).includes(own)) return undefined
  const isUpdated = (member: MemberFacts): boolean =>
    !outdated.some((one) => one.group === group && one.id === member.id)
  const [problem = silentMember(verdict, [set], isUpdated)] = quorumOf(members)
    .voters.filter(isUpdated)
    .flatMap(problemsOf)
  const fact = `the change may have degraded ${group}: ${problem}`
  return problem && { text: fact, situation: { plan: { is: 'spreads-fault', fact } } }
}

/** Each standby catches up before the next is added, so that the next one copies the log within its site. */
function admit(step: Admission, execution: Execution): Promise<unknown> {
  const { cluster } = execution
  const isVoter = step.standbySite === undefined
  const site = siteOf(step.set, step.host)
  let neededIndex: number | undefined
  const failure = `member ${step.id} is not a ${isVoter ? 'voter' : 'standby'} yet`
  return changeMembers(execution, step, failure, async (group, list) => {
    if (site !== undefined && votingSites(step.set, list).includes(site) !== isVoter) throw switched()
    if (group.members.some(({ id, status }) => id === step.id && status?.role === 'refused'))
      throw refused(step)
    neededIndex ??= list.lastIndex
    const member = list.members.find(({ id }) => id === step.id)
    const isCaughtUp = (member?.matchIndex ?? -1) >= neededIndex
    if (member === undefined) await cluster.admit(group, step)
    else if (isVoter && member.standby && member.replaces === 0 && isCaughtUp)
      await cluster.promote(group, step.id)
    const hasRole = isVoter ? member?.role === 'voter' : isCaughtUp
    if (hasRole && list.members.every(({ id }) => id !== step.oldId)) return undefined
    return `member ${step.id} of ${step.group} has ${member?.matchIndex ?? 0} of ${countText(list.lastIndex, 'entry', 'entries')}`
  })
}

function place(step: Placement, execution: Execution): Promise<unknown> {
  return changeMembers(execution, step, `member ${step.id} has no site yet`, async (group) => {
    await execution.cluster.place(group, step)
    return undefined
  })
}

/** Rule: a member that a switch has made a voter since the planning is neither disabled nor removed. */
function release(step: Dismissal | Retirement, execution: Execution): Promise<unknown> {
  return changeMembers(execution, step, `member ${step.id} was not removed`, async (group, { members }) => {
    if (members.some(({ id, role }) => id === step.id && role === 'voter')) throw switched()
    if (step.type === 'dismiss') await execution.cluster.remove(group, step.id)
    else
      await execution
        .run(step)
        .catch((error: unknown) =>
          execution.report(
            `warning: if ${step.host} still exists, disable its dledger units. ${messageOf(error)}`,
          ),
        )
    return undefined
  })
}

/** Repeats `attempt` with the committed membership until no obstacle is left. */
function changeMembers(
  execution: Execution,
  { group: name }: Member,
  failure: string,
  attempt: (group: GroupVerdict, list: MemberList) => Promise<Obstacle>,
): Promise<unknown> {
  return awaitGroups(execution, [name], failure, async (group) => {
    const list = await execution.cluster.list(group)
    return list?.committed === true
      ? attempt(group, list)
      : `${name} has no leader, or is changing its members`
  })
}

function refused({ set, group, host }: Admission): StalledError {
  const situation = refusedForGood(set, group, host)
  return new StalledError('ILLEGAL_OPERATION', situation.members?.fact ?? '', situation)
}

function switched(): BrokerError {
  return new BrokerError('ILLEGAL_OPERATION', 'the active site has changed since the plan was made')
}

/** The health of a group leaves out its standbys, so the members that `sets` keep are checked separately. */
function silentMember(
  { group, members }: GroupVerdict,
  sets: readonly HostSet[],
  matters: (member: MemberFacts) => boolean = () => true,
): string | undefined {
  const kept = sets.flatMap(({ groups }) => groups).find(({ name }) => name === group)?.memberIds ?? []
  const silent = members.filter(matters).find(({ id, status }) => status === undefined && kept.includes(id))
  return silent && `${memberName(silent)} of ${group} does not answer: ${silent.error}`
}

/** An interrupted join can leave a group degraded until the join is repeated. */
function isHalfJoined(group: GroupVerdict): boolean {
  const { members, findings } = group
  const isRecordedElsewhere = findings.some(({ code }) => code === 'record-missing')
  return (
    operatingVerdict(group) === 'degraded' &&
    members.every(
      ({ status }) => status !== undefined && (isRecordedElsewhere || status.brokerGroups.length > 0),
    )
  )
}

function unhealthy(group: GroupVerdict, { absentHosts }: Execution): string | undefined {
  return obstacleWithout(absentHosts, group)
}

/** Unlike `unhealthy`, this ignores the setup that a new or upgraded group has yet to finish. */
function isHealthy(group: GroupVerdict, execution: Execution): boolean {
  return operatingVerdict(group) === 'healthy' || unhealthy(group, execution) === undefined
}

/** Returns the named groups from one check in which none has an obstacle. Throws TIMEOUT with `failure` otherwise. */
async function awaitGroups(
  execution: Execution,
  names: readonly string[],
  failure: string,
  obstacleOf: (group: GroupVerdict, all: readonly GroupVerdict[]) => Obstacle | Promise<Obstacle>,
): Promise<readonly GroupVerdict[]> {
  const check = async (): Promise<readonly GroupVerdict[] | StalledError> => {
    const all = await execution.cluster.check()
    checkCredentials(all)
    for (const name of names) {
      const group = all.find((one) => one.group === name)
      const causes = all.filter((one) => one.group === '').flatMap((one) => silenceCause(one) ?? [])
      const obstacle =
        group === undefined
          ? [`no member of ${name} answers this machine`, ...causes].join('; ')
          : await obstacleOf(group, all)
      if (obstacle === undefined) continue
      const {
        text,
        finalText = text,
        situation = {},
      } = typeof obstacle === 'string' ? { text: obstacle } : obstacle
      execution.waiting(text)
      const reported = all.flatMap(({ findings }) => findings.map(situationOf))
      const { cluster } = reported.find((one) => one?.cluster?.is === 'unjoined') ?? {}
      const { lineage } = reported.find((one) => one?.lineage?.is === 'superseded') ?? {}
      return new StalledError('TIMEOUT', `${failure}: ${finalText}`, { lineage, ...situation, cluster })
    }
    return all.filter(({ group }) => names.includes(group))
  }
  const last = await pollUntil(
    check,
    (result) => !(result instanceof StalledError),
    execution.waitMs,
    execution.clock,
  )
  if (last instanceof StalledError) throw last
  return last
}
