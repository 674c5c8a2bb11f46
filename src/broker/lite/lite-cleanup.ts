/**
 * The leader's cleanup of lite topics: deletes the subscriptions of departed clients, and empty lite topics without
 * subscribers. `apply` checks again, so anything that was used meanwhile is kept.
 */
import { BULK_STEP_COST_MAX, LITE_CHECK_MS, LITE_LEASE_MS } from '../../base/limits.ts'
import type { BrokerContext } from '../context.ts'
import type { ClientLiveness } from '../consume/client-liveness.ts'
import type { GroupDiskSpace } from '../retention/space/group-disk-space.ts'
import { LeaderJob } from '../leader-job.ts'
import type { QueueNumber } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import type { LiteLease } from '../machine/lite/lite-commands.ts'

/** Lite topics that one command deletes. */
const ITEMS_MAX = 1024

export interface LiteCleanupOptions extends Pick<BrokerContext, 'view' | 'log' | 'clock' | 'now' | 'logger'> {
  readonly liveness: ClientLiveness
  readonly space: Pick<GroupDiskSpace, 'isReserveExhausted'>
}

export class LiteCleanup extends LeaderJob {
  readonly #options: LiteCleanupOptions

  constructor(options: LiteCleanupOptions) {
    super({
      ...options,
      name: 'lite_topics',
      phrase: 'lite topic cleanup failed',
      everyMs: LITE_CHECK_MS,
      isDue: () =>
        options.view.counts.liteTopics > 0 || options.view.liteSubscriptions().next().done !== true,
      round: () => this.#round(),
    })
    this.#options = options
  }

  async #round(): Promise<void> {
    const { log, space } = this.#options
    if (!log.leading || space.isReserveExhausted) return
    const queues = this.#unused()
    for (const leases of this.#inCommands(this.#expiredLeases())) {
      await log.propose(encodeCommand({ type: 'dropLite', leases, queues: [] }))
    }
    for (let at = 0; at < queues.length; at += ITEMS_MAX) {
      await log.propose(
        encodeCommand({ type: 'dropLite', leases: [], queues: queues.slice(at, at + ITEMS_MAX) }),
      )
    }
  }

  /** Ending a subscription visits each of its lite topics, so a command is limited by their number. */
  *#inCommands(leases: readonly LiteLease[]): Generator<LiteLease[]> {
    let batch: LiteLease[] = []
    let cost = 0
    for (const lease of leases) {
      batch.push(lease)
      cost += 1 + (this.#options.view.liteSubscription(lease.groupId, lease.client)?.queues.size ?? 0)
      if (cost < BULK_STEP_COST_MAX) continue
      yield batch
      batch = []
      cost = 0
    }
    if (batch.length > 0) yield batch
  }

  /** The expired subscriptions. Any call to any member keeps a client alive; a new leader assumes that all are. */
  #expiredLeases(): LiteLease[] {
    const { view, liveness, clock, now } = this.#options
    const expired: LiteLease[] = []
    for (const { groupId, client, renewedAt } of view.liteSubscriptions()) {
      const isExpired = renewedAt + LITE_LEASE_MS <= now() && !liveness.isAlive(client, clock.mono())
      if (isExpired) expired.push({ groupId, client, renewedAt })
    }
    return expired
  }

  #unused(): QueueNumber[] {
    const { view } = this.#options
    const now = this.#options.now()
    const unused: QueueNumber[] = []
    for (const { id } of view.topics()) {
      for (const { queue } of view.liteTopics(id)) if (view.isLiteUnused(queue, now)) unused.push(queue)
    }
    return unused
  }
}
