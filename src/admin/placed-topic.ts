/** Creates a topic together with its placement, on the leader. */
import type { LogIndex } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import { clusterCommandFault } from '../broker/api/cluster.ts'
import type { Broker } from '../broker/api/lifecycle.ts'
import type { TopicPlacement } from '../rpc/generated/admin-types.ts'

/**
 * `create` must propose the topic before it first waits. The placement of a new topic is proposed in the same turn, so it
 * precedes every send in the log: a send needs the id that applying the topic assigns. Returns an index that covers both.
 */
export async function createPlacedTopic(
  { machine, clusterChanges }: Pick<Broker, 'machine' | 'clusterChanges'>,
  name: string,
  { epoch, brokerGroups: groups }: TopicPlacement,
  create: () => Promise<LogIndex>,
): Promise<LogIndex> {
  const placement = { epoch, groups, next: undefined }
  // Checked first, so that a refused request creates no topic.
  const fault =
    machine.brokerGroups.groups.size === 0
      ? 'a placement needs a broker group that has joined a cluster'
      : clusterCommandFault({ type: 'setPlacement', topic: name, expectedEpoch: 0, placement })
  if (fault !== undefined) throw new BrokerError('BAD_REQUEST', fault)
  const place = (): Promise<void> => clusterChanges.setPlacement(name, 0, placement)
  // An existing topic gets no placement from a request whose settings it refuses.
  const isNew = machine.topic(name) === undefined
  const [created] = await Promise.allSettled([create(), isNew && place()])
  if (created.status === 'rejected') throw created.reason
  if (machine.topic(name)?.placement === undefined) await place()
  return machine.appliedIndex
}
