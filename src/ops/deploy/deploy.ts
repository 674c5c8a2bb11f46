/** Compares `deployment.yaml` with the hosts, reports the plan and carries it out. */
import { broken } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import { rootOf } from '../../dledger/membership/cluster-lineage.ts'
import { hostsOf } from '../deployment/deployment.ts'
import type { HostFile } from '../deployment/host-set.ts'
import { serverCommand } from '../program-path.ts'
import { clusterText } from '../record/check-directory.ts'
import { checkMounts } from '../record/check-mounts.ts'
import { type Claim, claimHosts } from '../record/claim-hosts.ts'
import { type DeploymentRecord, recordText } from '../record/deployment-record.ts'
import { confirmMoves, unfinishedMoves } from '../record/find-moves.ts'
import { removeDirectoryJournal, unfinishedRestore } from '../restore/restore-journal.ts'
import { canaryPlan, type CanaryResult, canaryResult } from './plan/canary.ts'
import { neededSecrets } from './certificates.ts'
import { checkHostsOf } from './release/check-hosts.ts'
import { confirmPlan } from './confirm-plan.ts'
import { type DeployedCluster, observeGroups, withoutReplaced } from './deployed-cluster.ts'
import { refreshDirectory } from './deployment-directory.ts'
import type { DeploymentPorts } from './deployment-ports.ts'
import { execute } from './execute.ts'
import { readFounded, recordFounded } from './founded-record.ts'
import { type HostFacts, observeHosts } from './observe.ts'
import { openDeployment, type OpenedDeployment, type OpenRequest, scopeOf } from './open-deployment.ts'
import { type Plan, plan } from './plan/plan.ts'
import { factsOf, refuse } from './plan/plan-group.ts'
import { levelRises } from './plan/plan-levels.ts'
import {
  configMarks,
  confirmMarks,
  type DescribedMark,
  describedMarks,
  type PlanMark,
  reportMarks,
  updatesIn,
} from './plan/plan-marks.ts'
import { planMoves } from './plan/plan-moves.ts'
import { changedLines, stepText } from './plan/plan-text.ts'
import type { Desired, Facts, FoundedState, HostStep, Move, Step } from './plan/steps.ts'

/** The optional fields have the names and the meanings of the options of `dledger deploy`. */
export interface DeployRequest extends OpenRequest {
  /** The limit on each wait for health. */
  readonly waitMs: number
  readonly yes?: boolean
  readonly canary?: boolean
  readonly renewCertificates?: boolean
  readonly allowDowntime?: boolean
  readonly allowDegraded?: boolean
  readonly allowDowngrade?: boolean
}

export interface DeployResult {
  readonly version: string
  /** The steps that ran, or that a dry run has planned. */
  readonly steps: readonly {
    readonly type: Step['type']
    readonly host: string | undefined
    readonly description: string
    readonly changes: readonly string[]
  }[]
  readonly marks: readonly DescribedMark[]
  /** Set if `--canary` has left steps for a later deploy. */
  readonly canary: CanaryResult | undefined
  readonly dryRun: boolean
  /** The revision of the deployment file, as the hosts record it. */
  readonly revision: number
  /** By group. */
  readonly clusterIds: Readonly<Record<string, string>>
}

interface Run extends OpenedDeployment {
  readonly request: DeployRequest
  readonly ports: DeploymentPorts
  readonly release: ReturnType<DeploymentPorts['readRelease']>
  readonly claim: Claim
  readonly cluster: DeployedCluster
  /** The hosts that have yet to get their new addresses. */
  readonly moves?: readonly Move[]
}

type Prepared = Plan &
  Pick<Desired, 'secrets'> &
  Pick<Facts, 'founded'> & { readonly marks: readonly PlanMark[] }

/** Unless the run is dry, resolves only when the hosts match the file and the cluster is healthy. A repeat continues. */
export async function deploy(request: DeployRequest, ports: DeploymentPorts): Promise<DeployResult> {
  const { dryRun = false } = request
  const release = ports.readRelease()
  const opened = await openDeployment(request, ports)
  using claim = await claimHosts(opened, request, scopeOf(opened, presentHosts(opened)), ports)
  refuseUnfinishedRestore(opened, claim)
  const moves = await confirmMoves(opened.deployment.sets, claim, ports.agent)
  using connected = ports.openCluster(opened.deployment, opened.security, moves)
  const cluster = withoutReplaced(connected, claim.proposed.replacedClusterIds)
  const run: Run = { ...opened, request, ports, release, claim, cluster }

  const first = await planAndApply({ ...run, moves }, claim.facts)
  const rest = first.isPartial && !dryRun ? await planAndApply(run, await observe(run)) : undefined
  const steps = [...first.steps, ...(rest?.steps ?? [])].map((step) => ({
    type: step.type,
    host: 'host' in step ? step.host : undefined,
    description: stepText(step),
    changes: changedLines(step),
  }))
  const clusterIds = Object.fromEntries(
    first.sets.flatMap(({ groups }) => groups.map(({ name, clusterId }) => [name, clusterId])),
  )
  const marks = describedMarks([...first.marks, ...(rest?.marks ?? [])])
  const canary = first.canary && canaryResult(first.canary)
  return {
    version: release.version,
    steps,
    marks,
    canary,
    dryRun,
    revision: claim.proposed.revision,
    clusterIds,
  }
}

/** Whether `deploy` has steps to run. Rejects if it cannot plan. */
export async function hasSteps(after: Omit<Run, 'request'>): Promise<boolean> {
  const request = { directory: after.directory, waitMs: 0, allowDowntime: true }
  const run = {
    ...after,
    request,
    cluster: withoutReplaced(after.cluster, currentRecord(after).replacedClusterIds),
  }
  const { steps } = await prepare(run, await observe(run))
  return steps.length > 0
}

function presentHosts({ deployment, absentHosts }: OpenedDeployment): string[] {
  return hostsOf(deployment).filter((host) => !absentHosts.includes(host))
}

function skippedHosts({ absentHosts, unlistedHosts }: OpenedDeployment): string[] {
  return [...absentHosts, ...unlistedHosts]
}

/** A disk can be unmounted while a question is open. */
async function observe(run: Run): Promise<Map<string, HostFacts>> {
  const facts = await observeHosts(run.deployment.sets, run.claim.agent, presentHosts(run))
  checkMounts(run.deployment.sets, facts, run.claim.proposed.mounts)
  return facts
}

/** The groups of an unfinished restore may have both old and restored members. */
function refuseUnfinishedRestore(
  { directory, absentHosts }: OpenedDeployment,
  { keeper, facts }: Claim,
): void {
  const journal = unfinishedRestore(directory, keeper.record?.unfinished.restore, facts)
  if (journal === undefined) return
  const absent = absentHosts.length === 0 ? '' : ` --without-host ${absentHosts.join(',')}`
  const command = `${serverCommand()} restore ${shellWord(directory)} ${journal.options}${absent}`
  throw new BrokerError('ILLEGAL_OPERATION', `a restore is unfinished: repeat "${command}"`)
}

/** The proposed record, or its successor once this run has written it. */
function currentRecord({ claim: { keeper, proposed } }: Pick<Run, 'claim'>): DeploymentRecord {
  return keeper.hasWritten && keeper.record !== undefined ? keeper.record : proposed
}

/** Includes the groups that the plan adopts. A new group gets its cluster id only from the run that founds it. */
function groupsOf({ sets, steps }: Plan): DeploymentRecord['groups'] {
  const isNew = (name: string): boolean => steps.some((step) => step.type === 'found' && step.group === name)
  const groups = sets.flatMap((set) => set.groups).filter(({ name }) => !isNew(name))
  return Object.fromEntries(groups.map(({ name, clusterId }) => [name, { clusterId, state: 'founded' }]))
}

/** The record for the start of a plan, with the cluster ids that the plan found. */
function recordOf(run: Run, { steps, sets, moves, founded, canary }: Prepared): DeploymentRecord {
  const record = currentRecord(run)
  const groups = sets
    .flatMap((set) => set.groups)
    .flatMap(({ name, clusterId }) => {
      const state = founded.get(name)
      return state === undefined ? [] : [[name, { clusterId, state }] as const]
    })
  const liveIds = groups.map(([, { clusterId }]) => rootOf(clusterId))
  return {
    ...record,
    groups: Object.fromEntries(groups),
    replacedClusterIds: record.replacedClusterIds.filter((id) => !liveIds.includes(id)),
    unfinished: {
      ...record.unfinished,
      restore: undefined,
      moves: unfinishedMoves(record, skippedHosts(run), moves),
      ...(steps.length > 0 && { deploy: true }),
      ...(canary && { canary: canary.host }),
    },
  }
}

async function planAndApply(run: Run, hosts: Facts['hosts']): Promise<Prepared> {
  const { dryRun = false, yes = false } = run.request
  const { operator } = run.ports
  let prepared = await prepare(run, hosts)
  const record = recordOf(run, prepared)
  if (prepared.steps.length > 0)
    operator.report(
      `Plan for ${clusterText({ ...record, groups: groupsOf(prepared) })}, revision ${record.revision}:`,
    )
  for (const [at, step] of prepared.steps.entries())
    operator.report([`${at + 1}. ${stepText(step)}`, ...changedLines(step)].join('\n     '))
  reportMarks(operator, prepared.marks)
  if (prepared.moves !== undefined)
    operator.report('Other changes are planned when the hosts have their new addresses.')
  else if (prepared.isPartial)
    operator.report('Changes of the standby site are planned when every group has a leader.')
  if (dryRun) await checkHostsOf(prepared.steps, { facts: hosts, operator, upload: undefined })
  if (dryRun) return prepared
  if (prepared.steps.length > 0 && !yes) prepared = await confirm(run, prepared)
  const upload = (host: string): Promise<void> => run.claim.agent.upload(host, run.release)
  await checkHostsOf(prepared.steps, { facts: hosts, operator, upload })
  await apply(run, prepared)
  return prepared
}

async function prepare(run: Run, hosts: Facts['hosts']): Promise<Prepared> {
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
  return { ...planned, marks, secrets: issued, founded: facts.founded }
}

/** The question can stay open for long, so the plan is derived again. Only its order may differ. */
async function confirm(run: Run, shown: Prepared): Promise<Prepared> {
  await confirmPlan(run.ports.operator, 'Carry out this plan?')
  await confirmMarks(run.ports.operator, shown.marks)
  const current = await prepare(run, await observe(run))
  const summary = ({ steps, marks }: Prepared): string =>
    steps
      .flatMap((step) => [stepText(step), ...changedLines(step)])
      .concat(marks.map(({ type, group }) => `${type} ${group}`))
      .sort()
      .join('\n')
  if (summary(current) !== summary(shown))
    refuse('the hosts have changed since the plan was printed; repeat the command')
  return current
}

async function apply(run: Run, prepared: Prepared): Promise<void> {
  const { directory, request, ports, claim, cluster, absentHosts } = run
  const { operator, clock } = ports
  using progress = operator.startProgress()
  // The issued keys exist nowhere else, so they are saved before a step can fail.
  refreshDirectory(directory, prepared.sets, prepared.secrets, clock.wall())
  await claim.keeper.write(recordOf(run, prepared))
  removeDirectoryJournal(directory)
  await execute(prepared, {
    cluster,
    clock,
    absentHosts,
    waitMs: request.waitMs,
    hasMoved: claim.formerHosts.size > 0,
    allowsDowntime: request.allowDowntime === true,
    allowsDegraded: request.allowDegraded === true,
    run: (step) => runOnHost(run, step),
    setAside: async (step) => {
      const path = await claim.agent.setAside(step)
      if (path !== undefined) operator.report(`${step.host}: the former data of ${step.group} is in ${path}`)
    },
    record: (group, state) => recordGroup(run, prepared, group, state),
    report: (line) => operator.report(line),
    waiting: (reason) => progress.update(`Waiting: ${reason}`),
  })
  if (prepared.canary !== undefined) return
  const moves = unfinishedMoves(currentRecord(run), skippedHosts(run))
  if (prepared.moves !== undefined) return await claim.keeper.setUnfinished({ moves })
  // A cluster that matches its file and is healthy has no operation left to finish.
  await claim.keeper.update(({ unfinished }) => ({
    unfinished: run.unlistedHosts.length > 0 ? { return: unfinished.return, moves } : { moves },
  }))
}

/** A replaced host is not in the file, so it is not locked. It gets the record, which an older copy of the directory finds there. */
async function runOnHost(run: Run, step: HostStep): Promise<void> {
  if (step.type !== 'retire') return run.claim.agent.run(step)
  await run.ports.agent.run(step)
  await run.ports.agent.writeRecord(step.host, recordText(currentRecord(run)))
}

async function recordGroup(
  { directory, claim }: Run,
  { sets }: Plan,
  name: string,
  state: FoundedState,
): Promise<void> {
  const { clusterId } =
    sets.flatMap(({ groups }) => groups).find((group) => group.name === name) ??
    broken('a plan records only its own groups')
  await claim.keeper.update(({ groups }) => ({ groups: { ...groups, [name]: { clusterId, state } } }))
  recordFounded(directory, name, state)
}
