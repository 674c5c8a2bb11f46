/**
 * Has the broker groups exchange their subscriptions around a command, instead of with their next retention round. So the
 * command sees the creations and deletions in all available groups, and a later one sees its own.
 */
import {
  type Absence,
  type Failure,
  gather,
  isUnavailable,
  type Results,
  type Scoped,
  selectGroups,
} from './fan-out.ts'
import { CHANGE_SHARE, type GroupClient, type GroupClients } from './group-client.ts'

/**
 * Returns the groups that will learn of the subscription by themselves. A group that fails is left to its next round.
 * One that has `failed` the command is not awaited again, because the wait could outlast the rest of the deadline.
 */
export async function exchangeSubscriptions(
  cluster: GroupClients,
  { group, topic }: { readonly group: string; readonly topic: string },
  failed: readonly Failure[] = [],
): Promise<ReadonlySet<string>> {
  const isSilent = (name: string): boolean => failed.some((one) => one.group === name && isUnavailable(one))
  const from = selectGroups(cluster, []).filter((name) => cluster.isAvailable(name) && !isSilent(name))
  const { parts } = await gather(from, (name) => cluster.exchangeSubscriptions(name, { group, topic, from }))
  return new Set(parts.flatMap(({ value }) => value))
}

export interface SpreadDeletion<Value> extends Results<Value> {
  /** Whether every group in `failed` will learn of the deletion when it returns. */
  readonly completesItself: boolean
}

/** Runs a deletion in the groups of a request. Unless the request names groups, the deletion also holds for those that it misses. */
export async function deleteAndSpread<Value>(
  cluster: GroupClients,
  { brokerGroups }: Scoped,
  deleted: { readonly group: string; readonly topic?: string },
  remove: (client: GroupClient) => Promise<Value>,
  absence: Absence,
): Promise<SpreadDeletion<Value>> {
  const groups = selectGroups(cluster, brokerGroups)
  const results = await gather(groups, (group) => remove(cluster.within(CHANGE_SHARE).on(group)), absence)
  const { parts, absent, failed } = results
  // A group that has refused the caller must not be overruled by the others.
  if (brokerGroups.length > 0 || !failed.every(isUnavailable)) return { ...results, completesItself: false }
  const spread = await gather(
    [...parts, ...absent].map(({ group }) => group),
    (group) => cluster.exchangeSubscriptions(group, { ...deleted, from: [], isDeleted: true }),
  )
  const told = spread.parts.filter(({ group }) => parts.some((part) => part.group === group))
  const willLearn = ({ group }: Failure): boolean => told.some(({ value }) => value.includes(group))
  return { ...results, completesItself: failed.every(willLearn) }
}
