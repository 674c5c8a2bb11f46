/** Executes a schedule: begins and ends faults, waits for the group to recover, and records each step. */
import { GroupTimeout } from '../../harness/group.ts'
import { sleep } from '../../harness/wait.ts'
import type { Prng } from '../../src/base/prng.ts'
import type { Injected } from '../checkers/injected.ts'
import type { Phase } from '../history.ts'
import type { Running } from '../run-parts.ts'
import { expectFaultsReported, expectRecoveryReported } from '../status.ts'
import { type Begun, BrokenPromise, type Fault, MissedBound, NothingDone } from './fault.ts'
import type { FaultContext } from './fault-context.ts'
import type { FaultStep } from './schedule.ts'

const SETTLE_MS_MAX = 10_000

export class Nemesis {
  readonly #context: FaultContext
  readonly #faults: ReadonlyMap<string, Fault>
  readonly #workloads: readonly Running[]
  readonly #prng: Prng
  readonly #wrong: string[] = []
  readonly #slow: string[] = []
  readonly #late: string[] = []
  readonly #doubts: string[] = []
  #begun = 0
  #gaveUp = false

  constructor(context: FaultContext, faults: readonly Fault[], workloads: readonly Running[], prng: Prng) {
    this.#context = context
    this.#faults = new Map(faults.map((fault) => [fault.name, fault]))
    this.#workloads = workloads
    this.#prng = prng
  }

  /**
   * Steps that slow recoveries have delayed beyond `runMs` are skipped. The second half of the steps waits for
   * `midway`. Resolves when the group has recovered from the last step, or has failed to recover.
   */
  async run(steps: readonly FaultStep[], runMs: number, midway: () => Promise<unknown>): Promise<void> {
    const start = performance.now()
    let late = 0
    for (const [n, step] of steps.entries()) {
      await sleep(Math.max(0, start + step.at + late - performance.now()))
      const due = performance.now()
      if (n === Math.ceil(steps.length / 2)) await midway()
      await this.#step(step)
      // Shift the rest of the schedule by the recovery time, so that it keeps its pauses.
      late += Math.max(0, performance.now() - due - step.holdMs)
      if (this.gaveUp || performance.now() - start > runMs) return
    }
  }

  /** Whether the run was aborted. */
  get gaveUp(): boolean {
    return this.#gaveUp
  }

  /** The findings so far, for `checkInjected`. */
  get injected(): Injected {
    return {
      begun: this.#begun,
      wrong: this.#wrong,
      slow: this.#slow,
      late: this.#late,
      doubts: this.#doubts,
    }
  }

  async #step({ names, holdMs }: FaultStep): Promise<void> {
    const all = names.flatMap((name) => this.#faults.get(name) ?? [])
    const faults = [...all.filter((one) => one.needsWrites), ...all.filter((one) => !one.needsWrites)]
    // Faults begin one after the other, so that each chooses its targets while the leader can still be determined.
    const runs = this.#workloads.map(({ run }) => run)
    const begun: (readonly [Fault, Begun])[] = []
    for (const fault of faults) {
      const ts = performance.now()
      const one = await this.#try(fault, () => fault.begin(this.#context, this.#prng, runs))
      if (one === undefined) continue
      this.#note(fault.name, 'begin', one.about, ts)
      begun.push([fault, one])
      this.#begun++
      console.log(`${time()} ${fault.name}: ${one.about}`)
    }
    const active = begun.map(([fault]) => fault.name)
    await Promise.all([
      sleep(holdMs),
      this.#checkStatus(`during ${active.join(' and ')}`, async (addresses) => {
        const report = await expectFaultsReported(addresses, active)
        console.log(`${time()} status: ${report}`)
      }),
    ])
    // Most faults are held for less than their pause bound, so their end would hide a group that never fails over.
    if (faults.length === 1 && begun[0]?.[0].pauseMsMax !== undefined)
      await this.#awaitWrite(`during ${active[0]}`, faults)
    // All faults end together, because a returning member may not know yet what happened meanwhile.
    await Promise.all(
      begun.map(async ([fault, one]) => {
        await this.#try(fault, one.undo)
        this.#note(fault.name, 'end', one.about)
      }),
    )
    await this.#settle(names)
    if (this.gaveUp) return
    for (const [fault, one] of begun) this.#note(fault.name, 'healed', one.about)
    await this.#checkStatus(`after ${names.join(' and ')}`, expectRecoveryReported)
    await this.#awaitWrite(`after ${names.join(' and ')}`, faults)
  }

  async #awaitWrite(when: string, faults: readonly Fault[]): Promise<void> {
    const writers = faults.some(({ movesClients }) => movesClients)
      ? this.#workloads
      : this.#workloads.slice(0, 1)
    await Promise.all(
      writers.map(({ name, nextWrite }) =>
        nextWrite().catch((error: Error) => this.#slow.push(`${when}: ${error.message} (${name})`)),
      ),
    )
  }

  /** The expectations are for groups of three. A wrong report counts as slowness, which a stalled machine excuses. */
  async #checkStatus(when: string, check: (addresses: readonly string[]) => Promise<unknown>): Promise<void> {
    const addresses = this.#context.cluster.endpoints
    if (addresses.length !== 3) return
    try {
      await check(addresses)
    } catch (error) {
      this.#slow.push(`${when}: ${(error as Error).message}`)
    }
  }

  /** A step can fail, such as a command to an unhealthy group. The failure is recorded and the run continues. */
  async #try<T>(fault: Fault, step: () => Promise<T>): Promise<T | undefined> {
    try {
      return await step()
    } catch (error) {
      this.#listOf(error).push(`${fault.name} at ${time().trim()}: ${(error as Error).message}`)
      return undefined
    }
  }

  #listOf(error: unknown): string[] {
    if (error instanceof BrokenPromise) return this.#wrong
    if (error instanceof MissedBound) return this.#late
    return error instanceof NothingDone ? this.#doubts : this.#slow
  }

  async #settle(names: readonly string[]): Promise<void> {
    const after = `after ${names.join(' and ')}`
    try {
      const ms = await this.#context.settled()
      if (ms > SETTLE_MS_MAX) this.#late.push(`${after} the members agreed on a leader only ${ms} ms later`)
    } catch (error) {
      this.#gaveUp = true
      const list = error instanceof GroupTimeout ? this.#slow : this.#wrong
      list.push(`${after}: ${(error as Error).message}`)
    }
  }

  /** Writes a step into every history. */
  #note(fault: string, phase: Phase, about: string, ts?: number): void {
    for (const { history } of this.#workloads) history.nemesis(fault, phase, about, ts)
  }
}

function time(): string {
  return `${(performance.now() / 1_000).toFixed(1).padStart(6)} s`
}
