/**
 * The claims that a connection holds in consumer groups. They form one batch, whose request key is a fixed prefix and the
 * u64 id of the connection, and whose client hash is that id. So the claim rows record their connection.
 */
import { uint64At, utf8, Writer } from '../../../base/bytes.ts'
import { openBatch } from '../consume/claims/claim-ownership.ts'
import { type Claim, type ClaimBatch, hasDeadline } from '../consume/consumer.ts'
import { keyText, type MachineState } from '../state.ts'
import type { Connection } from './amqp-rows.ts'

const PREFIX = utf8('AMQP 1.0')
const NO_CLAIMS: ReadonlySet<Claim> = new Set()

/** Finds or creates the claim batch of a connection. Rule: the caller adds a claim, because a batch must not stay empty. */
export function batchOf(state: MachineState, connection: Connection): ClaimBatch {
  const request = requestOf(connection)
  return openBatch(state, request, request.subarray(PREFIX.length))
}

/** The claims that a connection holds. Their order differs between members, so `apply` must not depend on it. */
export function claimsOf(state: MachineState, connection: Connection): ReadonlySet<Claim> {
  const batches = state.batches.get(keyText(requestOf(connection)))
  const client = keyText(new Writer(8).uint64(connection.id).done())
  return batches?.find((batch) => keyText(batch.client.hash) === client)?.claims ?? NO_CLAIMS
}

/** The id of the connection that holds a claim, or 0. */
export function connectionOf({ batch, visibleAt }: Claim): number {
  return batch === undefined || hasDeadline(visibleAt) ? 0 : uint64At(batch.client.hash, 0)
}

function requestOf({ id }: Connection): Uint8Array {
  return new Writer(16).raw(PREFIX).uint64(id).done()
}
