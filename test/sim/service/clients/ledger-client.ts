/** Appends to the ledger of the service ring, and checks on random members that acknowledged entries read back unchanged. */
import { assert } from '../../../../src/base/assert.ts'
import { utf8, utf8Text } from '../../../../src/base/bytes.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { EntryReader } from '../../../../src/broker/ledger/entry-reader.ts'
import { encodeAppendBody } from '../../../../src/broker/machine/ledger/append-codec.ts'
import { LEDGER, LEDGER_ENTRIES_MAX } from './catalog.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Service } from '../member/member.ts'

export class LedgerClient {
  /** While false, nothing new is appended. */
  isAppending = true
  readonly #cluster: Cluster
  readonly #prng: Prng
  /** Acknowledged entries by index. */
  readonly #entries = new Map<number, string>()
  #lastIndex = 0
  #appendCount = 0
  /** Appends since the last acknowledged one, each of which may have been stored. */
  #unknownCount = 0

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#prng = prng
  }

  /** Appends and reads until the run ends. */
  async run(): Promise<void> {
    const cluster = this.#cluster
    for (;;) {
      await cluster.sleep(this.#prng.below(1500))
      if (this.isAppending) await this.#append()
      const { service } = this.#prng.pick(cluster.members)
      const from = this.#lastIndex - this.#prng.below(LEDGER_ENTRIES_MAX)
      if (service !== null && from > 0) await cluster.callOn(service, () => this.#read(service, from))
    }
  }

  /** Checks that a caught-up member has every acknowledged entry that the ledger must retain. */
  async verify(service: Service): Promise<void> {
    const firstRetained = this.#lastIndex + this.#unknownCount - LEDGER_ENTRIES_MAX + 1
    for (const index of this.#entries.keys()) {
      if (index < firstRetained) continue
      assert(await this.#read(service, index), 'an acknowledged ledger entry is kept', { index })
    }
  }

  async #append(): Promise<void> {
    const text = `entry ${++this.#appendCount}`.padEnd(100, '.')
    const body = encodeAppendBody(
      { expectedLast: null, key: null },
      [0, text.length],
      [utf8(text)],
      text.length,
    )
    const request = { type: 'append', ledger: LEDGER, body, byteLength: body.size } as const
    this.#unknownCount++
    const answer = await this.#cluster.call(({ ledgerLeader }) => ledgerLeader.run(request, 0))
    if (answer === undefined) return
    const index = answer.value.value
    const last = this.#lastIndex
    const isDense = last === 0 || (index > last && index <= last + this.#unknownCount)
    assert(isDense, 'ledger indexes are dense and never reused', { index, last })
    this.#entries.set(index, text)
    this.#lastIndex = index
    this.#unknownCount = 0
  }

  /** Reads one entry. Returns whether the member has it. */
  async #read({ ledgers, broker }: Service, index: number): Promise<boolean> {
    const ledger = ledgers.ledger(LEDGER)
    if (ledger === undefined) return false
    const [entry] = await new EntryReader(ledgers, broker.log).entries(ledger.id, index, index, 1)
    const expected = this.#entries.get(index)
    if (entry === undefined || expected === undefined) return false
    assert(utf8Text(entry.body) === expected, 'a ledger entry reads back as it was appended', { index })
    return true
  }
}
