/** Warns about addresses in the configuration file that the log overrides. */
import type { Logger } from '../../base/ports.ts'
import type { MemberAddresses } from './member-details.ts'

export class OverriddenAddresses {
  readonly #file: readonly MemberAddresses[]
  readonly #logger: Logger
  #reported: ReadonlySet<string> = new Set()

  constructor(file: readonly MemberAddresses[], logger: Logger) {
    this.#file = file
    this.#logger = logger
  }

  /** Compares the file with the addresses that the group uses. Each difference is logged once while it lasts. */
  check(members: readonly MemberAddresses[]): void {
    const reported = new Set<string>()
    for (const used of members) {
      const written = this.#file.find(({ id }) => id === used.id)
      if (written === undefined) continue
      const keys = (['peer', 'client'] as const).filter((key) => written[key] !== used[key])
      if (keys.length === 0) continue
      const pick = (from: MemberAddresses): object => Object.fromEntries(keys.map((key) => [key, from[key]]))
      const facts = { member: used.id, inFile: pick(written), inLog: pick(used) }
      const difference = JSON.stringify(facts)
      reported.add(difference)
      if (this.#reported.has(difference)) continue
      const flags = keys.map((key) => `--${key} ${written[key]}`).join(' ')
      const remedy = `if the file is right, run "dledger-cli member update ${used.id} ${flags}"; otherwise correct the file`
      this.#logger.warn(
        { ...facts, remedy },
        'member address in the configuration file is overridden by the log',
      )
    }
    this.#reported = reported
  }
}
