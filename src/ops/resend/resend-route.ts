/** Chooses the broker group for an exported message. The group that stored the message may no longer take it. */
import type { ExportedMessage } from '../../backup/exported-line.ts'
import { ownerOf } from '../../base/cluster/placement.ts'
import { BrokerError } from '../../base/errors.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_LITE } from '../../broker/api/catalog.ts'
import { headerOf } from '../../broker/api/queries.ts'
import type { TopicPlacement } from '../../rpc/generated/admin-types.ts'
import type { TargetQueues } from '../topic-restore/copy-missing.ts'

/** A broker group that holds the topic. */
export interface Holder {
  readonly group: string
  /** The group is not draining. */
  readonly isActive: boolean
  readonly placement: TopicPlacement | undefined
  readonly target: TargetQueues
}

/** `group` stored the message. */
type RoutedMessage = Pick<ExportedMessage, 'group' | 'queueId' | 'stored'>

/**
 * A message with an ordered key goes to the key's present owner. Any other message stays in its group if possible, and
 * otherwise moves with the rest of its queue, which keeps the queue's order. The result throws if no group takes the message.
 */
export function routeAmong<Target extends Holder>(
  topic: string,
  holders: readonly Target[],
): (message: RoutedMessage) => Target {
  const active = new Map(holders.filter(({ isActive }) => isActive).map((one) => [one.group, one]))
  const names = [...active.keys()]
  const [placement] = holders.flatMap((one) => one.placement ?? []).sort((a, b) => b.epoch - a.epoch)
  return (message) => {
    if (names.length === 0)
      throw new BrokerError(
        'BAD_REQUEST',
        `no active broker group has topic "${topic}": repeat the command with --create, or without the lines of that topic`,
      )
    const key = orderedKeyOf(message)
    const target =
      key === undefined || placement === undefined
        ? (active.get(message.group) ?? active.get(ownerOf(`${message.group}/${message.queueId}`, names)))
        : active.get(settledOwnerOf(key, placement) ?? '')
    if (target !== undefined) return target
    throw new BrokerError(
      'ILLEGAL_OPERATION',
      `the ordered keys of topic "${topic}" are moving: finish "topic extend", "cluster drain" or "cluster remove", and repeat the command`,
    )
  }
}

/** The hash of the lite topic or message group. A classic producer orders its messages by choosing a queue instead. */
function orderedKeyOf({ stored }: RoutedMessage): bigint | undefined {
  const { messageType, isClassic, hash } = headerOf(stored)
  const hasKey =
    messageType === MESSAGE_TYPE_LITE || (messageType === MESSAGE_TYPE_FIFO && isClassic !== true)
  return hasKey ? BigInt.asUintN(64, hash) : undefined
}

/** `undefined` while the key moves to another group. */
function settledOwnerOf(key: bigint, { brokerGroups, nextBrokerGroups }: TopicPlacement): string | undefined {
  const owner = ownerOf(key, brokerGroups)
  return nextBrokerGroups.length === 0 || ownerOf(key, nextBrokerGroups) === owner ? owner : undefined
}
