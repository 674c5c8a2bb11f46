/** Presents the readers that a broker group below `SUBSCRIPTIONS_LEVEL` infers as the subscriptions that its upgrade will derive. */
import {
  digestOfNames,
  NO_FILTER,
  type Subscriber,
  type SubscriptionCopy,
  type TopicDigests,
} from '../../broker/api/cluster.ts'
import type { Calls } from '../../routing/calls/calls.ts'
import { copyAt } from '../../routing/groups/consumer-group-copies.ts'
import { stepsAt } from './steps.ts'
import { refusalOf } from './survey.ts'

export class LegacySubscriptions {
  readonly #calls: Calls
  readonly #group: string
  readonly #readers = new Map<string, readonly string[]>()

  private constructor(calls: Calls, group: string) {
    this.#calls = calls
    this.#group = group
  }

  /** A group that answers but cannot list its readers counts as having none, so that it does not stop releases until its upgrade. */
  static async read(calls: Calls, group: string): Promise<LegacySubscriptions> {
    const result = new LegacySubscriptions(calls, group)
    await refusalOf(['NOT_IMPLEMENTED', 'LIMIT_REACHED'], async () => {
      for (const { topic, consumerGroups } of await stepsAt(calls, group).readers())
        result.#readers.set(topic, consumerGroups)
    })
    return result
  }

  digests(): TopicDigests {
    const topics = Array.from(this.#readers, ([topic, names]) => ({ topic, digest: digestOfNames(names) }))
    return { tag: digestOfNames(topics.map(({ topic, digest }) => digest + topic)), topics, isPartial: true }
  }

  subscribers(topic: string): readonly Subscriber[] {
    return (this.#readers.get(topic) ?? []).map((group) => ({ group, declaredTime: undefined }))
  }

  async copies(topic: string, groups: readonly string[]): Promise<SubscriptionCopy[]> {
    const copies: SubscriptionCopy[] = []
    for (const group of groups) {
      const copy = await copyAt(this.#calls, this.#group, group, topic)
      if (copy === undefined) continue
      const { start } = copy.definition
      copies.push({
        group,
        definition: copy.isAutomatic === true ? undefined : copy.definition,
        start: { from: start.from, ms: start.from === 'time' ? start.time : copy.ageMs },
        isDeclared: false,
        filter: NO_FILTER,
      })
    }
    return copies
  }
}
