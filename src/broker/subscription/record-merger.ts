/** Proposes what another broker group's records of one topic add to this group's state. */
import { defaultsAboveLevel } from '../../base/attributes/attribute.ts'
import { GROUP_TAGGED_OPTIONS } from '../../base/attributes/group.ts'
import { type Millis, millis, type QueueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { TOPIC_SUBSCRIPTIONS_MAX } from '../../base/limits.ts'
import { ITEM_UNITS } from '../../base/scheduler.ts'
import { expectReply } from '../catalog/name-resolver.ts'
import {
  type ConsumerGroupPeers,
  isFirstStart,
  isUnknownStart,
  startFromPeer,
} from '../consume/offsets/cluster-start.ts'
import { startOffset } from '../consume/offsets/group-start.ts'
import type { BrokerContext } from '../context.ts'
import { topicStart } from '../machine/catalog/topic-start.ts'
import { encodeCommand } from '../machine/codec/command-encode.ts'
import { neededToFreeSpace } from '../machine/codec/command-traits.ts'
import type { Command } from '../machine/commands.ts'
import { supersedes } from '../machine/subscription/start.ts'
import type { CopiedStart, SubscriptionStart } from '../machine/subscription/subscription-commands.ts'
import { deleteCreations, recordDeletions } from './deletions.ts'
import {
  addsTo,
  declaredTimeIn,
  isDeletedBy,
  isWanted,
  liveCreations,
  ownFields,
} from './record-comparison.ts'
import {
  COPIES_PER_CALL_MAX,
  type SharedRecord,
  type SubscriptionCopy,
  type SubscriptionSource,
} from './shared-subscriptions.ts'
import { groupStartOf, recordedStartOf, subscriptionStart } from './subscription-start.ts'

export interface RecordMergerOptions
  extends Pick<BrokerContext, 'view' | 'log' | 'reader' | 'now' | 'logger'> {
  readonly source: Pick<SubscriptionSource, 'copies'>
  readonly groupPeers: () => ConsumerGroupPeers | undefined
}

/**
 * `routine` is every leader's own pull. An operator's command also brings back what was deleted in this broker group alone,
 * and before the `removal` of the other group, its dormant subscriptions too.
 */
export type Occasion = 'routine' | 'command' | 'removal'

export class RecordMerger {
  readonly #options: RecordMergerOptions
  readonly #topic: string
  readonly #occasion: Occasion

  constructor(options: RecordMergerOptions, topic: string, occasion: Occasion) {
    this.#options = options
    this.#topic = topic
    this.#occasion = occasion
  }

  /** Deletions come first, so that a newer subscription does not inherit the positions of a deleted one. */
  async merge(records: readonly SharedRecord[]): Promise<void> {
    const { view } = this.#options
    await this.#learnDeletions(records)
    const changes = records.filter((record) => {
      const [own, live] = [ownFields(view, this.#topic, record.group), this.#live(record)]
      return live.length > 0 && (own === undefined ? this.#wants(record) : addsTo(own, record, live))
    })
    await this.#mergeInPages(changes)
  }

  async #learnDeletions(records: readonly SharedRecord[]): Promise<void> {
    const { view, logger } = this.#options
    const topic = this.#topic
    for (const record of records) {
      const own = ownFields(view, topic, record.group)
      if (own === undefined || !isDeletedBy(own, record)) continue
      if (await deleteCreations(this.#options, record.group, topic, own.creations))
        logger.info(
          { consumerGroup: record.group, topic },
          'subscription deleted, as in another broker group',
        )
    }
    const unknown = records.flatMap(({ group, deletions }) =>
      deletions.flatMap((deletion) => {
        const known = view.deletedCreations.find(topic, group, deletion.id)
        const isOwn = ownFields(view, topic, group)?.creations.some(({ id }) => id === deletion.id) === true
        const isNews =
          known === undefined ? isOwn || view.deletedCreations.hasRoomFor(deletion) : !known.isClusterWide
        return isNews ? { group, ...deletion } : []
      }),
    )
    await recordDeletions(this.#options, topic, unknown)
  }

  /** A record that fails does not stop the others. The first failure is thrown at the end. */
  async #mergeInPages(records: readonly SharedRecord[]): Promise<void> {
    const { view, source, now } = this.#options
    const results: PromiseSettledResult<void>[] = []
    for (let at = 0; at < records.length; at += COPIES_PER_CALL_MAX) {
      const page = records.slice(at, at + COPIES_PER_CALL_MAX)
      const names = page.filter((record) => this.#needsStart(record)).map(({ group }) => group)
      const askedAt = now()
      const copies = names.length === 0 ? [] : await source.copies(this.#topic, names)
      const stores: [string, SubscriptionCopy | undefined, Command][] = []
      for (const record of page) {
        const copy = copies.find(({ group }) => group === record.group)
        const command: Command = {
          type: 'mergeSubscription',
          group: record.group,
          topic: this.#topic,
          topicId: view.topic(this.#topic)?.id ?? 0,
          creations: record.creations,
          isLasting: record.isLasting,
          keep: record.keep,
          copy: copy && (await this.#startOf(record, copy, askedAt)),
          undoesLocalDeletion: this.#occasion !== 'routine',
        }
        stores.push([record.group, copy, command])
      }
      results.push(...(await Promise.allSettled(stores.map((store) => this.#store(...store)))))
    }
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  async #startOf(record: SharedRecord, copy: SubscriptionCopy, askedAt: Millis): Promise<CopiedStart> {
    const { view, reader } = this.#options
    const topic = view.topic(this.#topic)
    const declaredTime = declaredTimeIn(this.#live(record))
    const copied = startFromPeer(copy.start, askedAt)
    const start: SubscriptionStart =
      declaredTime === undefined
        ? await this.#knownStart(record.group, copied)
        : declaredTime === 0
          ? { from: 'earliest', time: copied.time }
          : { from: 'time', time: millis(declaredTime) }
    const offsets: QueueOffset[] = []
    if (topic !== undefined) {
      await reader.pace(ITEM_UNITS * topic.queues.length)
      const offered = topicStart(view, topic)
      for (const queue of topic.queues.flatMap((number) => view.queue(number) ?? []))
        offsets.push(await startOffset(reader, queue, groupStartOf(start), offered.byDefault(queue)))
    }
    const usedAt = millis(record.idleMs === undefined ? 0 : Math.max(1, askedAt - record.idleMs))
    return { start, isDeclared: declaredTime !== undefined, offsets, filter: copy.filter, usedAt }
  }

  /**
   * Replaces an unknown start with the one that a first use in this broker group would get. The start of a first subscription
   * yields only to an operator's policy, which the other broker group may not have known.
   */
  async #knownStart(group: string, copied: SubscriptionStart): Promise<SubscriptionStart> {
    const { view, groupPeers, now } = this.#options
    const [peers, askedAt] = [groupPeers(), now()]
    const hasPolicy = (view.group(group)?.start.from ?? 'default') !== 'default'
    const yields = isUnknownStart(copied) || (hasPolicy && isFirstStart(copied))
    if (peers === undefined || !yields) return copied
    const found = await peers.copiesOf(group, this.#topic)
    if (found.copies.every(({ subscription }) => subscription === undefined)) return copied
    return recordedStartOf(subscriptionStart(view, group, this.#topic, found, askedAt), askedAt)
  }

  /** No user's share pays for a copy: the original was admitted. */
  async #store(group: string, copy: SubscriptionCopy | undefined, command: Command): Promise<void> {
    const { view, log } = this.#options
    if (
      ownFields(view, this.#topic, group) === undefined &&
      view.subscriptions.count >= TOPIC_SUBSCRIPTIONS_MAX
    )
      throw new BrokerError(
        'LIMIT_REACHED',
        `a broker group can have at most ${TOPIC_SUBSCRIPTIONS_MAX} subscriptions`,
      )
    if (copy?.definition !== undefined && view.group(group) === undefined) {
      const storable = defaultsAboveLevel(GROUP_TAGGED_OPTIONS, view.level)
      // The topic releases nothing until it has the copy, so a full disk must accept the group too.
      const creation = neededToFreeSpace(encodeCommand({ ...copy.definition, ...storable, name: group }))
      const { reply } = await log.propose(creation)
      if (view.group(group) === undefined) expectReply(reply, 'group')
    }
    const { reply } = await log.propose(encodeCommand(command))
    if (reply.type === 'refused') throw new BrokerError(reply.code, reply.message)
  }

  #needsStart(record: SharedRecord): boolean {
    const [own, live] = [ownFields(this.#options.view, this.#topic, record.group), this.#live(record)]
    return own === undefined ? live.length > 0 && this.#wants(record) : supersedes(declaredTimeIn(live), own)
  }

  #wants(record: SharedRecord): boolean {
    const { view } = this.#options
    if (view.topic(this.#topic) === undefined) return this.#occasion === 'removal' && record.isLasting
    return isWanted(view, this.#topic, record)
  }

  #live(record: SharedRecord): SharedRecord['creations'] {
    const { view } = this.#options
    const undoes = this.#occasion !== 'routine' && ownFields(view, this.#topic, record.group) === undefined
    return liveCreations(view, this.#topic, record, undoes)
  }
}
