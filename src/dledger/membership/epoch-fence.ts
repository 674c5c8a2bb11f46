/**
 * Decides which of two members of a group is fenced when one greets the other. Pure.
 *
 * A greeting from a later epoch fences a member whatever its membership says, because that history may have removed the
 * sender or reused its id. Only peer TLS authenticates such a greeting.
 */
import type { GreetingRules, Hello } from '../peers/greeting-codec.ts'
import { supersededReason, supersedes } from './cluster-lineage.ts'

export interface EpochFence {
  readonly fenced: 'sender' | 'receiver'
  readonly reason: string
}

/**
 * `ownFence` is why a later epoch has superseded the receiver, if one has. Ids and data directories are not checked, because a
 * superseded branch may have removed the sender or given its id to another member.
 */
export function epochFenceOf(
  hello: Pick<Hello, 'clusterId' | 'group' | 'fromId'>,
  receiver: GreetingRules,
  ownFence: string | undefined,
): EpochFence | undefined {
  const { clusterId, group } = receiver
  if (hello.group !== group) return undefined
  if (supersedes(clusterId, hello.clusterId))
    return { fenced: 'sender', reason: supersededReason(clusterId, hello.clusterId) }
  if (supersedes(hello.clusterId, clusterId))
    return { fenced: 'receiver', reason: supersededReason(hello.clusterId, clusterId) }
  return hello.clusterId === clusterId && ownFence !== undefined
    ? { fenced: 'sender', reason: ownFence }
    : undefined
}
