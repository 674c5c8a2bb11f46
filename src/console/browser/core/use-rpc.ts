/** The query of one gRPC method. */
import type { CallName, Json, RequestOf, ResponseOf } from '../../server/api.ts'
import { rpc } from './api.ts'
import { type Query, type QueryOptions, useQuery } from './query.ts'

/** As `useQuery`, with the content of `request` as the dependency. */
export function useRpc<Name extends CallName>(
  name: Name,
  request: Json<RequestOf<Name>>,
  options?: QueryOptions,
): Query<Json<ResponseOf<Name>>> {
  return useQuery((signal) => rpc(name, request, signal), [name, JSON.stringify(request)], options)
}
