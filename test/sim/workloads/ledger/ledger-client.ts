/**
 * A client of the simulated ledgers: creates, trims and deletes them, and appends with optional deduplication keys and
 * conditions. It retries keyed and idempotent calls until the outcome is known, but never an append without a key.
 */
import { unreachable } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { EncodedCommand } from '../../../../src/broker/machine/codec/command-encode.ts'
import type { LedgerId, LedgerReply, Retention } from '../../../../src/broker/machine/ledger/commands.ts'
import { encodeLedgerCommand } from '../../../../src/broker/machine/ledger/index.ts'
import type { LedgerView, LedgersView } from '../../../../src/broker/machine/ledger/view.ts'
import { appendOf } from '../../../support/ledger-append.ts'

const ALL: Retention = { entriesMax: 1 << 20, bytesMax: 1 << 30, ageMsMax: 0, dropOldest: false }

/** The retention of each ledger. */
export const LEDGERS: Readonly<Record<string, Retention>> = {
  whole: ALL,
  small: { ...ALL, entriesMax: 60 },
  latest: { ...ALL, entriesMax: 25, dropOldest: true },
  brief: { ...ALL, ageMsMax: 8_000 },
}

export interface LedgerAppend {
  readonly type: 'append'
  readonly ledgerId: LedgerId
  /** The appended entries: numbers that are unique across all appends. */
  readonly ids: readonly number[]
  readonly key: string | null
  readonly expectedLast: number | null
}

export type LedgerCall =
  | LedgerAppend
  | { readonly type: 'create'; readonly name: string }
  | { readonly type: 'trim'; readonly name: string; readonly firstIndex: number }
  | { readonly type: 'delete'; readonly name: string }
  | { readonly type: 'expire' }

/** An acknowledged append, with the index of its first entry. */
export interface AcknowledgedAppend extends LedgerAppend {
  readonly firstIndex: number
}

export class LedgerClient {
  readonly #number: number
  #entries = 0
  #appends = 0
  /** The outstanding call, and whether an earlier attempt may have taken effect. */
  #open: { readonly call: LedgerCall; mayBeDone: boolean } | null = null
  readonly acknowledged: AcknowledgedAppend[] = []
  /** Appends that are known to have had no effect. */
  readonly refused: LedgerAppend[] = []

  constructor(number: number) {
    this.#number = number
  }

  next(ledgers: LedgersView, prng: Prng): LedgerCall {
    this.#open ??= { call: this.#choose(ledgers, prng), mayBeDone: false }
    return this.#open.call
  }

  /** Records the reply to an applied call. */
  answered(call: LedgerCall, reply: LedgerReply): void {
    const mayBeDone = this.#open?.mayBeDone === true
    this.#open = null
    if (call.type !== 'append') return
    if (reply.type === 'appended') this.acknowledged.push({ ...call, firstIndex: reply.firstIndex })
    else if (!mayBeDone) this.refused.push(call)
  }

  /** Records a failed attempt. */
  failed(call: LedgerCall, outcome: 'none' | 'unknown'): void {
    if (this.#open?.call !== call) return
    if (outcome === 'unknown') this.#open.mayBeDone = true
    const isForgotten = call.type === 'append' && (outcome === 'none' || call.key === null)
    if (!isForgotten || (outcome === 'none' && this.#open.mayBeDone)) return
    if (outcome === 'none') this.refused.push(call)
    this.#open = null
  }

  #choose(ledgers: LedgersView, prng: Prng): LedgerCall {
    const name = prng.pick(Object.keys(LEDGERS))
    const ledger = ledgers.ledger(name)
    if (ledger === undefined) return { type: 'create', name }
    const roll = prng.below(100)
    if (roll < 80) return this.#append(ledger, prng)
    if (roll < 88) {
      // Sometimes beyond the end.
      return { type: 'trim', name, firstIndex: prng.below(ledger.nextIndex + 2, ledger.firstIndex) }
    }
    return roll < 98 ? { type: 'expire' } : { type: 'delete', name }
  }

  #append({ id, nextIndex }: LedgerView, prng: Prng): LedgerCall {
    const ids = Array.from({ length: prng.below(5, 1) }, () => this.#number * 1_000_000 + ++this.#entries)
    return {
      type: 'append',
      ledgerId: id,
      ids,
      key: prng.chance(0.6) ? `${this.#number}-${++this.#appends}` : null,
      // Other clients may append first.
      expectedLast: prng.chance(0.3) ? nextIndex - 1 : null,
    }
  }
}

export function ledgerCommandOf(call: LedgerCall): EncodedCommand {
  switch (call.type) {
    case 'append': {
      const { ledgerId, ids, key, expectedLast } = call
      const terms = { ...(key !== null && { key }), ...(expectedLast !== null && { expectedLast }) }
      return appendOf(ledgerId, ids.map(String), terms)
    }
    case 'create':
      return encodeLedgerCommand({
        type: 'createLedger',
        name: call.name,
        retention: LEDGERS[call.name] ?? ALL,
      })
    case 'trim':
      return encodeLedgerCommand({ type: 'trimLedger', name: call.name, firstIndex: call.firstIndex })
    case 'delete':
      return encodeLedgerCommand({ type: 'deleteLedger', name: call.name })
    case 'expire':
      return encodeLedgerCommand({ type: 'expireLedgers' })
    default:
      return unreachable(call)
  }
}
