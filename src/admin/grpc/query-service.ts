/** `dledger.v1.Query`: the gRPC binding of message queries. */
import type { QueryCalls } from '../../rpc/generated/query-types.ts'
import type { Method } from '../../rpc/service.ts'
import { typedService } from '../../rpc/typed-service.ts'
import type { QueryAdmin } from '../query-admin.ts'

/** The methods for the client port. */
export function queryMethods(queries: QueryAdmin): readonly Method[] {
  return typedService<QueryCalls>('dledger.v1.Query', {
    GetMessage: (_context, request) => queries.byId(request),
    QueryMessages: (_context, request) => queries.byKey(request),
    BrowseMessages: (_context, request) => queries.browse(request),
    TraceMessage: (_context, request) => queries.trace(request),
    CountDelayedMessages: () => queries.countDelayed(),
    ListDelayedMessages: (_context, request) => queries.listDelayed(request),
  })
}
