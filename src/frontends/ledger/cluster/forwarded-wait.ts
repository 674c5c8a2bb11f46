/** Shortens the wait of a call for another broker group, which does not know the caller's deadline. */
import type { CampaignRequest, WatchWriterRequest } from '../../../rpc/generated/ledger-types.ts'
import { codecOf } from '../../../rpc/protos.ts'

/** The time that is left for finding the group, and for its answer. */
const RESERVE_MS = 1_000

const campaigns = codecOf<CampaignRequest>('dledger.v1.CampaignRequest')
const watches = codecOf<WatchWriterRequest>('dledger.v1.WatchWriterRequest')

/** The request with a wait, if it has one, that ends within `remainingMs`. */
export function withWaitWithin(method: string, request: Buffer, remainingMs: number): Buffer {
  const codec = method === 'Campaign' ? campaigns : method === 'WatchWriter' ? watches : undefined
  const waitMs = Math.max(1, Math.floor(Math.max(remainingMs - RESERVE_MS, remainingMs / 2)))
  if (codec === undefined || codec.decode(request).waitMs <= waitMs) return request
  // Concatenated protobuf messages merge, and the last value wins.
  return Buffer.concat([request, codec.encode({ waitMs })])
}
