/** How catalog changes affect the subscriptions of classic groups. */
import type { Topic } from '../catalog/topics.ts'
import { LEGACY_CLASSIC } from './legacy.ts'
import type { GroupId, TopicId } from '../primitives.ts'
import type { MachineState } from '../state.ts'
import type { ClassicGroupView } from './classic-group.ts'

/** For this long after a topic is re-created or a group is restored, running consumers may hold stale offsets. */
export const STALE_OFFSETS_MS = 600_000

/** The lease during which a group's consumers may hold offsets of an earlier topic of the same name. */
export function staleOffsetsLease(groupId: GroupId, topicId: TopicId): string {
  return `stale/${groupId}/${topicId}`
}

export function subscribesTo(classic: ClassicGroupView | undefined, name: string): boolean {
  return classic?.subscriptions.some(({ topic }) => topic === name) === true
}

/** A subscription that is older than its topic may have read an earlier one. */
export function topicCreated(state: MachineState, topic: Topic): void {
  if (LEGACY_CLASSIC[state.level]?.omitsStaleOffsets) return
  const names: string[] = []
  for (const { id, classic } of state.groups.byId.values()) {
    if (subscribesTo(classic, topic.name)) names.push(staleOffsetsLease(id, topic.id))
  }
  state.leases.set({ ttlMs: STALE_OFFSETS_MS, names }, state.timeWithLeader)
}
