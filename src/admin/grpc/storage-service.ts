/** `dledger.v1.Storage`: the gRPC binding of purges and compaction. */
import type { StorageCalls } from '../../rpc/generated/storage-types.ts'
import type { Method } from '../../rpc/service.ts'
import { typedService } from '../../rpc/typed-service.ts'
import type { StorageOperations } from '../storage-operations.ts'

/** The methods for the client port. */
export function storageMethods(storage: StorageOperations): readonly Method[] {
  return typedService<StorageCalls>('dledger.v1.Storage', {
    PurgeTopic: (_context, request) => storage.purgeTopic(request),
    PlanCompaction: async (_context, request) => ({ plans: [await storage.planCompaction(request)] }),
    Compact: (_context, request) => storage.compact(request),
  })
}
