/** The methods of `dledger.v1.Storage`: purges, restores of topics and compaction. */
import { onCluster, onTopic } from '../../auth/permission.ts'
import { RESEND_ITEMS_MAX } from '../../base/limits.ts'
import type { AdminService } from '../../core/admin-method.ts'
import type { Core } from '../../core/core.ts'
import { TOPIC } from '../../rpc/checks/field-limits.ts'
import type { StorageCalls } from '../../rpc/generated/storage-types.ts'
import { compact, planCompaction, purgeTopic, restoreStep } from '../../cluster/fan-out/storage.ts'

const STORAGE = { filter: null, target: 'group', console: 'hidden' } as const
const COMPACTION = { ...STORAGE, requires: () => [onCluster('Update')], limits: {} }
/** Restored messages bypass the checks and the quotas of a send. */
const RESTORE = { ...STORAGE, requires: 'superUser', limits: { name: TOPIC } } as const
const ITEMS = { itemsMax: RESEND_ITEMS_MAX }
/** The longest string of MQTT, and of a command. */
const TEXT_BYTES_MAX = 0xffff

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
      DescribeHistory: {
        ...RESTORE,
        audit: null,
        limits: {},
        merge: restoreStep('DescribeHistory'),
        run: ({ index }) => admin.storage.describeHistory(index),
      },
      FindOrigins: {
        ...RESTORE,
        audit: null,
        limits: { name: TOPIC, origins: ITEMS },
        merge: restoreStep('FindOrigins'),
        run: (request) => admin.storage.findOrigins(request),
      },
      PrepareReaders: {
        ...RESTORE,
        audit: ({ readers }) => `${readers.length} readers`,
        limits: { readers: { ...ITEMS, bytesMax: TEXT_BYTES_MAX } },
        merge: restoreStep('PrepareReaders'),
        run: ({ readers }) => admin.storage.prepareReaders(readers),
      },
      Resend: {
        ...RESTORE,
        audit: ({ name, isLedger }) => `${isLedger ? 'Ledger' : 'Topic'}:${name}`,
        limits: { name: TOPIC, items: ITEMS },
        merge: restoreStep('Resend'),
        run: (request) => admin.storage.resend(request),
      },
      ResendRecalls: {
        ...RESTORE,
        audit: ({ sends }) => `${sends.length} recalls`,
        limits: { sends: ITEMS },
        merge: restoreStep('ResendRecalls'),
        run: ({ sends }) => admin.storage.resendRecalls(sends),
      },
    },
  }
}
