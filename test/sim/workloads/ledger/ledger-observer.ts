/** An extra replica of the simulated log that keeps all bytes and rows, and so can read ledgers and plan moves. */
import { assert } from '../../../../src/base/assert.ts'
import { type LogIndex, logPosition, type LogPosition } from '../../../../src/base/brand.ts'
import { setUint64, viewOf } from '../../../../src/base/bytes.ts'
import { LEDGER_POINTER_BYTES } from '../../../../src/base/limits.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { EncodedCommand } from '../../../../src/broker/machine/codec/command-encode.ts'
import { BrokerMachine } from '../../../../src/broker/machine/index.ts'
import { LedgerMachine, pointerAt, pointersIn } from '../../../../src/broker/machine/ledger/index.ts'
import { encodeMove } from '../../../../src/broker/machine/ledger/move-codec.ts'
import type { LedgerPageView, LedgerView } from '../../../../src/broker/machine/ledger/view.ts'
import type { Row } from '../../core/tables.ts'

const ENTRIES_PER_DRAIN = 5
const ENTRIES_PER_RESTART = 35

export class LedgerObserver {
  #loaded = loadLedgers([])
  #log = Buffer.alloc(0)
  #start: number | undefined
  readonly #rows = new Map<string, Row>()

  get ledgers(): LedgerMachine {
    return this.#loaded.ledgers
  }

  get digest(): string {
    return this.#loaded.machine.digests().applied.digest
  }

  apply(index: LogIndex, position: LogPosition, data: Uint8Array): void {
    this.#start ??= position
    const end = position - this.#start + data.length
    if (end > this.#log.length) this.#log = Buffer.concat([this.#log], 2 * end)
    this.#log.set(data, position - this.#start)
    const { machine } = this.#loaded
    machine.apply({ index, position }, data)
    if (index % ENTRIES_PER_DRAIN !== 0) return
    for (const { key, value } of machine.drain()) {
      if (value === null) this.#rows.delete(key.join())
      else this.#rows.set(key.join(), [key.slice(), value.slice()])
    }
    if (index % ENTRIES_PER_RESTART === 0) this.#loaded = loadLedgers([...this.#rows.values()])
  }

  texts({ id, firstIndex, nextIndex }: LedgerView): string[] {
    const floor = this.ledgers.neededFrom() ?? Infinity
    const texts: string[] = []
    for (let index: number = firstIndex; index < nextIndex;) {
      const page = this.ledgers.pageAt(id, index)
      assert(page !== undefined && page.lowestPosition >= floor, 'retained bytes hold the log floor', {
        id,
        index,
      })
      const pointers = this.#pointersOf(page)
      for (; index < page.endIndex; index++)
        texts.push(this.#bytes(pointers, index - page.firstIndex).toString())
    }
    return texts
  }

  /** A move of some page. Other commands may change the page before the move is applied. */
  move(prng: Prng): EncodedCommand | undefined {
    const places = [...this.ledgers.pagesBelow(logPosition(Number.MAX_SAFE_INTEGER))]
    if (places.length === 0) return undefined
    const { ledgerId, firstIndex } = prng.pick(places)
    const heldFrom = Math.max(firstIndex, this.ledgers.ledgerById(ledgerId)?.firstIndex ?? 0)
    const page = this.ledgers.pageAt(ledgerId, heldFrom)
    assert(page !== undefined, 'a listed page exists')
    const pointers = new Uint8Array(this.#pointersOf(page))
    let raw = Buffer.alloc(0)
    for (let slot = 0; slot < page.endIndex - firstIndex; slot++) {
      const offset = raw.length
      if (firstIndex + slot >= heldFrom) raw = Buffer.concat([raw, this.#bytes(pointers, slot)])
      setUint64(viewOf(pointers), slot * LEDGER_POINTER_BYTES, offset)
    }
    return encodeMove([{ ledgerId, firstIndex, lowestPosition: page.lowestPosition, pointers, raw }])
  }

  #bytes(pointers: Uint8Array, slot: number): Buffer {
    const { position, size } = pointerAt(pointers, slot)
    const at = position - (this.#start ?? 0)
    return this.#log.subarray(at, at + size)
  }

  #pointersOf(page: LedgerPageView): Uint8Array {
    const pointers = page.pointers ?? pointersIn(this.#rows.get(page.key.join())?.[1] ?? new Uint8Array())
    assert(pointers !== undefined, 'a page is in memory or in the tables')
    return pointers
  }
}

export function loadLedgers(rows: readonly Row[]): { machine: BrokerMachine; ledgers: LedgerMachine } {
  let ledgers: LedgerMachine | undefined
  const sizes = { dedupeIdsMax: 16, requestsMax: 16, endedTransactionsMax: 16 }
  const loader = BrokerMachine.loader(sizes, (shared) => (ledgers = new LedgerMachine(shared, 256)))
  for (const [key, value] of rows) loader.add(key, value)
  const { machine, problems } = loader.finish()
  assert(ledgers !== undefined && problems.length === 0, 'the rows are those that were written', { problems })
  return { machine, ledgers }
}
