/** Carries out the compaction plan of one broker group, and measures what each member has freed. */
import { BrokerError, type ErrorCode } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { bytesProgressText } from '../format.ts'
import type { Operator } from '../operator.ts'
import type { Draft } from '../../rpc/draft.ts'
import type {
  CompactionPlan,
  CompactResponse,
  MemberLog,
  StorageCalls,
} from '../../rpc/generated/storage-types.ts'

/** A step is repeated after these errors, which an election or a long copy causes. */
const RETRYABLE: readonly ErrorCode[] = ['TIMEOUT', 'CLOSED', 'NO_LEADER', 'NOT_LEADER', 'BUSY']
const RETRY_PAUSE_MS = 1_000
const STEP_MS_MAX = 600_000
/** How often the command asks whether every member has deleted the segments, before it reports. */
const DELETION_POLLS_MAX = 15

export interface CompactionRequest {
  readonly plan: CompactionPlan
  /** Keeps no segment for a member that lags or is down. */
  readonly ignoreLagging: boolean
}

export interface CompactionTarget {
  readonly clock: Pick<Clock, 'mono' | 'timer'>
  compact(step: Draft<StorageCalls['Compact']['request']>): Promise<CompactResponse>
}

/** What a compaction did on one member. Only the id is known of a member that does not report. */
export interface MemberResult {
  readonly id: number
  readonly freedBytes?: number
  readonly logBytes?: number
  /** The member has deleted all compacted segments. */
  readonly isComplete?: boolean
}

/** Asks for one step after another, so that an interrupt ends the compaction with the current segment. */
export async function compactLog(
  { plan, ignoreLagging }: CompactionRequest,
  group: CompactionTarget,
  operator: Pick<Operator, 'startProgress'>,
): Promise<MemberResult[]> {
  const { target, brokerGroup } = plan
  const brokerGroups = brokerGroup === undefined ? [] : [brokerGroup]
  const request = { ignoreLagging, brokerGroups }
  const { clock } = group
  const pause = (): Promise<void> => new Promise((resolve) => clock.timer(RETRY_PAUSE_MS, resolve))
  const totalBytes = plan.copiedBytes + plan.freedBytes
  using progress = operator.startProgress()
  const step = async (floor: number, to: number): Promise<CompactResponse> => {
    const share = (floor - plan.floor) / (target - plan.floor)
    const text = `Compacting: ${bytesProgressText(Math.round(share * totalBytes), totalBytes)}`
    progress.update(text)
    for (const beganMs = clock.mono(); ; await pause()) {
      try {
        return await group.compact({ ...request, target: to })
      } catch (error) {
        const isRetryable = error instanceof BrokerError && RETRYABLE.includes(error.code)
        if (!isRetryable || clock.mono() - beganMs > STEP_MS_MAX) throw error
        if (error.code !== 'TIMEOUT') progress.update(`${text}; waiting: ${error.message}`)
      }
    }
  }
  // A step whose target is reached only reports.
  const before = await step(plan.floor, plan.floor)
  let after = before
  while (after.floor < target) after = await step(after.floor, target)
  const isPending = ({ start = target }: MemberLog): boolean => start < target
  for (let polls = 0; polls < DELETION_POLLS_MAX && after.members.some(isPending); polls++) {
    await pause()
    after = await step(target, target)
  }
  return after.members.map((member) => {
    const { id, logBytes } = member
    const bytesBefore = before.members.find((one) => one.id === id)?.logBytes
    if (logBytes === undefined || bytesBefore === undefined) return { id }
    return { id, freedBytes: Math.max(0, bytesBefore - logBytes), logBytes, isComplete: !isPending(member) }
  })
}
