/** Builds the parts of a broker that decide how long messages stay, and how much may outlive retention. */
import { EntryMover } from '../ledger/entry-mover.ts'
import { RetainedBudget } from '../retention/retained-budget.ts'
import { RetentionGrace } from '../retention/retention-grace.ts'
import { Retention } from '../retention/retention.ts'
import type { Delivery } from './delivery.ts'
import type { Foundation } from './foundation.ts'

export interface RetentionParts {
  readonly grace: RetentionGrace
  readonly retention: Retention
  readonly room: RetainedBudget
  /** The size limit of the log, or the size of the disk without one. */
  readonly retentionBytes: () => number
}

export function wireRetention(parts: Foundation & Delivery): RetentionParts {
  const { options, context, log, jobs, settings, time, groupSpace } = parts
  const config = settings.retention
  const grace = jobs.add(
    'leader',
    new RetentionGrace({
      ...context,
      config,
      pausedMs: () => time.pausedMs,
      setBackMs: () => time.setBackMs,
    }),
  )
  const retention = jobs.add(
    'leader',
    new Retention({
      ...context,
      config,
      retained: log.retained,
      ledgers: new EntryMover({ view: options.ledgers, log, clock: context.clock }),
      expiryTime: () => grace.expiryTime(),
      passed: () => parts.deadlines.poke(),
      room: () => groupSpace.room(),
      isBarred: (user, topic) => options.host.isBarred(user, topic),
      hasSpace: () => groupSpace.hasSpace,
    }),
  )
  const retentionBytes = (): number => settings.retention.bytes ?? parts.diskGuard.totalBytes
  const room = new RetainedBudget(context.view, () => retentionBytes() / 2, retention.keptBytes)
  return { grace, retention, room, retentionBytes }
}
