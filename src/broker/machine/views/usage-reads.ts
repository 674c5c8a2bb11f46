/** The part of `MachineView` that reads the counts and sizes that limits, quotas and memory budgets apply to. */
import type { MemoryPlan } from '../../../base/memory/memory-plan.ts'
import { fitsShare } from '../../../base/access/fair-share.ts'
import type { GroupId, TopicId } from '../commands.ts'
import {
  type CatalogOwner,
  estimateCatalogUseBy,
  estimateUse,
  estimateUseBy,
  LITE_TOPIC_BYTES,
} from '../rows/table-memory.ts'
import type { EstimatedBudget, MachineCounts, PendingOwner } from '../view.ts'
import { RetentionReads } from './retention-reads.ts'

export abstract class UsageReads extends RetentionReads {
  get counts(): MachineCounts {
    const { state } = this
    const { amqp, lite, mqtt, transactions, users } = state
    return {
      topics: state.topics.byId.size,
      groups: state.groups.byId.size,
      timers: state.timers.count,
      transactions: transactions.count,
      transactionBytes: transactions.bytes,
      parked: state.parked,
      forwards: state.forwards.all.size,
      liteTopics: lite.byQueue.size,
      liteTopicsOfParent: lite.mostOfOneParent,
      litePositions: lite.positions,
      liteSubscriptions: lite.subscribed,
      mqttSessions: mqtt.sessions.size,
      mqttFilters: mqtt.filters.size,
      mqttSubscriptions: mqtt.subscriptions.size,
      mqttRetained: mqtt.retained.size,
      mqttReceipts: mqtt.receipts,
      amqpConnections: amqp.connections.size,
      amqpLinks: amqp.links.size,
      amqpSubscriptions: amqp.subscriptions.size,
      amqpTemporaries: amqp.temporaries.size,
      users: users.count,
      policyEntries: users.entryCount,
      brokerGroups: state.brokerGroups.groups.size,
      queueNumbers: state.nextQueue - 1,
      groupIds: state.nextGroupId - 1,
    }
  }

  /** What a consumer group holds of the limits that all groups share. */
  groupHoldings(groupId: GroupId): Pick<MachineCounts, 'litePositions' | 'liteSubscriptions' | 'parked'> {
    const consumers = [...(this.state.groups.byId.get(groupId)?.consumers.values() ?? [])]
    return {
      litePositions: consumers.filter(({ queue }) => this.state.lite.byQueue.has(queue.queue)).length,
      liteSubscriptions: this.state.lite.subscribedBy(groupId),
      parked: consumers.reduce((sum, { parked }) => sum + parked, 0),
    }
  }

  /** See `Usage.storedBytes`. */
  storedBytes(topicId: TopicId): number {
    const { topics, timers, transactions } = this.state
    const queued = topics.byId.get(topicId)?.queued.bytes
    if (queued === undefined) return 0
    return queued + (timers.topicBytes.get(topicId) ?? 0) + (transactions.topicBytes.get(topicId) ?? 0)
  }

  /** The sizes of the smallest memory limit in the group. */
  memoryPlan(): MemoryPlan {
    return this.state.plan
  }

  /** The estimated use of a budget as a share of its size under the smallest memory limit; 0 without a limit. */
  memoryShare(budget: EstimatedBudget): number {
    const bytesMax = this.state.plan[budget]
    return Number.isFinite(bytesMax) ? estimateUse(this.state, budget) / bytesMax : 0
  }

  /** The estimated use of `catalogBytes` by one owner, or by all. */
  catalogBytes(owner?: CatalogOwner): number {
    return owner === undefined
      ? estimateUse(this.state, 'catalogBytes')
      : estimateCatalogUseBy(this.state, owner)
  }

  /** Whether `count` more lite topics fit their topic's share of `catalogBytes`. */
  hasLiteMemory(topicId: TopicId, count: number): boolean {
    const capacity = this.state.plan.catalogBytes
    if (!Number.isFinite(capacity)) return true
    const demand = { capacity, total: this.catalogBytes(), growth: count * LITE_TOPIC_BYTES }
    return fitsShare(demand, this.catalogBytes({ topicId }))
  }

  /** Whether an owner may use more of `pendingBytes` (`fair-share.ts`). */
  hasPendingMemory(owner: PendingOwner): boolean {
    const { state } = this
    const capacity = state.plan.pendingBytes
    if (!Number.isFinite(capacity)) return true
    return fitsShare(
      { capacity, total: estimateUse(state, 'pendingBytes'), growth: 1 },
      estimateUseBy(state, owner),
    )
  }
}
