/** The methods of `dledger.v1.Storage`: purges, restores of topics and compaction. */
import { onCluster, onTopic } from '../../auth/permission.ts'
import type { AdminService } from '../../core/admin-method.ts'
import type { Core } from '../../core/core.ts'
import { TOPIC } from '../../rpc/checks/field-limits.ts'
import type { StorageCalls } from '../../rpc/generated/storage-types.ts'
import { compact, planCompaction, purgeTopic, restoreStep } from '../../cluster/fan-out/storage.ts'

const STORAGE = { filter: null, target: 'group', console: 'hidden' } as const
const COMPACTION = { ...STORAGE, requires: () => [onCluster('Update')], limits: {} }
/** Restored messages bypass the checks and the quotas of a send. */
const RESTORE = { ...STORAGE, requires: 'superUser', limits: { name: TOPIC } } as const

export function storageService({ admin }: Core): AdminService<StorageCalls> {
  return {
    name: 'dledger.v1.Storage',
    methods: {
      PurgeTopic: {
        ...STORAGE,
        console: 'exposed',
        requires: ({ name }) => [onTopic(name, 'Delete')],
        audit: ({ name, dryRun }) => `Topic:${name}${dryRun ? ' dry run' : ''}`,
        limits: { name: TOPIC },
        merge: purgeTopic,
        run: (request) => admin.storage.purgeTopic(request),
      },
      PlanCompaction: {
        ...COMPACTION,
        audit: null,
        merge: planCompaction,
        run: async (request) => ({ plans: [await admin.storage.planCompaction(request)] }),
      },
      Compact: {
        ...COMPACTION,
        audit: ({ target }) => `Log up to ${target}`,
        merge: compact,
        run: (request) => admin.storage.compact(request),
      },
      ScanTopic: {
        ...RESTORE,
        audit: ({ name }) => `Topic:${name}`,
        merge: restoreStep('ScanTopic'),
        run: (request) => admin.storage.scanTopic(request),
      },
      RestoreMessages: {
        ...RESTORE,
        audit: ({ name }) => `Topic:${name}`,
        merge: restoreStep('RestoreMessages'),
        run: (request) => admin.storage.restoreMessages(request),
      },
    },
  }
}
