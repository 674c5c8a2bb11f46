/** Chooses the broker group for a send, for every client protocol. Pure. */
import type { GroupDirectory } from '../../base/cluster/broker-groups.ts'
import { broken } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { ownerOf, ownerOfHash } from '../../base/cluster/placement.ts'
import type { TopicShard } from '../../routing/groups/api.ts'
import type { MergedRoute } from '../../routing/groups/topic-routes-merge.ts'

/** `apache.rocketmq.v2.Permission`. */
const WRITE = 3
const READ_WRITE = 4

/** The properties of a send that determine its broker group. */
export interface SendTarget {
  readonly topic: string
  /** The `hash64` of each FIFO message group and lite topic in the send; empty for an unordered send. */
  readonly orderedKeys: readonly bigint[]
  /** A 32-bit hash that is the same when a client repeats the send, so that the repeat is deduplicated. */
  readonly spread: number
  /** The client's first attempt is still in progress, so a second group would store a duplicate. */
  readonly isBackup?: boolean
}

/** The state of the groups, as far as the choice depends on it. */
export interface GroupHealth {
  readonly directory: GroupDirectory
  isAvailable(group: string): boolean
}

/**
 * The groups that may take a send; never empty. An ordered send has exactly one, whether or not it is up. Throws
 * BAD_REQUEST if the ordered keys have different owners, and NO_LEADER if the owner cannot be determined.
 */
export function candidatesOf(target: SendTarget, route: MergedRoute, health: GroupHealth): string[] {
  if (target.orderedKeys.length > 0) return [ownerOfAll(target, route)]
  const accepts = ({ group, permission }: TopicShard): boolean =>
    (permission === WRITE || permission === READ_WRITE) &&
    health.directory.groups.get(group)?.state === 'active'
  // If no shard qualifies, the leaders are asked anyway: the route may be stale, and they name the reason.
  const accepting = narrow(route.shards, accepts)
  return narrow(accepting, ({ group }) => health.isAvailable(group)).map(({ group }) => group)
}

/**
 * The only group that may take a send with an idempotency key, whether or not it is up, because no other group would
 * recognize a retry. Throws as `candidatesOf` does.
 */
export function keyOwnerOf(target: SendTarget, route: MergedRoute, directory: GroupDirectory): string {
  if (target.orderedKeys.length > 0) return ownerOfAll(target, route)
  const known = candidatesOf(target, route, { directory, isAvailable: () => true })
  const owner = takeCandidate(target, [...known, ...route.unanswered])
  if (known.includes(owner)) return owner
  throw new BrokerError('NO_LEADER', `broker group ${owner} does not answer and may own this idempotency key`)
}

/** Removes and returns the preferred candidate. With rendezvous hashing, a group that fails moves only its own sends. */
export function takeCandidate({ spread }: SendTarget, candidates: string[]): string {
  const group = ownerOfHash(spread, 0, candidates)
  candidates.splice(candidates.indexOf(group), 1)
  return group
}

function narrow(shards: readonly TopicShard[], test: (shard: TopicShard) => boolean): readonly TopicShard[] {
  const passed = shards.filter(test)
  return passed.length > 0 ? passed : shards
}

function ownerOfAll({ topic, orderedKeys }: SendTarget, route: MergedRoute): string {
  const { placement } = route
  if (placement === undefined) return firstShard(topic, route)
  const owners = [...new Set(orderedKeys.map((key) => ownerOf(key, placement.groups)))]
  const [owner] = owners
  if (owner !== undefined && owners.length === 1) return owner
  throw new BrokerError(
    'BAD_REQUEST',
    `a batch is stored in one broker group, but its message groups or lite topics belong to ${owners.sort().join(' and ')}; send one batch for each message group or lite topic`,
  )
}

/** A group that has not answered could be the first, and a send to a later one could then overtake its messages. */
function firstShard(topic: string, { shards, unanswered }: MergedRoute): string {
  const { group } = shards[0] ?? broken('a route has a shard', { topic })
  const earlier = unanswered.find((other) => other < group)
  if (earlier === undefined) return group
  const message = `broker group ${earlier} does not answer and may own the ordered messages of topic "${topic}"`
  throw new BrokerError('NO_LEADER', message)
}
