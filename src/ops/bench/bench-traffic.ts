/** The phases of a `bench` run: filling the topic, the warm-up and the measurement. */
import { setTimeout as pause } from 'node:timers/promises'
import { INVISIBLE_MS_MIN, POLLING_MS_MIN, RECEIVE_MESSAGES_MAX } from '../../base/limits.ts'
import type { ConsumePlan } from '../../load/consumer.ts'
import type { Target } from '../../load/frames.ts'
import { Load } from '../../load/load.ts'
import type { ProducePlan } from '../../load/producer.ts'
import type { Failure } from '../../load/status.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import type { Progress } from '../operator.ts'
import type { BenchPlan } from './bench-plan.ts'
import { type BenchReport, type Ending, reportOf } from './bench-report.ts'

const POLL_MS = 10
const PROGRESS_MS = 1_000
const BACKOFF_MS = 50
const ATTEMPT_MS_MAX = 5_000
/** A member that has just restarted may not know the topic yet, so a refusal must last this long to end the run. */
const REFUSAL_MS = 1_000
/** Filling has no duration, so it ends when nothing was accepted for this long. */
const FILL_STALL_MS_MAX = 60_000
const BACKLOG_MESSAGES_MIN = 2_000
const TRANSIENT_CODES: ReadonlySet<number> = new Set([
  Code.TOO_MANY_REQUESTS,
  Code.INVALID_RECEIPT_HANDLE,
  Code.REQUEST_TIMEOUT,
])

export interface TrafficContext {
  readonly targets: readonly Target[]
  readonly progress: Progress
  readonly interrupted: AbortSignal
}

/** Returns when the generator's connections are closed. */
export async function runTraffic(plan: BenchPlan, context: TrafficContext): Promise<BenchReport> {
  const { mode, warmupMs, durationMs } = plan
  const shared = { targets: context.targets, topics: [plan.topic], backoffMs: BACKOFF_MS }
  let stored = Number.POSITIVE_INFINITY
  if (mode === 'consume' && plan.isTemporary) {
    const fill = new Load({ ...shared, produce: { ...producePlanOf(plan), rate: 0 } })
    const ending = await watch(fill, 'filling', Number.POSITIVE_INFINITY, context, (stalledMs) => {
      if (stalledMs > FILL_STALL_MS_MAX) return 'refused'
      return fill.isProduced ? 'maxBytes' : undefined
    })
    if (ending !== 'maxBytes') return finish(fill, plan, ending)
    await fill.stop()
    stored = fill.tally.sent
  }
  const load = new Load({
    ...shared,
    produce: mode === 'consume' ? undefined : producePlanOf(plan),
    consume: mode === 'produce' ? undefined : consumePlanOf(plan),
    backlogMax: Math.max(BACKLOG_MESSAGES_MIN, 2 * plan.inflight * plan.batch),
  })
  const earlyEnding = (): Ending | undefined => {
    if (load.isProduced) return 'maxBytes'
    return load.tally.consumed >= stored ? 'drained' : undefined
  }
  const warmup = await watch(load, 'warming up', warmupMs, context, earlyEnding)
  if (warmup !== 'duration') return finish(load, plan, warmup)
  load.restartInterval()
  return finish(load, plan, await watch(load, 'measuring', durationMs, context, earlyEnding))
}

async function finish(load: Load, plan: BenchPlan, ending: Ending): Promise<BenchReport> {
  const report = reportOf(plan, load.measure(), load.tally, ending)
  // With `topics.autoCreate`, a send that arrived after the deletion would create the topic again.
  await load.stop(ATTEMPT_MS_MAX)
  return report
}

/** Shows the progress of one phase until it ends. `earlyEnding` gets the time since the last success. */
async function watch(
  { tally }: Load,
  phase: string,
  durationMs: number,
  { progress, interrupted }: TrafficContext,
  earlyEnding: (stalledMs: number) => Ending | undefined,
): Promise<Ending> {
  const startedAt = performance.now()
  let shown = { at: startedAt, sent: tally.sent, consumed: tally.consumed }
  let success = { at: startedAt, messages: tally.sent + tally.consumed, failure: tally.lastFailure }
  for (let now = startedAt; now - startedAt < durationMs; now = performance.now()) {
    const { sent, consumed, lastFailure } = tally
    if (sent + consumed > success.messages)
      success = { at: now, messages: sent + consumed, failure: lastFailure }
    const isRefused =
      lastFailure !== success.failure && isPermanent(lastFailure) && now - success.at > REFUSAL_MS
    const ending = interrupted.aborted ? 'interrupted' : isRefused ? 'refused' : earlyEnding(now - success.at)
    if (ending !== undefined) return ending
    if (now - shown.at >= PROGRESS_MS) {
      const rate = (count: number): number => Math.round((1000 * count) / (now - shown.at))
      const parts = [
        ...(sent > 0 ? [`sent ${rate(sent - shown.sent)}/s`] : []),
        ...(consumed > 0 ? [`consumed ${rate(consumed - shown.consumed)}/s`] : []),
        `errors ${tally.errors}, busy ${tally.busy}`,
      ]
      progress.update(`${phase} ${Math.round((now - startedAt) / 1000)} s: ${parts.join(', ')}`)
      shown = { at: now, sent, consumed }
    }
    await pause(POLL_MS)
  }
  return 'duration'
}

/** The codes from 40000 to 49999 blame the request. */
function isPermanent(failure: Failure | undefined): boolean {
  const code = failure?.code ?? 0
  return code >= 40_000 && code < 50_000 && !TRANSIENT_CODES.has(code)
}

function producePlanOf({ connections, inflight, sizeBytes, batch, rate, callsMax }: BenchPlan): ProducePlan {
  const attempts = { attemptsMax: Number.POSITIVE_INFINITY, attemptMsMax: ATTEMPT_MS_MAX }
  return { connections, inflight, bodyBytes: sizeBytes, batch, rate, callsMax, ...attempts }
}

/** The shortest poll and invisible time let the run recover soonest from the loss of a member. */
function consumePlanOf({ mode, connections, receivers, group, rate }: BenchPlan): ConsumePlan {
  return {
    connections,
    receivers,
    group,
    messagesMax: RECEIVE_MESSAGES_MAX,
    pollSeconds: POLLING_MS_MIN / 1000,
    invisibleSeconds: INVISIBLE_MS_MIN / 1000,
    rate: mode === 'consume' ? rate : 0,
  }
}
