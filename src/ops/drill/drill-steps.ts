/** Injects the partitions of a drill one after another, checks how the group behaves in each, and heals it. */
import { type GroupVerdict, operatingVerdict } from '../../health/status/status-facts.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import type { VerifyReport } from '../verify/report.ts'
import { type FaultName, isCut, type Partition, partitionOf } from './drill-faults.ts'
import { hostOf } from '../hosts/ssh-template.ts'

/** The time for a partition to show in `status`, and then again for a majority to accept sends. */
export const REACTION_MS_MAX = 30_000
export const RECOVERY_MS_MAX = 60_000
const POLL_MS = 250
const NO_EFFECT_ADVICE = 'check that each host resolves the others to the addresses from which they connect'

export type DrillVerdict = VerifyReport['verdict']

export interface Outcome {
  /** `fail`: the group misbehaved. `inconclusive`: the drill could not tell. */
  readonly verdict: DrillVerdict
  /** Empty for `pass`. */
  readonly reason: string
}

export interface StepResult extends Outcome {
  readonly fault: FaultName
  /** The script and its arguments; empty if the step did not begin. */
  readonly script: string
  /** Whether every host confirmed that it is healed. */
  readonly healed: boolean
  /** From the heal until the group was healthy; `null` if that was not seen. */
  readonly recoveryMs: number | null
  /** For a half-working link, the longest wait of a send, sampled four times per second. */
  readonly sendWaitMs?: number
}

/** What a drill acts on and observes. */
export interface DrillTarget {
  readonly clock: Pick<Clock, 'mono' | 'timer'>
  status(): Promise<GroupVerdict>
  /** The number of acknowledged sends so far. */
  acknowledged(): number
  /** How long the oldest unacknowledged send has waited. */
  stalledMs(): number
  /** The client address to which the sends go. */
  contacted(): string
  /** These three reject with `BrokerError`. */
  droppedPackets(): Promise<number>
  inject(script: Partition['script']): Promise<void>
  heal(): Promise<void>
}

const PASS: Outcome = { verdict: 'pass', reason: '' }
const INTERRUPTED: Outcome = { verdict: 'inconclusive', reason: 'the drill was interrupted' }

/** Yields the result of each fault, up to the first that does not pass. `stop` ends the current one early. */
export async function* runSteps(
  target: DrillTarget,
  faults: readonly FaultName[],
  holdMs: number,
  stop: AbortSignal,
): AsyncGenerator<StepResult> {
  for (const fault of faults) {
    const result = await new Step(target, stop).run(fault, holdMs)
    yield result
    if (result.verdict !== 'pass') return
  }
}

/** Says what is wrong with a group that is not healthy. */
export function stateText({ verdict, summary, reasons }: GroupVerdict): string {
  return `${verdict}: ${reasons.length > 0 ? reasons.join('; ') : summary}`
}

class Step {
  readonly #target: DrillTarget
  readonly #stop: AbortSignal
  #sendWaitMs = 0

  constructor(target: DrillTarget, stop: AbortSignal) {
    this.#target = target
    this.#stop = stop
  }

  async run(fault: FaultName, holdMs: number): Promise<StepResult> {
    const { clock } = this.#target
    const before = await this.#awaitHealth()
    if (operatingVerdict(before) !== 'healthy' || this.#stop.aborted) {
      const outcome = this.#problem('inconclusive', `the group was not healthy, but ${stateText(before)}`)
      return { fault, script: '', ...outcome, healed: true, recoveryMs: null }
    }
    const hostsOf = (leads: boolean): string[] =>
      before.members
        .filter(({ id }) => (id === before.leaderId) === leads)
        .map(({ endpoint }) => hostOf(endpoint))
    const partition = partitionOf(fault, {
      leader: hostsOf(true).join(),
      followers: hostsOf(false),
      contacted: hostOf(this.#target.contacted()),
    })

    const during = await attempt(() =>
      isCut(fault) ? this.#partition(partition, holdMs) : this.#impair(partition, holdMs),
    )
    const waited = isCut(fault) ? {} : { sendWaitMs: Math.round(this.#sendWaitMs) }
    const step = { fault, script: partition.script.join(' '), recoveryMs: null, ...waited }
    // Rule: a script that failed may have changed some hosts, so the heal is unconditional.
    const heal = await attempt(() => this.#target.heal().then(() => PASS))
    if (heal !== PASS) {
      const verdict = during.verdict === 'fail' ? 'fail' : heal.verdict
      return {
        ...step,
        verdict,
        reason: [during.reason, heal.reason].filter(Boolean).join('; '),
        healed: false,
      }
    }
    if (during !== PASS) return { ...step, ...during, healed: true }

    const healedMs = clock.mono()
    const after = await this.#awaitHealth()
    if (operatingVerdict(after) === 'healthy') {
      return { ...step, ...PASS, healed: true, recoveryMs: Math.round(clock.mono() - healedMs) }
    }
    const reason = `${RECOVERY_MS_MAX / 1_000} s after the heal, the group was still ${stateText(after)}`
    return { ...step, ...this.#problem('fail', reason), healed: true }
  }

  async #partition({ script, cutPairs, hasQuorum }: Partition, holdMs: number): Promise<Outcome> {
    const target = this.#target
    await target.inject(script)
    const endMs = target.clock.mono() + holdMs
    // Rule: a partition that had no effect proves nothing, so it cannot pass.
    if (!(await this.#until(async () => cutPairsOf(await target.status()) >= cutPairs, REACTION_MS_MAX))) {
      return this.#problem('inconclusive', `the members did not report the partition: ${NO_EFFECT_ADVICE}`)
    }
    const acknowledged = target.acknowledged()
    if (hasQuorum && !(await this.#until(() => target.acknowledged() > acknowledged, REACTION_MS_MAX))) {
      const reason = `no send was acknowledged for ${REACTION_MS_MAX / 1_000} s, although a majority was connected`
      return this.#problem('fail', reason)
    }
    await this.#until(() => false, endMs - target.clock.mono())
    return this.#stop.aborted ? INTERRUPTED : PASS
  }

  /** A half-working link lets some sends through, so every send of the hold must be acknowledged before the heal. */
  async #impair({ script }: Partition, holdMs: number): Promise<Outcome> {
    const target = this.#target
    await target.inject(script)
    const endMs = target.clock.mono() + holdMs
    const isDecided = (): boolean => {
      const stalledMs = target.stalledMs()
      this.#sendWaitMs = Math.max(this.#sendWaitMs, stalledMs)
      return stalledMs >= REACTION_MS_MAX || target.clock.mono() - stalledMs >= endMs
    }
    if (!(await this.#until(isDecided, holdMs + REACTION_MS_MAX)) || this.#sendWaitMs >= REACTION_MS_MAX) {
      const reason = `a send was not acknowledged for ${REACTION_MS_MAX / 1_000} s, although a majority was connected`
      return this.#problem('fail', reason)
    }
    if ((await target.droppedPackets()) > 0) return this.#stop.aborted ? INTERRUPTED : PASS
    return this.#problem(
      'inconclusive',
      `no packet was dropped: raise --rate or --hold, and ${NO_EFFECT_ADVICE}`,
    )
  }

  /** Returns the last status, which is healthy unless the wait ended early. */
  async #awaitHealth(): Promise<GroupVerdict> {
    const deadline = this.#target.clock.mono() + RECOVERY_MS_MAX
    for (;;) {
      const group = await this.#target.status()
      if (operatingVerdict(group) === 'healthy' || !(await this.#pause(deadline))) return group
    }
  }

  async #until(holds: () => boolean | Promise<boolean>, waitMs: number): Promise<boolean> {
    const deadline = this.#target.clock.mono() + waitMs
    while (!(await holds())) if (!(await this.#pause(deadline))) return false
    return true
  }

  /** Waits for the next poll. Returns false instead if the deadline has passed or the drill was interrupted. */
  async #pause(deadline: number): Promise<boolean> {
    const { clock } = this.#target
    if (this.#stop.aborted || clock.mono() >= deadline) return false
    await new Promise<void>((resolve) => clock.timer(POLL_MS, resolve))
    return true
  }

  /** A wait that an interruption has ended says nothing about the group. */
  #problem(verdict: DrillVerdict, reason: string): Outcome {
    return this.#stop.aborted ? INTERRUPTED : { verdict, reason }
  }
}

async function attempt(action: () => Promise<Outcome>): Promise<Outcome> {
  try {
    return await action()
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return { verdict: 'inconclusive', reason: error.message }
  }
}

function cutPairsOf({ brokenLinks }: GroupVerdict): number {
  return new Set(brokenLinks.map(({ from, to }) => `${Math.min(from, to)} ${Math.max(from, to)}`)).size
}
