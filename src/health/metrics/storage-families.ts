/** RocketMQ's storage gauges, for this member's copy of the log. */
import { logIndex } from '../../base/brand.ts'
import type { Broker } from '../../broker/api/lifecycle.ts'
import { timesOf } from '../../broker/api/state.ts'
import type { LogStore } from '../../dledger/log/log-store.ts'
import type { Family } from '../../observe/prometheus.ts'

const LABELS = { storage_type: 'local', storage_medium: 'disk' }
/** The most entries that one scrape reads in search of the oldest timestamp. Raft's own entries have no timestamp. */
const ENTRIES_PER_SCRAPE_MAX = 64

export class StorageGauges {
  readonly #broker: Broker
  readonly #log: LogStore
  /** The first retained entry with a stamp, or how far the search for it has come. */
  #oldest: { readonly index: number; readonly stampMs?: number } = { index: 0 }

  constructor(broker: Broker, log: LogStore) {
    this.#broker = broker
    this.#log = log
  }

  /** Finds the timestamp of the oldest retained entry. The disk is read again only after retention has deleted that entry. */
  async refresh(): Promise<void> {
    const log = this.#log
    for (let looked = 0; looked < ENTRIES_PER_SCRAPE_MAX; looked++) {
      if (this.#oldest.index <= log.base.index) this.#oldest = { index: log.base.index + 1 }
      const index = logIndex(this.#oldest.index)
      const last = Math.min(this.#broker.machine.appliedIndex, log.lastIndex)
      if (this.#oldest.stampMs !== undefined || index > last) return
      const body = log.isConfiguration(index) ? undefined : await log.readBody(index)
      const stampMs = body && timesOf(body)?.stampMs
      this.#oldest = stampMs === undefined ? { index: index + 1 } : { index, stampMs }
    }
  }

  /** `nowMs` is the current time: a follower's log time stands still while the group is idle. */
  families(nowMs: number): Family[] {
    const log = this.#log
    const { machine, diskGuard } = this.#broker
    const { durableIndex } = this.#broker.log.status
    // After a snapshot transfer, the machine is ahead of the log that is still open.
    const behind = (index: number): number =>
      log.start.bytesFrom(log.start.endOf(logIndex(Math.max(log.base.index, Math.min(index, log.lastIndex)))))
    const { stampMs } = this.#oldest
    return [
      gauge(
        'size_bytes',
        'Used space of the file system.',
        diskGuard.logSpace.totalBytes - diskGuard.logSpace.freeBytes,
      ),
      gauge('flush_behind_bytes', 'Log bytes that are not yet durable.', behind(durableIndex)),
      gauge('dispatch_behind_bytes', 'Log bytes that are not yet applied.', behind(machine.appliedIndex)),
      gauge(
        'message_reserve_time_milliseconds',
        'Age of the oldest retained log entry.',
        stampMs === undefined ? undefined : Math.max(0, nowMs - stampMs),
      ),
    ]
  }
}

function gauge(name: string, help: string, value: number | undefined): Family {
  const samples = value === undefined ? [] : [{ labels: LABELS, value }]
  return { type: 'gauge', name: `rocketmq_storage_${name}`, help, samples }
}
