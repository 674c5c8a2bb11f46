/** A candidate for the writer of a simulated ledger. It renews, resigns and pauses, and keeps appending with stale tokens. */
import type { Prng } from '../../../../src/base/prng.ts'
import type { EncodedCommand } from '../../../../src/broker/machine/codec/command-encode.ts'
import type { LedgerCommand, LedgerReply } from '../../../../src/broker/machine/ledger/commands.ts'
import { encodeLedgerCommand } from '../../../../src/broker/machine/ledger/index.ts'
import type { LedgersView } from '../../../../src/broker/machine/ledger/view.ts'
import { LEASE_VALID_SHARE } from '../../../../src/frontends/ledger/writer-calls.ts'
import { appendOf } from '../../../support/ledger-append.ts'

export const ELECTED_LEDGERS: readonly string[] = ['elected-a', 'elected-b']
const RETENTION = { entriesMax: 100, bytesMax: 1 << 30, ageMsMax: 0, dropOldest: true }

export type WriterCall =
  | LedgerCommand
  | { readonly type: 'append'; readonly name: string; readonly ledgerId: number; readonly token: number }

/** A period, on a client's own clock, in which the client acts as the writer. */
export interface Tenure {
  readonly name: string
  readonly token: number
  readonly startMono: number
  endMono: number
}

export class WriterClient {
  readonly tenures: Tenure[] = []
  readonly #number: number
  readonly #name: string
  #campaigns = 0
  /** The token of the current campaign, once it has won. */
  #token = 0
  #pausedUntilMono = 0
  /** Whether a call is outstanding. */
  #isCalling = false

  constructor(number: number) {
    this.#number = number
    this.#name = ELECTED_LEDGERS[number % ELECTED_LEDGERS.length]
  }

  isReady(mono: number): boolean {
    return !this.#isCalling && mono >= this.#pausedUntilMono
  }

  next(ledgers: LedgersView, mono: number, wall: number, prng: Prng): WriterCall {
    this.#isCalling = true
    const name = this.#name
    const candidateId = `${this.#number}-${this.#campaigns}`
    const ledger = ledgers.ledger(name)
    if (ledger === undefined) return { type: 'createLedger', name, retention: RETENTION }
    if (prng.chance(0.05)) this.#pausedUntilMono = mono + prng.below(8_000)
    if (prng.chance(0.001)) return { type: 'deposeWriters', clusterId: candidateId, wallMs: Math.floor(wall) }
    const roll = prng.below(100)
    if (roll < 55) {
      const leaseMs = prng.pick([2_000, 3_000, 8_000])
      return { type: 'campaign', name, candidateId, label: candidateId, leaseMs, token: this.#token }
    }
    const token = this.tenures.at(-1)?.token ?? 0
    if (roll < 85) return { type: 'append', name, ledgerId: ledger.id, token }
    if (roll < 90) return { type: 'trimLedger', name, firstIndex: 1, token }
    if (roll < 92) return { type: 'deleteLedger', name }
    if (roll < 95)
      return { type: 'deposeWriter', name, token: prng.pick([token, ledgers.writers.tokenOf(name)]) }
    for (const tenure of this.tenures) tenure.endMono = Math.min(tenure.endMono, mono)
    this.#startAgain()
    return { type: 'resign', name, candidateId }
  }

  /** `reply` is absent after a failure. `ledgers` is the state of the member that answers. */
  ended(
    call: WriterCall,
    reply: LedgerReply | undefined,
    ledgers: LedgersView,
    sentMono: number,
    mono: number,
  ): void {
    this.#isCalling = false
    if (call.type !== 'campaign' || reply === undefined) return
    if (reply.type === 'refused') return this.#startAgain()
    const election = ledgers.writers.of(call.name)
    if (call.token === 0 && election?.candidates[0]?.id === call.candidateId) this.#token = election.token
    if (this.#token === 0) return
    const endMono = sentMono + call.leaseMs * LEASE_VALID_SHARE
    this.tenures.push({ name: call.name, token: this.#token, startMono: mono, endMono })
  }

  #startAgain(): void {
    this.#campaigns++
    this.#token = 0
  }
}

export function writerCommandOf(call: WriterCall): EncodedCommand {
  return call.type === 'append' ? appendOf(call.ledgerId, ['entry'], call) : encodeLedgerCommand(call)
}
