/** The sizes and periods of a soak, which depend on each other. */

export const MIB = 1024 * 1024
export const MINUTE_MS = 60_000
export const FULL_MINUTES = 120

/** The smallest segment that a member accepts. */
export const SEGMENT_BYTES = 64 * MIB
export const RETENTION_BYTES = 3 * SEGMENT_BYTES

/** A member sizes its caches from this limit. They fill during the warm-up, so later growth of its resident memory is a leak. */
export const MEMORY_LIMIT_BYTES = 512 * MIB
/** This group has no memory limit, and so the default cache sizes. Light traffic still fills those caches after hours. */
export const UNLIMITED_GROUP = 'broker-1'

export interface Plan {
  readonly durationMs: number
  /** Whether the warm-up, a quarter of the run, fills the log, the caches and the backup directory. */
  readonly isFull: boolean
  /** The largest body of a burst. In a full run, it turns each log over in less than 15 minutes. */
  readonly bodyBytes: number
  /** Each round has one fault and two backups, so a backup copies the log before retention deletes it. */
  readonly roundMs: number
  readonly backupKeepMs: number
  /** How long kept messages wait for their consumer. Rule: longer than a turnover, so that retention must move them. */
  readonly keptMs: number
}

/** A shorter run than the full one is compressed, so that ten minutes reach retention, pruning and every fault. */
export function planOf(minutesText = String(FULL_MINUTES)): Plan {
  const minutes = Number(minutesText)
  if (!(minutes >= 1 && minutes <= 10_000))
    throw new Error(`SOAK_MINUTES must be a number from 1 to 10000, not "${minutesText}"`)
  const isFull = minutes >= FULL_MINUTES
  const speedup = isFull ? 1 : 3
  return {
    durationMs: minutes * MINUTE_MS,
    isFull,
    bodyBytes: 384 * 1024 * speedup,
    roundMs: (3 * MINUTE_MS) / speedup,
    backupKeepMs: (6 * MINUTE_MS) / speedup,
    keptMs: (15 * MINUTE_MS) / speedup,
  }
}
