/** The choices of a broker group that several operations share. */
import type { QueueName } from '../../broker/api/delivery.ts'
import type { Routes } from '../operation.ts'
import type { OperationCall } from '../path/operation-call.ts'

/** A queue, and the broker group that the client's route gives for it. */
export interface RoutedQueue extends QueueName {
  /** Empty if the client names none. */
  readonly brokerGroup: string
}

/** To the group that issued a handle. */
export function toIssuer<Request, Result, Reply>(
  { cluster, own }: Routes,
  issuer: string | undefined,
  call: OperationCall<Request, Result, Reply>,
): Promise<Reply> {
  return (cluster === undefined ? own : cluster.groups.pathTo(cluster.issuerOf(issuer))).call(call)
}

export async function toQueue<Request extends RoutedQueue, Result, Reply>(
  { cluster, own }: Routes,
  call: OperationCall<Request, Result, Reply>,
): Promise<Reply> {
  if (cluster === undefined) return own.call(call)
  const { brokerGroup, topic } = call.request
  return cluster.groups
    .pathTo(brokerGroup || cluster.defaultGroupOf(await cluster.routeOf(call, topic)))
    .call(call)
}
