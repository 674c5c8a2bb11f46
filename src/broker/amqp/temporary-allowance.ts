/**
 * Bounds the bytes that users write to the log through temporaries, which need no permission. These bytes stay until
 * retention deletes them, and shorten the retention of every topic.
 *
 * A user with Pub on a topic can write to the log anyway and is exempt, as are replies from the readers of a request's topic. All other
 * sends share a small part of the retention size in each retention period. Only the leader counts, so a new one starts anew.
 */
import { Holdings, overShare } from '../../base/access/fair-share.ts'
import { HOUR_MS } from '../../base/units.ts'
import type { Connection, Temporary } from '../machine/amqp/amqp-rows.ts'
import { type Refused, refusedAs } from '../machine/amqp/operations.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupSettings } from '../settings/group-settings.ts'
import type { May } from './destinations.ts'

export const TEMPORARY_ALLOWANCE_SHARE = 0.01
const REQUEST_TOPICS_MAX = 64

export interface TemporaryAllowanceOptions {
  readonly view: Pick<MachineView, 'amqp' | 'floors' | 'now'>
  readonly settings: Pick<GroupSettings, 'value'>
  readonly retentionBytes: () => number
  readonly may: May
}

interface Period {
  readonly startMs: number
  readonly startFloor: number
  readonly holdings: Holdings
  bytes: number
}

export class TemporaryAllowance {
  readonly #options: TemporaryAllowanceOptions
  /** For each connection, the topics of the latest requests whose reply address is one of the connection's temporaries. */
  readonly #requestTopics = new WeakMap<Connection, Set<string>>()
  #period: Period | undefined

  constructor(options: TemporaryAllowanceOptions) {
    this.#options = options
  }

  noteRequest(topic: string, replyTo: string): void {
    const reader = this.#options.view.amqp.byAddress.get(replyTo)?.connection
    if (reader === undefined) return
    const topics = this.#requestTopics.get(reader) ?? new Set<string>()
    topics.delete(topic)
    const [oldest = ''] = topics
    if (topics.size === REQUEST_TOPICS_MAX) topics.delete(oldest)
    this.#requestTopics.set(reader, topics.add(topic))
  }

  /** Charges a message to the user who sends it, or returns the refusal. */
  charge(
    { fields: sender }: Connection,
    { connection: reader }: Temporary,
    bytes: number,
  ): Refused | undefined {
    const { may, retentionBytes } = this.#options
    if (sender.user === '' || may(sender, 'Pub')) return undefined
    for (const topic of this.#requestTopics.get(reader) ?? []) if (may(sender, 'Sub', topic)) return undefined
    const period = this.#currentPeriod()
    const capacity = Math.floor(retentionBytes() * TEMPORARY_ALLOWANCE_SHARE)
    const owner = { user: sender.user, clientId: '' }
    if (overShare({ capacity, total: period.bytes, growth: bytes }, owner, period.holdings) !== undefined) {
      const text = `users without Pub on any topic share ${capacity} bytes in each retention period for sends to temporary destinations, and this message exceeds the share of user "${sender.user}"`
      return refusedAs('limit', text)
    }
    period.bytes += bytes
    period.holdings.add(owner, bytes)
    return undefined
  }

  /**
   * The current accounting period. A period ends when its first bytes have expired by age or size, so the log holds at most two
   * allowances.
   */
  #currentPeriod(): Period {
    const { view, settings, retentionBytes } = this.#options
    const period = this.#period
    const floor = view.floors.position
    if (
      period !== undefined &&
      view.now - period.startMs < settings.value('retention.hours') * HOUR_MS &&
      floor - period.startFloor < retentionBytes()
    )
      return period
    this.#period = { startMs: view.now, startFloor: floor, holdings: new Holdings(), bytes: 0 }
    return this.#period
  }
}
