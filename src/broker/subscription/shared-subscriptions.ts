/** What a leader tells the other broker groups about its subscriptions (docs/decisions/broker-groups.md#subscriptions). */
import { createHash } from 'node:crypto'
import { BrokerError, notLeader } from '../../base/errors.ts'
import { ITEM_UNITS } from '../../base/scheduler.ts'
import {
  definitionOf,
  isAutomaticCopy,
  type PeerStart,
  startForPeer,
} from '../consume/offsets/cluster-start.ts'
import type { BrokerContext } from '../context.ts'
import type { FilterReport } from '../filter/peer-filters.ts'
import type { CreateGroup } from '../machine/commands.ts'
import {
  type Creation,
  DEFAULT_KEEP,
  type Deletion,
  type KeepSetting,
} from '../machine/subscription/creations.ts'
import { isShared, isSharedSubscription } from '../machine/subscription/sharing.ts'
import type { FilterText } from '../machine/subscription/subscription-commands.ts'
import { readBarrier, type ReplicatedLog } from '../replicated-log.ts'

/** A reply with the longest filters still fits a peer frame. */
export const COPIES_PER_CALL_MAX = 128
/** 132 bits in base64. */
const DIGEST_LENGTH = 22

/** What a broker group knows of one consumer group's subscription to a topic name. */
export interface SharedRecord {
  readonly group: string
  /** Empty if the broker group has only deletions. */
  readonly creations: readonly Creation[]
  readonly deletions: readonly Deletion[]
  readonly isLasting: boolean
  readonly keep: KeepSetting
  /** The time since the last use; absent without one. No digest covers it. */
  readonly idleMs?: number
}

export interface TopicDigest {
  readonly topic: string
  /** Of all records. */
  readonly digest: string
  /** Of their deletions alone; empty without any. */
  readonly deletionsDigest: string
  /** The broker group has the topic, or a dormant subscription to it. */
  readonly isHeld: boolean
  readonly hasTopic: boolean
}

export interface TopicDigests {
  /** A digest of `topics`. */
  readonly tag: string
  /** Empty if the caller already has this tag. */
  readonly topics: readonly TopicDigest[]
}

/** What a missing subscription is created from. */
export interface SubscriptionCopy {
  readonly group: string
  /** `undefined` for an automatic consumer group. */
  readonly definition: CreateGroup | undefined
  readonly start: PeerStart
  readonly isDeclared: boolean
  readonly filter: FilterText
}

/** The leader of one broker group. Reads are linearizable, and throw `BrokerError`. */
export interface SubscriptionSource {
  digests(knownTag: string): Promise<TopicDigests>
  /** With `group`, returns only the record of that consumer group. */
  records(topic: string, group?: string): Promise<readonly SharedRecord[]>
  /** Groups that have no subscription any more are left out. */
  copies(topic: string, groups: readonly string[]): Promise<readonly SubscriptionCopy[]>
  /** `GroupFilters.exchange`. */
  exchangeFilters(report: FilterReport): Promise<FilterReport['filters']>
}

type Options = Pick<BrokerContext, 'view' | 'log' | 'reader' | 'now'>

export class SharedSubscriptions {
  readonly #options: Options
  /** By topic name. `version` stands for all that the digest depends on. */
  readonly #digests = new Map<string, { readonly version: string; readonly digest: TopicDigest }>()
  #reported: TopicDigests = { tag: digestOf([]), topics: [] }

  constructor(options: Options) {
    this.#options = options
  }

  async digests(knownTag: string): Promise<TopicDigests> {
    await confirmLeader(this.#options.log)
    const topics = await this.refresh()
    const before = this.#reported.topics
    if (topics.length !== before.length || topics.some((one, at) => one !== before[at])) {
      const tag = digestOf(
        topics.map(({ topic, digest, hasTopic }) => `${digest}${Number(hasTopic)}${topic}`),
      )
      this.#reported = { tag, topics }
    }
    return this.#reported.tag === knownTag ? { tag: knownTag, topics: [] } : this.#reported
  }

  async records(topic: string, group?: string): Promise<readonly SharedRecord[]> {
    await confirmLeader(this.#options.log)
    return this.#recordsOf(topic).filter((record) => record.group === (group ?? record.group))
  }

  async copies(topic: string, groups: readonly string[]): Promise<readonly SubscriptionCopy[]> {
    if (groups.length > COPIES_PER_CALL_MAX)
      throw new BrokerError('BAD_REQUEST', `a call copies at most ${COPIES_PER_CALL_MAX} subscriptions`)
    await confirmLeader(this.#options.log)
    const { view, now } = this.#options
    return groups.flatMap((name) => {
      const group = view.group(name)
      const fields = group && view.subscriptions.find(group.id, topic)?.fields
      if (group === undefined || fields === undefined) return []
      const definition = isAutomaticCopy(group) ? undefined : definitionOf(group)
      const { start, isDeclared, filter } = fields
      return { group: name, definition, start: startForPeer(start, now()), isDeclared, filter }
    })
  }

  /** The digests of the applied state. Only the records of changed topics are visited, in paced steps. */
  async refresh(): Promise<TopicDigest[]> {
    const { view, reader } = this.#options
    const topics = Array.from(view.topics(), ({ name }) => name)
    const names = new Set([...topics, ...view.subscriptions.topics(), ...view.deletedCreations.topics()])
    for (const name of this.#digests.keys()) if (!names.has(name)) this.#digests.delete(name)
    const digests: TopicDigest[] = []
    for (const name of names) {
      if (this.#digests.get(name)?.version !== this.#versionOf(name))
        await reader.pace(ITEM_UNITS + [...view.subscriptions.ofTopic(name)].length)
      const digest = this.digestOf(name)
      if (digest.isHeld || digest.deletionsDigest !== '') digests.push(digest)
    }
    return digests
  }

  digestOf(name: string): TopicDigest {
    const [known, version] = [this.#digests.get(name), this.#versionOf(name)]
    if (known?.version === version) return known.digest
    const [topic, records] = [this.#options.view.topic(name), this.#recordsOf(name)]
    const deletions = records.flatMap(({ group, deletions: all }) => all.map(({ id }) => `${group}\n${id}`))
    const live = records
      .filter(({ creations }) => creations.length > 0)
      .map(({ group, creations, isLasting, keep }) =>
        [group, isLasting, keep.keeps, keep.revision, ...creations.map(({ id }) => id)].join('\n'),
      )
    const digest = {
      topic: name,
      digest: digestOf([...live, ...deletions]),
      deletionsDigest: deletions.length === 0 ? '' : digestOf(deletions),
      isHeld: topic === undefined ? live.length > 0 : isShared(topic),
      hasTopic: topic !== undefined && isShared(topic),
    }
    this.#digests.set(name, { version, digest })
    return digest
  }

  #versionOf(name: string): string {
    const { view } = this.#options
    const { id = 0, messageType = 0, keepUnconsumed = false } = view.topic(name) ?? {}
    return `${id} ${messageType} ${keepUnconsumed} ${view.subscriptions.revisionOf(name)} ${view.deletedCreations.revisionOf(name)}`
  }

  #recordsOf(name: string): SharedRecord[] {
    const { view, now } = this.#options
    const topic = view.topic(name)
    const records = new Map<string, SharedRecord & { readonly deletions: Deletion[] }>()
    for (const { groupId, fields } of view.subscriptions.ofTopic(name)) {
      const group = view.groupById(groupId)?.name ?? ''
      if (!isSharedSubscription(group, fields, topic)) continue
      const { creations, isLasting, keep, usedAt } = fields
      const use = usedAt > 0 && { idleMs: Math.max(0, Math.floor(now() - usedAt)) }
      records.set(group, { group, creations, deletions: [], isLasting, keep, ...use })
    }
    for (const { group, id, deletedAt, isClusterWide } of view.deletedCreations.ofTopic(name)) {
      if (!isClusterWide) continue
      const record = records.getOrInsertComputed(group, () => ({
        group,
        creations: [],
        deletions: [],
        isLasting: false,
        keep: DEFAULT_KEEP,
      }))
      record.deletions.push({ id, deletedAt })
    }
    return [...records.values()]
  }
}

/** A read barrier of the leader. Throws NOT_LEADER. */
export async function confirmLeader(log: ReplicatedLog): Promise<void> {
  if (!log.leading) throw notLeader()
  await readBarrier(log)
}

/** The order of the texts does not matter. A text has no space. */
function digestOf(texts: readonly string[]): string {
  return createHash('sha256').update(texts.toSorted().join(' ')).digest('base64url').slice(0, DIGEST_LENGTH)
}
