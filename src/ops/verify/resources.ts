/** Creates and deletes the topic and the consumer group of a `verify` run. Both have the same name. */
import { BrokerError } from '../../base/errors.ts'
import { ATTEMPTS_MAX } from '../../base/limits.ts'
import { unless } from '../../base/tasks/unless.ts'
import { MessageType } from '../../rpc/generated/apache-enums.ts'
import type { AdminClient } from '../clients/admin-client.ts'

/**
 * Throws `BrokerError`. The name is unique, so an existing resource comes from an attempt at another member. Without
 * `brokerGroups`, the topic is on all groups of a cluster. Returns the groups that share it; none outside a cluster.
 */
export async function createResources(
  admin: AdminClient,
  name: string,
  brokerGroups: readonly string[],
): Promise<readonly string[]> {
  await unless(
    ['TOPIC_EXISTS'],
    admin.call('CreateTopic', { name, messageType: MessageType.FIFO, queueCount: 1, brokerGroups }),
  )
  // With the most attempts, a long outage moves no message to the dead-letter queue.
  await unless(
    ['GROUP_EXISTS'],
    admin.call('CreateGroup', { name, fifo: true, start: 'earliest', attemptsMax: ATTEMPTS_MAX }),
  )
  return (await admin.call('DescribeTopic', { name, brokerGroups })).placement?.brokerGroups ?? []
}

/** Returns whether both are gone. The topic goes first, so that a late receive cannot create the group again. */
export async function deleteResources(admin: AdminClient, name: string): Promise<boolean> {
  try {
    await unless(['TOPIC_NOT_FOUND'], admin.call('DeleteTopic', { name }))
    await unless(['GROUP_NOT_FOUND'], admin.call('DeleteGroup', { name }))
    return true
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return false
  }
}
