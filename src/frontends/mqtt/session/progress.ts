/**
 * Reports to the log what one connection has sent and what its client has acknowledged.
 *
 * Most reports are periodic, so after a crash the latest messages of QoS 1 are sent again. A report is urgent if a packet
 * of QoS 2 waits for it, or if it concerns a shared subscription, which is assigned more messages only after a report.
 *
 * The number of reports in each period is limited. With many active subscribers, the interval therefore grows instead
 * of the load on the log, and so does the number of repeats after a crash.
 */
import { assert } from '../../../base/assert.ts'
import type { Delivery, Result } from '../../../broker/api/mqtt.ts'
import type { SubscriptionReader } from './reader.ts'
import type { SessionHost } from './session-host.ts'
import type { Task } from '../../../core/holder/work-queue.ts'

/** The interval for reporting cursors that no redelivery depends on. Such reports only let the store trim its queues. */
const TRIM_REPORT_MS = 10_000
/** The estimated size of a delivery or a cursor in a batch. */
const ITEM_BYTES = 16
/** This many moved cursors are reported at once, which bounds the work of applying a report. */
const CURSORS_TARGET = 1_024

export class Progress {
  readonly #host: SessionHost
  readonly #recorded: (deliveries: readonly Delivery[]) => void
  /** The changes since the last report. */
  readonly #changed = new Map<number, Delivery>()
  #finished: number[] = []
  readonly #moved = new Set<SubscriptionReader>()
  /** The next connection of the session would continue from one of the moved cursors. */
  #isCursorDue = false
  /** The packet ids that the log has, or will have. */
  readonly #reported = new Set<number>()
  #isUrgent = false
  #reporting = 0
  #reportedMono: number

  /** `recorded` is called with the deliveries of each report that is committed. */
  constructor(host: SessionHost, recorded: (deliveries: readonly Delivery[]) => void) {
    this.#host = host
    this.#recorded = recorded
    this.#reportedMono = host.shared.clock.mono()
  }

  /** Records a delivery of an earlier connection, which the log already has. */
  resumed({ packetId }: Delivery): void {
    this.#reported.add(packetId)
  }

  changed(delivery: Delivery, isUrgent: boolean): void {
    assert(delivery.packetId !== 0, 'only deliveries of QoS 1 and 2 are reported')
    this.#changed.set(delivery.packetId, delivery)
    this.#isUrgent ||= isUrgent
  }

  finished(packetId: number, isUrgent: boolean): void {
    this.#changed.delete(packetId)
    if (this.#reported.delete(packetId)) this.#finished.push(packetId)
    this.#isUrgent ||= isUrgent
  }

  moved(reader: SubscriptionReader): void {
    this.#moved.add(reader)
    this.#isUrgent ||= reader.isShared
    this.#isCursorDue ||= this.#host.isPersistent && reader.options.qos > 0
  }

  /** Reports urgent progress now, and other progress at the holder's next tick. Both wait for a report that is in flight. */
  schedule(): void {
    if (this.#moved.size >= CURSORS_TARGET) return this.report()
    if (this.#reporting > 0) return
    if (this.#isUrgent) return this.report()
    const { shared } = this.#host
    const isDue = this.#changed.size + this.#finished.length > 0 || this.#isCursorDue
    if (isDue) shared.unreported.add(this.report)
  }

  /** Schedules a report if a cursor has moved and `TRIM_REPORT_MS` has passed. Call it each second. */
  review(): void {
    const { clock, unreported } = this.#host.shared
    if (clock.mono() - this.#reportedMono >= TRIM_REPORT_MS && this.#moved.size > 0)
      unreported.add(this.report)
  }

  readonly report: Task = () => {
    const { stream, unreported, clock } = this.#host.shared
    unreported.delete(this.report)
    this.#isUrgent = false
    this.#isCursorDue = false
    const moved = [...this.#moved]
    const deliveries = [...this.#changed.values()]
    const finished = this.#finished
    const items = moved.length + deliveries.length + finished.length
    if (items === 0) return
    this.#moved.clear()
    for (const { packetId } of deliveries) this.#reported.add(packetId)
    this.#changed.clear()
    this.#finished = []
    this.#reporting++
    this.#reportedMono = clock.mono()
    const { connection } = this.#host
    const cursors = moved.map(({ cursor }) => cursor)
    const operation = { type: 'progress', connection, finished, deliveries, cursors } as const
    const done = ({ type }: Result): void => {
      assert(this.#reporting > 0, 'each report has one result')
      this.#reporting--
      if (type === 'done') this.#recorded(deliveries)
    }
    stream.submit({ operation, bytes: items * ITEM_BYTES, owner: undefined, done })
  }

  close(): void {
    this.#host.shared.unreported.delete(this.report)
  }
}
