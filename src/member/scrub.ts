/** The scrub of a member, by its configuration. */
import type { BrokerConfig } from '../config/config.ts'
import type { Clock, Logger } from '../base/ports.ts'
import { Scrub } from '../dledger/repair/scrub.ts'
import { ScrubFile } from '../dledger/repair/scrub-file.ts'
import type { MemberStorage } from './storage.ts'

const HOUR_MS = 3_600_000
/** What is kept is read so many times at least before it goes. */
const READS_MIN = 3

/** One pass takes the configured period, or a third of the retention time if that is less. */
export function openScrub(
  { log, retention }: Pick<BrokerConfig, 'log' | 'retention'>,
  storage: Pick<MemberStorage, 'log' | 'disk'>,
  clock: Clock,
  logger: Logger,
): Scrub {
  return new Scrub({
    log: storage.log.care,
    file: new ScrubFile(storage.disk),
    periodMs: Math.min(log.scrubPeriodMs, (retention.hours * HOUR_MS) / READS_MIN),
    clock,
    logger,
  })
}
