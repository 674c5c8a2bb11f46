/** Merges the broker groups' reports on one topic into its route. Pure. */
import type { Placement } from '../../base/cluster/broker-groups.ts'
import { isSamePlacement } from '../../base/cluster/placement.ts'
import type { TopicRoute, TopicShard } from './api.ts'
import type { TopicPart } from './topic-routes-codec.ts'

/** A route, and how complete it is. */
export interface MergedRoute extends TopicRoute {
  /** Groups that have never answered about the topic and may hold it, sorted. */
  readonly unanswered: readonly string[]
}

/**
 * The route over the cluster's `groups`; `undefined` if none is known to hold the topic. In `parts`, `null` is a denial. A
 * group of the placement that has never answered is assumed to hold a shard like the first one, so that a member that
 * starts while the group is down gives clients the same route as the others.
 */
export function mergeRoute(
  groups: Iterable<string>,
  parts: ReadonlyMap<string, TopicPart | null>,
): MergedRoute | undefined {
  const names = [...groups].sort()
  const held = names.flatMap((group) => parts.get(group) ?? [])
  const [model] = held
  if (model === undefined) return undefined
  const placement = held.reduce<Placement | undefined>((best, part) => newer(best, part.placement), undefined)
  const unanswered = names.filter((group) => !parts.has(group))
  const shards = names.flatMap((group): TopicShard[] => {
    const isAssumed = !parts.has(group) && placement?.groups.includes(group) === true
    const part = isAssumed ? model : parts.get(group)
    if (part === undefined || part === null) return []
    return [
      { group, queueCount: part.queueCount, messageType: part.messageType, permission: part.permission },
    ]
  })
  return { shards, placement, unanswered }
}

/** Whether two reports are equal. `undefined` means no report. */
export function isSamePart(a: TopicPart | null | undefined, b: TopicPart | null): boolean {
  if (a === undefined || a === null || b === null) return a === b
  return (
    a.queueCount === b.queueCount &&
    a.messageType === b.messageType &&
    a.permission === b.permission &&
    (a.placement === b.placement || isSamePlacement(a.placement, b.placement))
  )
}

function newer(a: Placement | undefined, b: Placement | undefined): Placement | undefined {
  return (b?.epoch ?? 0) > (a?.epoch ?? 0) ? b : a
}
