/** Tells the operator what the attempts of one rejoin change. */
import { InterruptedRejoinError } from '../../cluster/growth/join.ts'
import type { ClusterChanges } from '../../rpc/generated/cluster-types.ts'
import type { Operator } from '../operator.ts'

export class RejoinReport {
  readonly #operator: Operator
  readonly #warningPrefix: string
  readonly #changes = new Set<string>()
  readonly #unconfirmed = new Set<string>()
  readonly #warnings = new Set<string>()

  constructor(operator: Operator, warningPrefix: string) {
    this.#operator = operator
    this.#warningPrefix = warningPrefix
  }

  /** For `--json`. The changes include those that an interrupted attempt may have made. */
  get result(): ClusterChanges {
    return { changes: [...new Set([...this.#unconfirmed, ...this.#changes])], warnings: [...this.#warnings] }
  }

  /** Awaits an attempt, and prints each line that no earlier attempt has printed. Throws what the attempt throws. */
  async add(attempt: Promise<ClusterChanges>): Promise<void> {
    try {
      this.#print(await attempt, this.#changes, 'Done:')
    } catch (error) {
      if (error instanceof InterruptedRejoinError)
        this.#print(error.begun, this.#unconfirmed, 'Possibly done:')
      throw error
    }
  }

  #print({ changes, warnings }: ClusterChanges, printed: Set<string>, prefix: string): void {
    for (const change of changes) {
      if (!printed.has(change)) this.#operator.report(`${prefix} ${change}`)
      printed.add(change)
    }
    for (const warning of warnings) {
      if (!this.#warnings.has(warning)) this.#operator.note(`${this.#warningPrefix} ${warning}`)
      this.#warnings.add(warning)
    }
  }
}
