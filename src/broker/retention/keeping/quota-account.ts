/** The leader's account of the quota for kept data: what each owner holds, and which part of that is an overrun. */
import type { TopicId } from '../../machine/commands.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { KeptBytes } from './kept-bytes.ts'
import { overrunsOf } from './overruns.ts'
import { SnapshotExcess } from './snapshot-excess.ts'

/** A topic, all ledgers, or the wills and retained messages of MQTT. */
export type QuotaOwner = TopicId | 'ledgers' | 'mqtt'

type BytesByTopic = ReadonlyMap<TopicId, number>

export class QuotaAccount {
  readonly excess = new SnapshotExcess()
  readonly #view: MachineView
  readonly #kept: KeptBytes
  readonly #quota: () => number
  #overruns: ReadonlyMap<QuotaOwner, number> = new Map()
  /** The quota for which `#overruns` was computed. */
  #settledQuota: number | undefined
  /** The pending bytes of each topic at the last measurement. They become kept bytes without a new admission. */
  #measuredPending: BytesByTopic = new Map()

  constructor(view: MachineView, kept: KeptBytes, quota: () => number) {
    this.#view = view
    this.#kept = kept
    this.#quota = quota
    kept.watch({
      measured: (admitted) => this.#settle(admitted),
      cleared: () => {
        this.#overruns = new Map()
        this.#settledQuota = undefined
        this.excess.clear()
      },
    })
  }

  /** A changed quota takes effect at once, or a lower one would refuse every owner until the next measurement. */
  get overruns(): ReadonlyMap<QuotaOwner, number> {
    const quota = this.#quota()
    if (quota !== this.#settledQuota) {
      this.#overruns = this.#overrunsAfter(this.#kept.byTopic, this.#kept.byTopic, quota)
      this.#settledQuota = quota
    }
    return this.#overruns
  }

  /** All kept data, with the overruns and the excess of ledgers. */
  get totalBytes(): number {
    return this.#view.pinnedBytes + this.#kept.total
  }

  get chargedBytes(): number {
    const { overruns } = this
    let bytes = this.totalBytes - this.excess.totalBytes
    if (overruns.size === 0) return bytes
    for (const [owner, overrun] of overruns) bytes -= Math.min(overrun, this.bytesOf(owner))
    return bytes
  }

  /** The owners that may hold anything. */
  owners(kept: BytesByTopic = this.#kept.byTopic): QuotaOwner[] {
    const { timerBytesByTopic, transactionBytesByTopic } = this.#view
    const topics = new Set([...kept.keys(), ...timerBytesByTopic.keys(), ...transactionBytesByTopic.keys()])
    return [...topics, 'ledgers', 'mqtt']
  }

  bytesOf(owner: QuotaOwner, kept: BytesByTopic = this.#kept.byTopic): number {
    if (owner === 'ledgers') return this.#view.pinnedBytesOf(owner) - this.excess.totalBytes
    if (owner === 'mqtt') return this.#view.pinnedBytesOf(owner)
    return (kept.get(owner) ?? 0) + this.pendingBytesOf(owner)
  }

  /** The delayed messages and open transactions of a topic. */
  pendingBytesOf(topicId: TopicId): number {
    const { timerBytesByTopic, transactionBytesByTopic } = this.#view
    return (timerBytesByTopic.get(topicId) ?? 0) + (transactionBytesByTopic.get(topicId) ?? 0)
  }

  /** The overruns that would follow if the next measurement found `kept`, under another quota. It changes nothing. */
  forecast(kept: BytesByTopic, quota: number): ReadonlyMap<QuotaOwner, number> {
    return this.#overrunsAfter(kept, this.#kept.byTopic, quota)
  }

  #settle(admitted: BytesByTopic | undefined): void {
    const kept = this.#kept.byTopic
    if (admitted === undefined) this.#overruns = new Map()
    this.#settledQuota = this.#quota()
    this.#overruns = this.#overrunsAfter(kept, admitted ?? kept, this.#settledQuota)
    this.#measuredPending = new Map(Array.from(kept.keys(), (id) => [id, this.pendingBytesOf(id)]))
  }

  /** Only kept messages can grow without admission. `admitted` has their sizes as far as admission knows them. */
  #overrunsAfter(kept: BytesByTopic, admitted: BytesByTopic, quota: number): ReadonlyMap<QuotaOwner, number> {
    const holdings = this.owners(kept).map((owner) => {
      const overrun = this.#overruns.get(owner) ?? 0
      const grantedBytes = Math.max(0, this.bytesOf(owner, admitted) + this.#enteredBytes(owner) - overrun)
      const bytes = this.bytesOf(owner, kept)
      return { owner, bytes, grantedBytes, hasManyShares: typeof owner === 'string' }
    })
    return overrunsOf(holdings, quota)
  }

  /** The pending bytes that may have entered the queues of a topic since the last measurement. */
  #enteredBytes(owner: QuotaOwner): number {
    if (typeof owner === 'string') return 0
    return Math.max(0, (this.#measuredPending.get(owner) ?? 0) - this.pendingBytesOf(owner))
  }
}
