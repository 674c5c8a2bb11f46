/** The link faults in force in a development cluster, and the timer that heals them. */
import type { Clock } from '../../base/ports.ts'
import { UsageError } from '../exit-codes.ts'
import type { LinkFault } from './control.ts'

export interface LinkTableOptions {
  /** The names of the members on the terminal, that of member 1 first. */
  readonly names: readonly string[]
  readonly clock: Clock
  /** Gives the current faults to every member. Never rejects. */
  readonly distribute: () => Promise<void>
  readonly report: (text: string) => void
}

export class LinkTable {
  readonly #options: LinkTableOptions
  readonly #faults = new Map<string, LinkFault>()
  #timer: { readonly dueMono: number; readonly cancel: () => void } | undefined

  constructor(options: LinkTableOptions) {
    this.#options = options
  }

  /** At most one for each direction of a link. */
  get faults(): LinkFault[] {
    return [...this.#faults.values()]
  }

  get healsInMs(): number | undefined {
    return this.#timer && Math.max(0, this.#timer.dueMono - this.#options.clock.mono())
  }

  /** Faults add up, and the last call sets the timer for all. Throws `UsageError`, and then changes nothing. */
  async add(faults: readonly LinkFault[], healAfterMs: number | undefined): Promise<void> {
    const { names, clock, distribute, report } = this.#options
    for (const { from, to } of faults) {
      if (from === to || Math.max(from, to) > names.length)
        throw new UsageError(`there is no link from member ${from} to member ${to}`)
    }
    if (faults.length === 0) return
    for (const fault of faults) {
      const link = `${fault.from} ${fault.to}`
      this.#faults.set(link, { ...this.#faults.get(link), ...fault })
    }
    this.stopTimer()
    if (healAfterMs !== undefined) {
      const cancel = clock.timer(healAfterMs, () => void this.heal())
      this.#timer = { dueMono: clock.mono() + healAfterMs, cancel }
    }
    for (const line of faultLines(this.faults, names)) report(`fault: ${line}`)
    await distribute()
  }

  async heal(): Promise<void> {
    if (this.#faults.size === 0) return
    this.stopTimer()
    this.#faults.clear()
    this.#options.report('all links are healed')
    await this.#options.distribute()
  }

  stopTimer(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }
}

/** Describes the faults by receiver. `names` has the name of member 1 first. */
export function faultLines(faults: readonly LinkFault[], names: readonly string[]): string[] {
  return names.flatMap((name, at) => {
    const senders = new Map<string, (string | undefined)[]>()
    for (const { from, isCut, delayMs = 0, jitterMs = 0 } of faults.filter(({ to }) => to === at + 1)) {
      const jitter = jitterMs === 0 ? '' : ` ± ${jitterMs}`
      const effect = isCut ? 'hears nothing from' : `has a delay of ${delayMs}${jitter} ms from`
      senders.set(effect, [...(senders.get(effect) ?? []), names[from - 1]])
    }
    return [...senders].map(([effect, list]) => `${name} ${effect} ${list.join(', ')}`)
  })
}
