/**
 * The rules of `retention.bytes`, which limits the whole data directory although retention deletes only log
 * (docs/decisions/retention.md, "The size limit"). Pure.
 */

/** The log may always use this share of the limit, so that files that do not shrink with it cannot empty it. */
export const LOG_SHARE_MIN = 1 / 2
/** The log may exceed its live data by this share, so that moving all of that data frees something. */
const LIVE_SLACK_SHARE = 1 / 8
/** The overdue messages of absent holders get at least this share of the limit. */
const MOVE_BUDGET_SHARE_MIN = 1 / 8
/** While the floor is late, senders may write these shares of what retention frees, and of what it copies. */
const FREED_SHARE = 1 / 2
const COPIED_SHARE = 1 / 8

/** The segments of a data directory, and all its other files. */
export interface DirectorySize {
  readonly logBytes: number
  readonly otherBytes: number
}

/** The data that a rise of the floor would copy, by the size of its messages. */
export interface LiveBytes {
  /** Kept messages and pins, which are moved whatever their age. */
  readonly retainedBytes: number
  /** Other messages that have been moved and are still needed. */
  readonly movedBytes: number
  /** The log that the copies of both take, with their commands and pages (`copy-account.ts`). */
  readonly writtenBytes: number
}

/** Positions of the log and a running total, at one time. */
export interface RiseProgress {
  readonly mono: number
  readonly floor: number
  /** The floor that the limit asks for, as far as lagging members allow. */
  readonly dueFloor: number
  readonly copiedBytesTotal: number
}

/**
 * The log's share of the limit. The other files mostly grow and shrink with the log, so subtracting them from a lowered
 * limit would delete too much. They shrink later than the log, so its share at its recent `peak` applies if that is larger.
 */
export function logShare(now: DirectorySize, peak: DirectorySize): number {
  return Math.max(LOG_SHARE_MIN, shareOf(now), shareOf(peak))
}

/** Whether the other files keep the directory above the limit even if the log has only its minimum share. */
export function isDefeatedByOtherFiles(limitBytes: number, { logBytes, otherBytes }: DirectorySize): boolean {
  return Math.min(logBytes, LOG_SHARE_MIN * limitBytes) + otherBytes > limitBytes && logBytes < otherBytes
}

/** The move budget of absent holders: what retained data leaves of half the limit, and at least an eighth of the limit. */
export function moveBudgetBytes(limitBytes: number, retainedBytes: number): number {
  return Math.floor(Math.max(MOVE_BUDGET_SHARE_MIN * limitBytes, limitBytes / 2 - retainedBytes))
}

export interface LogLimitRequest extends LiveBytes {
  readonly limitBytes: number
  readonly logShare: number
  readonly segmentBytes: number
  /** Whether moved messages beyond the move budget come on top of the limit, so that they displace no other messages. */
  readonly exemptsCopies: boolean
}

/**
 * The size above which the oldest segment is deleted: the log's share of the limit, or the live data with some slack if
 * that is more. Without the slack an idle group would copy forever. It includes a segment, because the oldest one is
 * deleted whole.
 */
export function logBytesMax(request: LogLimitRequest): number {
  const { limitBytes, retainedBytes, movedBytes, writtenBytes, segmentBytes } = request
  const unbudgetedBytes = Math.max(0, movedBytes - moveBudgetBytes(limitBytes, retainedBytes))
  const liveBytes = Math.max(retainedBytes + movedBytes, writtenBytes) - unbudgetedBytes
  const slackBytes = LIVE_SLACK_SHARE * liveBytes + Math.min(liveBytes, segmentBytes)
  const bytesMax = Math.max(request.logShare * limitBytes, liveBytes + slackBytes)
  return bytesMax + (request.exemptsCopies ? unbudgetedBytes : 0)
}

/**
 * The rate at which clients may write, in bytes per millisecond. It is infinite unless the floor has not reached what was
 * due `before`, and is more than `toleranceBytes` short `now`. It is infinite too if retention made no progress in between,
 * because slower sends would not help.
 */
export function sendRateMax(before: RiseProgress, now: RiseProgress, toleranceBytes: number): number {
  const isLate = now.floor < before.dueFloor && now.dueFloor - now.floor > toleranceBytes
  const copiedBytes = now.copiedBytesTotal - before.copiedBytesTotal
  const freedBytes = Math.max(0, now.floor - before.floor - copiedBytes)
  const earnedBytes = FREED_SHARE * freedBytes + COPIED_SHARE * copiedBytes
  return isLate && earnedBytes > 0 ? earnedBytes / (now.mono - before.mono) : Number.POSITIVE_INFINITY
}

function shareOf({ logBytes, otherBytes }: DirectorySize): number {
  return logBytes / Math.max(1, logBytes + otherBytes)
}
