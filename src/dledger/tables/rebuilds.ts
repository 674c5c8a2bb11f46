/** Tracks a process's rebuilds of derived data. It outlives the member, which is reopened for each table rebuild. */
import { BrokerError } from '../../base/errors.ts'

/** Damage that is found sooner than this after the previous one counts as a repeat. */
const REPEAT_MS = 600_000
/** After this many repeats in a row the process exits. */
const REPEATS_MAX = 5

export class Rebuilds {
  /** How often the tables and the message index were rebuilt. */
  tableCount = 0
  indexCount = 0
  /** Damage that the running member found and that no rebuild has repaired yet. */
  pendingDamage: string | undefined
  #repeats = 0
  #reopenedMono = Number.NEGATIVE_INFINITY

  /** Records damage of the tables. Returns the error to exit with when rebuilding them has not helped. */
  found(damage: Error, nowMono: number): BrokerError | undefined {
    this.#repeats = nowMono - this.#reopenedMono < REPEAT_MS ? this.#repeats + 1 : 0
    this.pendingDamage = damage.message
    if (this.#repeats < REPEATS_MAX) return undefined
    return new BrokerError(
      'DATA_DAMAGED',
      `${damage.message} They were damaged again after each of ${REPEATS_MAX} rebuilds: check the disk and the memory of this machine.`,
      { cause: damage },
    )
  }

  /** The tables are open and verified. */
  opened(nowMono: number): void {
    if (this.pendingDamage !== undefined) this.#reopenedMono = nowMono
    this.pendingDamage = undefined
  }
}
