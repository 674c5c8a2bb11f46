/**
 * Re-appends half messages that are too far back in the log: below a rising floor, or so far behind the end of the log that
 * `apply` answers their commit with `tooFar`.
 */
import type { LogPosition } from '../../base/brand.ts'
import { MOVED_BYTES_TARGET } from '../../base/limits.ts'
import { encodeCommand } from '../machine/index.ts'
import type { MovedHalf, TransactionNumber } from '../machine/transaction/transaction-commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { TransactionView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import type { ReplicatedLog } from '../replicated-log.ts'

export class TransactionMover {
  readonly #view: MachineView
  readonly #log: ReplicatedLog
  readonly #reader: MessageReader

  constructor(view: MachineView, log: ReplicatedLog, reader: MessageReader) {
    this.#view = view
    this.#log = log
    this.#reader = reader
  }

  /** Moves one, if it is still open. */
  async move(transaction: TransactionNumber): Promise<void> {
    const open = this.#view.transaction(transaction)
    if (open !== undefined) await this.#propose([await this.#read(open)])
  }

  /** Moves every half message below `target`. Admission limits their count and size, so no budget applies. */
  async moveAll(target: LogPosition): Promise<void> {
    let items: MovedHalf[] = []
    let bytes = 0
    const far = [...this.#view.transactions()].filter(({ position }) => position < target)
    for (const { transaction } of far) {
      const open = this.#view.transaction(transaction)
      if (open === undefined || open.position >= target) continue
      const item = await this.#read(open)
      items.push(item)
      bytes += item.stored.byteLength
      if (bytes < MOVED_BYTES_TARGET) continue
      await this.#propose(items)
      items = []
      bytes = 0
    }
    if (items.length > 0) await this.#propose(items)
  }

  async #read({ transaction, position, size, tagHash }: TransactionView): Promise<MovedHalf> {
    return { transaction, position, stored: await this.#reader.message({ position, size, tagHash }) }
  }

  async #propose(items: readonly MovedHalf[]): Promise<void> {
    await this.#log.propose(encodeCommand({ type: 'moveTransactions', items }))
  }
}
