/** One drill: checks that it can start, then partitions the hosts of a group under checked traffic. */
import { BrokerError } from '../../base/errors.ts'
import { newestState } from '../../health/status/cluster/cluster-findings.ts'
import { type GroupVerdict, activeMembers, operatingVerdict } from '../../health/status/status-facts.ts'
import { gather, type Ask } from '../../health/status/status-gather.ts'
import { judgeGroup } from '../../health/status/verdict/status-verdict.ts'
import { countText } from '../format.ts'
import { type FaultName, isCut } from './drill-faults.ts'
import { groupAt } from './drill-hosts.ts'
import { type DrillReport, drillReport, notStarted, stepText } from './drill-report.ts'
import {
  type DrillTarget,
  REACTION_MS_MAX,
  RECOVERY_MS_MAX,
  runSteps,
  stateText,
  type StepResult,
} from './drill-steps.ts'
import { LARGE_BODY_BYTES } from './half-working.ts'
import { PartitionScripts } from './partition-scripts.ts'
import { UsageError } from '../exit-codes.ts'
import type { Operator } from '../operator.ts'
import {
  DRAIN_MS_DEFAULT,
  DURATION_MS_MAX,
  MESSAGES_MAX,
  newRunName,
  runVerify,
  type RunSignals,
  type VerifyIo,
} from '../verify/verify-run.ts'
import { RealClock } from '../../store/real-clock.ts'

const MEMBERS_MIN = 3
/** The hosts' timers outlast the longest partition by this much, so they only fire if the drill cannot heal. */
const TIMER_MARGIN_SECONDS = 30

export interface DrillPlan {
  readonly faults: readonly FaultName[]
  readonly holdSeconds: number
  /** Messages per second. */
  readonly rate: number
}

export interface DrillRequest extends DrillPlan {
  readonly group: GroupVerdict
  /** The result of `hostsText`. */
  readonly hosts: string
}

export interface DrillIo extends VerifyIo, Pick<Operator, 'report'> {
  /** Called once, before any host is contacted. */
  watchSignals(): RunSignals
}

export async function runDrill(
  { group, hosts, faults, holdSeconds, rate }: DrillRequest,
  status: DrillTarget['status'],
  io: DrillIo,
): Promise<DrillReport> {
  if (operatingVerdict(group) !== 'healthy')
    return notStarted(group.group, `the group is not healthy, but ${stateText(group)}`)
  if (group.members.length < MEMBERS_MIN)
    return notStarted(group.group, `it needs at least ${MEMBERS_MIN} members`)
  const { stop, abandon } = io.watchSignals()
  const lastSendSeconds = faults.every(isCut) ? 0 : REACTION_MS_MAX / 1_000
  const healAfterSeconds = partitionSecondsMax(holdSeconds + lastSendSeconds) + TIMER_MARGIN_SECONDS
  const scripts = new PartitionScripts(hosts, healAfterSeconds)
  try {
    // Rule: no host is partitioned unless all of them can be healed.
    await scripts.heal()
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return notStarted(
      group.group,
      `it needs a root shell without a prompt on every host (see --ssh): ${error.message}`,
    )
  }
  try {
    if (!faults.every(isCut)) await scripts.droppedPackets()
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return notStarted(group.group, error.message)
  }
  io.note(
    `Partitioning group ${group.group} under ${countText(rate, 'message')} per second. If this command is lost, each host heals itself within ${healAfterSeconds} s.`,
  )

  const steps: StepResult[] = []
  const addresses = group.members.map(({ endpoint }) => endpoint)
  const plan = {
    name: newRunName(),
    rate,
    durationMs: DURATION_MS_MAX,
    drainMsMax: DRAIN_MS_DEFAULT,
    bodyBytes: LARGE_BODY_BYTES,
  }
  // In a cluster, sends to the other groups would hide that this one accepts none.
  const brokerGroups = newestState(group)?.brokerGroups.length ? [group.group] : []
  const verified = await runVerify(addresses, { ...plan, brokerGroups }, io, async (traffic, client) => {
    const target: DrillTarget = {
      clock: new RealClock(),
      status,
      acknowledged: () => traffic.progress.acknowledged,
      stalledMs: () => traffic.progress.stalledMs,
      contacted: () => client.address,
      droppedPackets: () => scripts.droppedPackets(),
      inject: (script) => scripts.inject(script),
      heal: () => scripts.heal(),
    }
    const done = new AbortController()
    const partition = async (): Promise<void> => {
      for await (const step of runSteps(target, faults, holdSeconds * 1_000, stop)) {
        steps.push(step)
        io.report(stepText(step))
      }
    }
    const [observed] = await Promise.all([
      traffic.run(done.signal, abandon),
      partition().finally(() => done.abort()),
    ])
    return observed
  })
  return drillReport(group.group, steps, verified)
}

/** The state of the group that `name` or `addresses` select, with its active members only. */
export async function drilledGroup(
  ask: Ask,
  addresses: readonly string[],
  name: string | undefined,
): Promise<GroupVerdict> {
  const groups = (await gather(addresses, ask)).map((facts) => judgeGroup(facts))
  const found = groupAt(groups, addresses, name)
  return { ...found, members: activeMembers(found) }
}

/** Throws `UsageError` if the slowest drill that can pass would exceed the history of `verify`. */
export function checkLimits({ faults, holdSeconds, rate }: DrillPlan): void {
  const seconds = faults.length * (partitionSecondsMax(holdSeconds) + RECOVERY_MS_MAX / 1_000)
  if (rate * seconds <= MESSAGES_MAX) return
  throw new UsageError(
    `this drill can take ${seconds} s and is limited to ${MESSAGES_MAX} messages: lower --rate to ${Math.floor(MESSAGES_MAX / seconds)}, or give fewer --faults or a shorter --hold`,
  )
}

function partitionSecondsMax(holdSeconds: number): number {
  return Math.max(holdSeconds, (2 * REACTION_MS_MAX) / 1_000)
}
