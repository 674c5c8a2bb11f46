/** Compares `deployment.yaml` with the hosts, reports the plan and carries it out. */
import { BrokerError } from '../../base/errors.ts'
import { clusterText } from '../record/own-record.ts'
import { claimHosts } from '../record/claim-hosts.ts'
import type { DeploymentRecord } from '../record/deployment-record.ts'
import { observeMoves } from '../record/find-moves.ts'
import { classifyJournal } from '../restore/classify-journal.ts'
import { apply, recordOf } from './apply-plan.ts'
import { confirmPlan } from './confirm-plan.ts'
import {
  currentRecord,
  type DeployRequest,
  observe,
  type Prepared,
  presentHosts,
  type Run,
} from './deploy-run.ts'
import { withoutReplaced } from './deployed-cluster.ts'
import type { DeploymentPorts } from './deployment-ports.ts'
import { openDeployment, scopeOf } from './open-deployment.ts'
import { type CanaryResult, canaryResult } from './plan/canary.ts'
import { confirmMarks, type DescribedMark, describedMarks, reportMarks } from './plan/plan-marks.ts'
import { changedLines, stepText } from './plan/plan-text.ts'
import type { Plan } from './plan/plan.ts'
import type { Facts, Step } from './plan/steps.ts'
import { observeDeployment, prepare } from './prepare-plan.ts'
import { checkHostsOf } from './release/check-hosts.ts'
import { admit, failure, type Intent, intentOf, StalledError } from '../situation/admit.ts'
import { advising } from '../situation/advising.ts'
import { classifyLeaderless } from '../situation/classify-deployment.ts'
import { beyondCanary, classifyStoppedBeside } from '../situation/classify-plan.ts'
import { rethrowInvariant } from '../../base/assert.ts'

/** A change of addresses, the start of one site, and the rest. */
const PLANS_MAX = 3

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

/** Unless the run is dry, resolves only when the hosts match the file and the cluster is healthy. A repeat continues. */
export function deploy(request: DeployRequest, ports: DeploymentPorts): Promise<DeployResult> {
  const intent = intentOf('deploy', request)
  return advising(intent, () => runDeploy(intent, request, ports))
}

async function runDeploy(
  intent: Intent,
  request: DeployRequest,
  ports: DeploymentPorts,
): Promise<DeployResult> {
  const { dryRun = false } = request
  const release = ports.readRelease()
  const opened = await openDeployment(intent, request, ports)
  using claim = await claimHosts(opened, request, scopeOf(opened, presentHosts(opened)), ports)
  const moves = await observeMoves(opened.deployment.sets, claim, ports.agent, opened.goneHosts)
  admit(intent, classifyJournal(opened, claim), ...moves.map(({ situation }) => situation))
  using connected = ports.openCluster(opened.deployment, opened.security, moves)
  const cluster = withoutReplaced(connected, claim.proposed.replacedClusterIds)
  const run: Run = { ...opened, deployment: claim.deployment, request, ports, release, claim, cluster }

  const first = await planAndApply({ ...run, moves }, claim.facts)
  const plans = [first]
  const needsAnother = (): boolean => !dryRun && plans.at(-1)?.isPartial === true
  while (needsAnother()) {
    if (plans.length === PLANS_MAX)
      await diagnose(
        run,
        first,
        new StalledError('INCOMPLETE', 'a group still has no leader that answers', {}),
      )
    plans.push(await planAndApply({ ...run, isContinuation: true }, await observe(run)))
  }
  const steps = plans
    .flatMap((one) => one.steps)
    .map((step) => ({
      type: step.type,
      host: 'host' in step ? step.host : undefined,
      description: stepText(step),
      changes: changedLines(step),
    }))
  const clusterIds = Object.fromEntries(
    first.sets.flatMap(({ groups }) => groups.map(({ name, clusterId }) => [name, clusterId])),
  )
  const marks = describedMarks(plans.flatMap((one) => one.marks))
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
    intent: { ...after.intent, verb: 'deploy' as const },
    cluster: withoutReplaced(after.cluster, currentRecord(after).replacedClusterIds),
  }
  const { steps } = await prepare(run, await observe(run))
  return steps.length > 0
}

/** Observes the deployment again, because a missing leader explains a failure better than the step that has met it. */
async function diagnose(run: Run, { canary }: Prepared, error: StalledError): Promise<never> {
  const observed = await observe(run)
    .then((hosts) => observeDeployment(run, hosts))
    .catch((cause: unknown) => {
      rethrowInvariant(cause)
      return undefined
    })
  const leaderless =
    observed === undefined ? [] : classifyLeaderless(observed, error.message, { hasFailed: true })
  if (canary !== undefined && leaderless.length > 0)
    throw failure(run.intent, error, [beyondCanary('a canary starts only one host')])
  const stopped = canary && observed ? classifyStoppedBeside(observed, canary.host) : []
  throw failure(run.intent, error, [error.situation, ...leaderless, ...stopped])
}

/** Includes the groups that the plan adopts. A new group gets its cluster id only from the run that founds it. */
function groupsOf({ sets, steps }: Plan): DeploymentRecord['groups'] {
  const isNew = (name: string): boolean => steps.some((step) => step.type === 'found' && step.group === name)
  const groups = sets.flatMap((set) => set.groups).filter(({ name }) => !isNew(name))
  return Object.fromEntries(groups.map(({ name, clusterId }) => [name, { clusterId, state: 'founded' }]))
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
  await apply(run, prepared).catch((error: unknown) => {
    if (error instanceof StalledError) return diagnose(run, prepared, error)
    throw error
  })
  return prepared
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
    throw failure(
      run.intent,
      new BrokerError(
        'ILLEGAL_OPERATION',
        'nothing was changed: the hosts have changed since the plan was printed',
      ),
    )
  return current
}
