/** Restarts the members of one or more broker groups one at a time, and stops at the first step that fails. */
import type { GroupVerdict, MemberFacts } from '../../health/status/status-facts.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { obstacleTo, pollUntil } from '../clients/status-wait.ts'
import { refusalsIn, stopAtRefusals } from '../probe.ts'

/** A cluster that is unhealthy from the start is given only the time to get over an election or a brief lag. */
const FIRST_WAIT_MS_MAX = 10_000
/** A transfer times out when the successor is briefly slow. */
const TRANSFER_ATTEMPTS = 3
/** A leader refuses a transfer during one of its own, which it can start when a member returns. */
const REFUSAL_PAUSE_MS = 3_000

/** The restart of one member. */
export interface Step {
  readonly group: string
  readonly id: number
  readonly endpoint: string
  readonly command: string
}

export interface RestartPorts {
  readonly clock: Pick<Clock, 'mono' | 'timer'>
  /** The verdicts of the groups to restart. */
  check(): Promise<readonly GroupVerdict[]>
  /** Makes member `to` the leader of the group. */
  transfer(group: GroupVerdict, to: number): Promise<void>
  /** Rejects unless the command exits with 0. */
  run(command: string): Promise<void>
  /** Reports a step. */
  report(line: string): void
  /** Reports what the current step waits for. */
  waiting(reason: string): void
}

export interface RestartOptions {
  /** The command that restarts a member. It may throw, which it does before anything is restarted. */
  readonly commandFor: (member: Omit<Step, 'command'>) => string
  /** The limit on the wait after each command. */
  readonly waitMs: number
  readonly allowsDowntime: boolean
}

/** The steps in the order in which they run if no leader changes. Throws unless every group can spare a member. */
export async function planRestart(options: RestartOptions, ports: RestartPorts): Promise<Step[]> {
  const waitMs = Math.min(options.waitMs, FIRST_WAIT_MS_MAX)
  const groups = await awaitHealth(ports, waitMs, 'nothing was restarted, because the cluster is not healthy')
  const fragile = groups.find(({ margin }) => margin < 1)
  if (fragile !== undefined && !options.allowsDowntime) {
    const message = `nothing was restarted: group ${fragile.group} has too few voters to serve during a restart; --allow-downtime accepts that`
    throw new BrokerError('ILLEGAL_OPERATION', message)
  }
  stopAtRefusals(
    refusalsIn(groups).filter(({ group }) => group !== ''),
    'nothing was restarted: a running member would be skipped',
    'Correct the cause or stop those members, and repeat the command.',
  )
  // Only a standby can be absent from a healthy group.
  for (const { group, members } of groups) {
    for (const { id } of members.filter(({ status }) => status === undefined))
      ports.report(`Skipping member ${id} of ${group}: this standby does not answer`)
  }
  return groups.flatMap(({ group, members, leaderId }) =>
    members
      .filter(({ status }) => status !== undefined)
      .toSorted((a, b) => Number(a.id === leaderId) - Number(b.id === leaderId))
      .map(({ id, endpoint }) => ({
        group,
        id,
        endpoint,
        command: options.commandFor({ group, id, endpoint }),
      })),
  )
}

/** Returns the steps in the order in which they ran. An error names the members that are done and those that are not. */
export async function restartMembers(
  plan: readonly Step[],
  options: RestartOptions,
  ports: RestartPorts,
): Promise<Step[]> {
  const done: Step[] = []
  for (;;) {
    const remaining = plan.filter((step) => !done.includes(step))
    const [first] = remaining
    if (first === undefined) return done
    try {
      done.push(await restartNext(first, remaining, options, ports))
    } catch (cause) {
      const names = (steps: readonly Step[]): string => steps.map(stepName).join(', ') || 'none'
      const message = `${messageOf(cause)}\nCompleted: ${names(done)}.\nNot completed: ${names(remaining)}.`
      throw new BrokerError('INCOMPLETE', message, { cause })
    }
  }
}

export function stepName({ group, id, endpoint }: Step): string {
  return `member ${id} of ${group} (${endpoint})`
}

/** Restarts one of the remaining members of the group of `first`: a follower if there is one. */
async function restartNext(
  first: Step,
  remaining: readonly Step[],
  { waitMs }: RestartOptions,
  ports: RestartPorts,
): Promise<Step> {
  const groups = await awaitHealth(ports, waitMs, 'the cluster is no longer healthy')
  const step = remaining.find((one) => one.group === first.group && !leads(one, groups)) ?? first
  const group = groups.find((one) => one.group === step.group)
  const before = memberOf(step, groups)?.status
  if (group === undefined || before === undefined) {
    throw new BrokerError('ILLEGAL_OPERATION', `${stepName(step)} is no longer in the cluster`)
  }
  // The first release reports no roles, and has only voters.
  const successor = before.members.find(({ id, role }) => id !== step.id && ['voter', ''].includes(role))
  if (leads(step, groups) && successor !== undefined) {
    ports.report(`Moving the leadership of ${step.group} to member ${successor.id}`)
    await transfer(group, successor.id, ports)
    await awaitHealth(ports, waitMs, `${step.group} is not healthy after the leadership transfer`)
  }

  ports.report(`Restarting ${stepName(step)}: ${step.command}`)
  const startedMs = ports.clock.mono()
  await ports.run(step.command)
  // A command may return before the old process has stopped. In a container, the new process has the same pid.
  const notRestarted = (now: readonly GroupVerdict[], checkedMs: number): string | undefined => {
    const status = memberOf(step, now)?.status
    const isNew =
      status !== undefined &&
      (status.processId !== before.processId || status.uptimeMs < checkedMs - startedMs)
    return isNew ? undefined : 'the member has not restarted'
  }
  const failure = `stopped ${waitMs / 1_000} s after the command for ${stepName(step)}`
  const after = await awaitHealth(ports, waitMs, failure, notRestarted)
  ports.report(`Healthy: ${stepName(step)} runs version ${memberOf(step, after)?.status?.version}`)
  return step
}

/** Throws TIMEOUT with `failure` and the obstacle. `otherObstacle` gets the time at which the check began. */
async function awaitHealth(
  ports: RestartPorts,
  waitMs: number,
  failure: string,
  otherObstacle?: (groups: readonly GroupVerdict[], checkedMs: number) => string | undefined,
): Promise<readonly GroupVerdict[]> {
  const check = async (): Promise<{ groups: readonly GroupVerdict[]; obstacle: string | undefined }> => {
    const checkedMs = ports.clock.mono()
    const groups = await ports.check()
    const obstacle = obstacleTo('healthy', groups) ?? otherObstacle?.(groups, checkedMs)
    if (obstacle !== undefined) ports.waiting(obstacle)
    return { groups, obstacle }
  }
  const last = await pollUntil(check, ({ obstacle }) => obstacle === undefined, waitMs, ports.clock)
  if (last.obstacle === undefined) return last.groups
  throw new BrokerError('TIMEOUT', `${failure}: ${last.obstacle}`)
}

/** Moves the leadership, and repeats a transfer that times out or is refused. */
export async function transfer(
  group: GroupVerdict,
  to: number,
  ports: Pick<RestartPorts, 'transfer' | 'clock'>,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await ports.transfer(group, to)
    } catch (error) {
      if (!(error instanceof BrokerError) || attempt === TRANSFER_ATTEMPTS) throw error
      if (error.code === 'TIMEOUT') continue
      if (error.code !== 'ILLEGAL_OPERATION') throw error
      await new Promise<void>((resolve) => ports.clock.timer(REFUSAL_PAUSE_MS, resolve))
    }
  }
}

function leads(step: Step, groups: readonly GroupVerdict[]): boolean {
  return groups.some(({ group, leaderId }) => group === step.group && leaderId === step.id)
}

function memberOf(step: Step, groups: readonly GroupVerdict[]): MemberFacts | undefined {
  return groups.find(({ group }) => group === step.group)?.members.find(({ id }) => id === step.id)
}
