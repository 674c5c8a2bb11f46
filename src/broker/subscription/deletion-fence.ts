/**
 * Keeps a broker group from copying a subscription back while its deletion is on the way to the other groups.
 *
 * The fence is a lease that is applied before the deletion is proposed, and a copy checks it in the turn of its own proposal.
 * So a copy either sees the fence, or precedes the deletion in the log.
 */
import { createHash } from 'node:crypto'
import type { BrokerContext } from '../context.ts'
import { encodeCommand } from '../machine/codec/command-encode.ts'
import { neededToFreeSpace } from '../machine/codec/command-traits.ts'
import { SUBSCRIPTIONS_LEVEL } from '../machine/levels.ts'
import type { MachineView } from '../machine/machine-view.ts'

/** Longer than a deletion takes to reach every available broker group, plus the age of a reply that may still be copied. */
export const DELETION_FENCE_MS = 60_000

/** Call it also if the subscription is missing here, because a copy may be in flight. Without `topic`, it covers all topics. */
export async function fenceDeletion(
  view: MachineView,
  log: Pick<BrokerContext['log'], 'propose'>,
  group: string,
  topic = '',
): Promise<void> {
  if (view.level < SUBSCRIPTIONS_LEVEL || view.brokerGroups.groups.size < 2) return
  const fence = encodeCommand({ type: 'setLeases', ttlMs: DELETION_FENCE_MS, names: [leaseOf(group, topic)] })
  // A full disk accepts both the deletion and a copy, so it must accept the fence between them.
  await log.propose(neededToFreeSpace(fence))
}

/**
 * For a caller that reads the state instead of proposing a deletion. Afterwards, each copy has been applied or never will be.
 *
 * A copy that was proposed before the fence was applied can follow it in the log. It precedes the renewal.
 */
export async function settleCopies(...fence: Parameters<typeof fenceDeletion>): Promise<void> {
  await fenceDeletion(...fence)
  await fenceDeletion(...fence)
}

/** `timeWithLeader` is the leader's reading. The applied time stands still while a full disk keeps the log idle. */
export function isFenced(
  { leases }: MachineView,
  timeWithLeader: number,
  group: string,
  topic: string,
): boolean {
  return ['', topic].some((scope) => (leases.get(leaseOf(group, scope))?.expiresAt ?? 0) > timeWithLeader)
}

/** The hash bounds the row of a deletion whose names do not exist. */
function leaseOf(group: string, topic: string): string {
  return `unsubscribed/${createHash('sha256').update(`${group} ${topic}`).digest('base64url')}`
}
