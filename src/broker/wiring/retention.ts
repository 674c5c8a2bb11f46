/** Builds the parts of a broker that decide how long messages stay, and how much may outlive retention. */
import { EntryMover } from '../ledger/entry-mover.ts'
import { CopyAccount } from '../retention/floor/copy-account.ts'
import { DirectoryUsage } from '../retention/space/directory-usage.ts'
import { RetainedBudget } from '../retention/keeping/retained-budget.ts'
import { Retention } from '../retention/retention.ts'
import { SendPacer } from '../retention/space/send-pacer.ts'
import { SubscriptionSync } from '../subscription/subscription-sync.ts'
import { Admission } from '../write/admission.ts'
import type { Delivery } from './delivery.ts'
import type { Foundation } from './foundation.ts'

/** Far enough below the point at which a topic can have used up its share. */
const FILLING_QUOTA_SHARE = 1 / 4

export interface RetentionParts {
  readonly sync: SubscriptionSync
  readonly retention: Retention
  readonly directory: DirectoryUsage
  readonly pacer: SendPacer
  readonly room: RetainedBudget
  readonly admission: Admission
  /** The size limit of the data directory, or the size of the disk without one. */
  readonly retentionBytes: () => number
}

export function wireRetention(parts: Foundation & Delivery): RetentionParts {
  const { options, context, log, jobs, settings, time, groupSpace } = parts
  const config = settings.retention
  const isIndexRebuilding = (): boolean => options.host.isIndexRebuilding?.() ?? false
  const directory = jobs.add(
    'member',
    new DirectoryUsage({ ...context, disk: options.disk, retained: log.retained, isIndexRebuilding }),
  )
  const isQuotaFilling = (): boolean => room.account.chargedBytes >= room.quotaBytes * FILLING_QUOTA_SHARE
  const sync = new SubscriptionSync({
    ...context,
    directory: parts.brokerGroups,
    groupPeers: () => options.host.groupPeers(),
    isQuotaFilling,
    sources: () => options.host.subscriptionsAt,
  })
  const retention = jobs.add(
    'leader',
    new Retention({
      ...context,
      config,
      retained: log.retained,
      directory,
      uses: parts.uses,
      sync,
      isQuotaFilling,
      refusedOwners: () => room.refused(),
      copies: new CopyAccount(),
      ledgers: new EntryMover({ view: options.ledgers, log, clock: context.clock }),
      timeWithLeader: () => time.timeWithLeader(),
      passed: () => parts.deadlines.poke(),
      room: () => groupSpace.room(),
      isBarred: (user, topic) => options.host.isBarred(user, topic),
      diskBytes: () => parts.diskGuard.totalBytes,
      hasSpace: () => groupSpace.hasSpace,
      spareBytes: () => groupSpace.spareBytes,
    }),
  )
  parts.diskGuard.onChecked(() => retention.diskChecked())
  const pacer = jobs.add(
    'leader',
    new SendPacer({
      ...context,
      progress: () => retention.limit.progress,
      limitBytes: () => settings.retention.bytes ?? Number.POSITIVE_INFINITY,
      logBytes: () => retention.limit.logBytes + log.waitingBytes,
      retainNow: () => retention.poke(),
    }),
  )
  const retentionBytes = (): number => settings.retention.bytes ?? parts.diskGuard.totalBytes
  const room: RetainedBudget = new RetainedBudget(
    context.view,
    () => retentionBytes() / 2,
    retention.keptBytes,
    (topicId) => retention.fillsDisk(topicId),
  )
  const admission = new Admission({ space: groupSpace, pacer, budget: room, memory: options.memory, time })
  return { sync, retention, directory, pacer, room, admission, retentionBytes }
}
