/** Finds the topics whose messages outlast the retention of the log, by time or for readers (`keeping.ts`). Pure. */
import { largestOf } from '../../../base/access/fair-share.ts'
import { presentCount } from '../../../base/gaps.ts'
import type { RetentionConfig } from '../../../config/config.ts'
import type { TopicId } from '../../machine/commands.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import { type IsBarred, Keeping } from '../../machine/retention/keeping.ts'
import { type Owed, owedIn } from '../../machine/retention/owed.ts'
import type { ForwardView, GroupView, QueueView, TopicView } from '../../machine/view.ts'
import { guaranteedMs } from '../retention-kinds.ts'

/** Why a topic keeps messages. */
export interface Keepers {
  readonly topic: TopicView
  /** The topic whose share of the budget pays. For dead letters and retries it is a topic that their group reads. */
  readonly payer: TopicId
  /** 0 unless the topic's retention is guaranteed, and longer than that of the log. */
  readonly longerMs: number
  /** `undefined` if only the time keeps messages. With neither groups nor forwards, the topic waits for a first reader. */
  readonly groups: readonly GroupView[] | undefined
  readonly forwards: readonly ForwardView[]
  /** As in `KeepingReaders`. */
  readonly isForAll: boolean
}

/** Only the topics that keep messages. Visits every topic. */
export function keepersByTopic(
  view: MachineView,
  config: RetentionConfig,
  isBarred: IsBarred,
): ReadonlyMap<TopicId, Keepers> {
  const found = new Map<TopicId, Keepers>()
  const keeping = new Keeping(view, isBarred)
  for (const topic of view.topics()) {
    const { payer = topic.id, groups, forwards = [], isForAll = false } = keeping.of(topic) ?? {}
    const longerMs = guaranteedMs(topic, config)
    if (groups !== undefined || longerMs > 0)
      found.set(topic.id, { topic, payer, longerMs, groups, forwards, isForAll })
  }
  return found
}

/** What a queue keeps for readers; `undefined` if only the time keeps its messages. */
export function keptFor(view: MachineView, keepers: Keepers, queue: QueueView): Owed | undefined {
  const { topic, groups, forwards, isForAll } = keepers
  return groups && owedIn(view, { topic, groups, forwards, isForAll }, queue)
}

/** The group with the most undelivered messages, if any has one. */
export function slowestGroup(view: MachineView, keepers: Keepers): GroupView | undefined {
  const queues = keepers.topic.queues.flatMap((queue) => view.queue(queue) ?? [])
  return largestOf(keepers.groups ?? [], (group) => {
    const alone = { ...keepers, groups: [group], forwards: [] }
    return queues.reduce(
      (sum, queue) => sum + presentCount(queue, owedIn(view, alone, queue).undeliveredFrom),
      0,
    )
  })
}
