/** Checks the guarantees of ledgers against the committed log, independently of the state machine's code. */
import { assert, broken } from '../../../../src/base/assert.ts'
import { LEDGER_KEYS_MS } from '../../../../src/base/limits.ts'
import type { LedgerId, LedgerReply, Retention } from '../../../../src/broker/machine/ledger/commands.ts'
import type { LedgersView } from '../../../../src/broker/machine/ledger/view.ts'
import { type AcknowledgedAppend, type LedgerAppend, type LedgerCall, LEDGERS } from './ledger-client.ts'

/** An append that stored entries. */
interface Stored {
  readonly firstIndex: number
  readonly stampMs: number
}

class Model {
  readonly name: string
  /** Every entry ever appended, with its time. The first has index 1. */
  readonly entries: { readonly id: number; readonly stampMs: number }[] = []
  /** Appends by their keys. */
  readonly keys = new Map<string, Stored>()
  /** The index before which entries have been trimmed. */
  trimmed = 1

  constructor(name: string) {
    this.name = name
  }

  get next(): number {
    return this.entries.length + 1
  }

  /** The first index that must still be retained at this log time. */
  firstAt(now: number): number {
    const { entriesMax, ageMsMax, dropOldest } = this.#retention
    const first = dropOldest ? Math.max(this.trimmed, this.next - entriesMax) : this.trimmed
    if (ageMsMax === 0) return first
    const young = this.entries.findIndex(({ stampMs }, at) => at >= first - 1 && stampMs + ageMsMax > now)
    return young < 0 ? this.next : young + 1
  }

  /** Whether the ledger must refuse `count` more entries. */
  isFullFor(count: number, now: number): boolean {
    const { entriesMax, dropOldest } = this.#retention
    return !dropOldest && this.next - this.firstAt(now) + count > entriesMax
  }

  get #retention(): Retention {
    return LEDGERS[this.name] ?? broken('only these ledgers are made', { name: this.name })
  }
}

export class LedgerOracle {
  readonly #models = new Map<LedgerId, Model>()
  readonly #deleted = new Set<LedgerId>()
  readonly #ids = new Set<number>()
  #now = 0
  #repeated = 0
  #refused = 0

  /** Coverage counts of this seed. */
  get counts(): Readonly<Record<string, number>> {
    return { ledgerEntries: this.#ids.size, ledgerRepeats: this.#repeated, ledgerRefusals: this.#refused }
  }

  /** Checks one committed call and its reply. `now` is log time. */
  observe(call: LedgerCall, reply: LedgerReply, now: number): void {
    this.#now = now
    if (reply.type === 'refused') this.#refused++
    if (call.type === 'append') this.#appended(call, reply)
    else if (call.type === 'create') this.#created(call.name, reply)
    else if (call.type !== 'expire') this.#cut(call, reply)
  }

  #created(name: string, reply: LedgerReply): void {
    assert(reply.type === 'created', 'a ledger can be made, and again as it is', { name })
    const known = this.#named(name)
    if (known !== undefined) {
      assert(known[0] === reply.ledgerId, 'a ledger that is there is not made again', { name })
      return
    }
    const isNew = !this.#models.has(reply.ledgerId) && !this.#deleted.has(reply.ledgerId)
    assert(isNew, 'a number is given to one ledger', { name })
    this.#models.set(reply.ledgerId, new Model(name))
  }

  #appended(call: LedgerAppend, reply: LedgerReply): void {
    const { ledgerId, ids, key, expectedLast } = call
    const model = this.#models.get(ledgerId)
    if (model === undefined) {
      const isMissing = reply.type === 'refused' && reply.code === 'LEDGER_NOT_FOUND'
      assert(isMissing, 'nothing is appended to a ledger that is gone', { ledgerId })
      return
    }
    const first = key === null ? undefined : model.keys.get(key)
    if (first !== undefined && first.stampMs + LEDGER_KEYS_MS > this.#now) {
      this.#repeated++
      const isSame = reply.type === 'appended' && reply.repeated && reply.firstIndex === first.firstIndex
      assert(isSame, 'a repeat is answered as the first append', { ledgerId, key })
      return
    }
    const last = model.next - 1
    if (expectedLast !== null && expectedLast !== last) {
      const isRefused = reply.type === 'refused' && reply.code === 'CONDITION_FAILED'
      assert(isRefused, 'an append on a condition that does not hold is refused', { ledgerId, last })
      return
    }
    if (model.isFullFor(ids.length, this.#now)) {
      const isFull = reply.type === 'refused' && reply.code === 'LIMIT_REACHED'
      assert(isFull, 'a full ledger refuses', { ledgerId })
      return
    }
    assert(reply.type === 'appended' && !reply.repeated, 'what nothing forbids is appended', {
      ledgerId,
      reply,
    })
    assert(reply.firstIndex === model.next, 'indexes have no hole', { ledgerId, last })
    if (key !== null) model.keys.set(key, { firstIndex: reply.firstIndex, stampMs: this.#now })
    for (const id of ids) {
      assert(!this.#ids.has(id) || first !== undefined, 'an append is stored once', { ledgerId, id })
      this.#ids.add(id)
      model.entries.push({ id, stampMs: this.#now })
    }
  }

  #cut(call: Extract<LedgerCall, { type: 'trim' | 'delete' }>, reply: LedgerReply): void {
    const [id, model] = this.#named(call.name) ?? []
    if (id === undefined || model === undefined) {
      const isMissing = reply.type === 'refused' && reply.code === 'LEDGER_NOT_FOUND'
      assert(isMissing, 'a ledger that is gone is not changed', { name: call.name })
    } else if (call.type === 'delete') {
      // A ledger with many pages is deleted in several steps.
      model.trimmed = model.next
      if (reply.type !== 'done') return
      this.#models.delete(id)
      this.#deleted.add(id)
    } else if (call.firstIndex > model.next) {
      assert(reply.type === 'refused', 'nothing beyond the end is trimmed', { name: call.name })
    } else {
      model.trimmed = Math.max(model.trimmed, call.firstIndex)
      assert(reply.type === 'trimmed' && reply.firstIndex >= model.trimmed, 'what is trimmed goes', {
        name: call.name,
      })
    }
  }

  #named(name: string): readonly [LedgerId, Model] | undefined {
    return [...this.#models].find(([, model]) => model.name === name)
  }

  /** The final checks. `acknowledged` and `refused` are the appends as their clients saw them. */
  finish(
    ledgers: LedgersView,
    acknowledged: readonly AcknowledgedAppend[],
    refused: readonly LedgerAppend[],
  ): void {
    const modelled = [...ledgers.ledgers()].filter(({ name }) => name in LEDGERS)
    assert(modelled.length === this.#models.size, 'there are the ledgers that were made')
    for (const [id, model] of this.#models) {
      const ledger = ledgers.ledgerById(id)
      assert(ledger !== undefined, 'a ledger that was made is there', { id })
      const { firstIndex, nextIndex } = ledger
      assert(nextIndex === model.next, 'a ledger ends where its last entry stands', { id, nextIndex })
      assert(firstIndex <= model.firstAt(this.#now), 'nothing that is to be kept is gone', { id, firstIndex })
      assert(firstIndex >= model.trimmed, 'what was trimmed is gone', { id, firstIndex })
    }
    for (const { ledgerId, ids, firstIndex } of acknowledged) {
      const entries = this.#models.get(ledgerId)?.entries
      const isThere = ids.every((entry, at) => entries?.[firstIndex - 1 + at]?.id === entry)
      assert(entries === undefined || isThere, 'an acknowledged record is in the log', {
        ledgerId,
        firstIndex,
      })
    }
    const strays = refused.flatMap(({ ids }) => ids).filter((id) => this.#ids.has(id))
    assert(strays.length === 0, 'a rejected record is not in the log', { strays })
  }
}
