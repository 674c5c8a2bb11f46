/** The work of retention on the data that older format levels leave behind. */
import { RETENTION_KINDS } from '../../base/attributes/topic.ts'
import type { BrokerContext } from '../context.ts'
import { encodeCommand } from '../machine/codec/command-encode.ts'
import { CLOSED_SEGMENTS_LEVEL, OVERDUE_LEVEL } from '../machine/levels.ts'
import type { LatePointers } from './floor/late-pointers.ts'
import { retentionKindOf } from './retention-kinds.ts'

const TOPICS_PER_ROUND = 1_024

/**
 * Finds the messages whose bytes are already below the floor, even if no consumer asks for them. Only
 * data from before `UNREADABLE_MESSAGES_LEVEL` has any, so one search for each leadership is enough.
 */
export class UnreadableSearch {
  #isDone = false

  /** Call it when a leadership begins. */
  reset(): void {
    this.#isDone = false
  }

  async run({ view, reader }: Pick<BrokerContext, 'view' | 'reader'>, late: LatePointers): Promise<void> {
    if (this.#isDone) return
    for (const queue of Array.from(view.queues(), (one) => one.queue)) {
      for await (const offset of late.below(queue, view.floors.position))
        await reader.readablePointer(queue, offset)
    }
    this.#isDone = true
  }
}

/** Whether a trim can state what the leader found owed. */
export function statesOwedFrom({ level }: BrokerContext['view']): boolean {
  return level >= OVERDUE_LEVEL
}

/** Whether every member accepts a segment that was closed before it was full. */
export function closesSegments({ level }: BrokerContext['view']): boolean {
  return level >= CLOSED_SEGMENTS_LEVEL
}

/** Ends the grace period that an outage starts at an earlier format level, so that the entries of ledgers expire. */
export async function endGrace({ view, log }: Pick<BrokerContext, 'view' | 'log'>): Promise<void> {
  const { graceEnd } = view
  if (graceEnd !== undefined) await log.propose(encodeCommand({ type: 'setGrace', ...graceEnd }))
}

/** Gives each retention from an earlier format level the kind that it has in effect. `apply` does not know `retention.hours`. */
export async function recordRetentionKinds(
  { view, log }: Pick<BrokerContext, 'view' | 'log'>,
  logRetentionMs: number,
): Promise<void> {
  const unchanged = { type: 'updateTopic', queueCount: null, permission: null, retentionMs: null } as const
  const topics = [...view.topics()].filter(
    (one) => one.retentionMs > 0 && one.retentionKind === RETENTION_KINDS.none,
  )
  await Promise.all(
    topics
      .slice(0, TOPICS_PER_ROUND)
      .map(({ name, retentionMs }) =>
        log.propose(
          encodeCommand({ ...unchanged, name, retentionKind: retentionKindOf(retentionMs, logRetentionMs) }),
        ),
      ),
  )
}
