/** The differences from Apache RocketMQ that are intended. Each subject is a row of docs/using/classic-clients.md#differences. Pure. */
import { ABSENT, type Difference } from './observations.ts'

/** Matches a difference if all given parts do. A pattern must match the whole text. */
interface Rule {
  readonly stage: string
  readonly field: string
  readonly apache?: string
  readonly dledger?: string
}

const TRANSACTIONS = '(commit|check|rollback)'
const DELAYS = '(level|timer-delay|timer-time)'
const RETRIES = '(retry|retry-level|retry-timer|retry-send|orderly|settings)'
const PLACE = 'queueId|queueOffset|commitLogOffset|offsetMsgId|storeTimestamp|storeSize'

export const INTENDED: Readonly<Record<string, readonly Rule[]>> = {
  'Waiting messages': [
    {
      stage: `(${DELAYS}: (waiting|due)|${TRANSACTIONS}: (half|ended|check \\d)|retry-send: retry) by offset id`,
      field: `topic|${PLACE}|sysFlag|properties.(REAL_(TOPIC|QID)|TIMER_(EN|DE)QUEUE_MS|TRANSACTION_CHECK_TIMES)`,
    },
    { stage: `(${DELAYS}|${TRANSACTIONS}|${RETRIES}): .*result`, field: 'queueOffset', dledger: '0' },
    { stage: '.*: (waiting|half) by id', field: 'outcome', apache: 'failure' },
  ],
  'Messages that are not kept': [
    { stage: '(request: reply|rollback: ended) by offset id', field: 'outcome', dledger: 'failure' },
  ],
  Checks: [
    { stage: 'check: check \\d', field: 'msgId|queueOffset|commitLogOffset|storeTimestamp|storeSize' },
    { stage: 'check: check \\d', field: 'properties.WAIT', apache: 'false', dledger: 'true' },
    { stage: 'check: .*', field: 'flag', apache: '0', dledger: '7' },
  ],
  'Committed messages': [
    {
      stage: '(commit|check): (committed|ended by .*)',
      field: 'transactionId|preparedTransactionOffset|properties.(TRAN_MSG|TRANSACTION_CHECK_TIMES)',
      dledger: `null|0|${ABSENT}`,
    },
    { stage: '(commit|check): sent on', field: 'outcome', apache: 'nothing' },
  ],
  Timers: [
    { stage: '(timer-|retry-timer).*', field: 'properties.TIMER_ENQUEUE_MS', dledger: '<time in send>' },
    { stage: '(level|retry-level): .*result|timer-.*: sent on result', field: 'hasRecallHandle' },
  ],
  'Retries and dead letters': [
    { stage: `${RETRIES}: .*`, field: 'properties.(DELAY|TIMER_(ENQUEUE|DEQUEUE|OUT)_MS)', dledger: ABSENT },
    { stage: `${RETRIES}: (dead letter.*|sent on)`, field: 'properties.REAL_(TOPIC|QID)', dledger: ABSENT },
    { stage: `${RETRIES}: .*`, field: 'properties.WAIT', apache: 'false', dledger: 'true' },
  ],
  Pop: [
    { stage: 'pop: attempt \\d', field: 'properties.POP_CK' },
    {
      stage: 'pop: attempt 2',
      field: 'bornHost|queueId|commitLogOffset|offsetMsgId|storeTimestamp|properties.ORIGIN_GROUP',
    },
  ],
  Batches: [
    { stage: 'batch.*', field: 'properties.(CLUSTER|MSG_REGION|TRACE_ON)', apache: ABSENT },
    { stage: 'batch-hook: .*', field: 'properties.traceparent', apache: ABSENT, dledger: 'span' },
  ],
  'Start times': [{ stage: 'start-time: first', field: 'keys', apache: 'future', dledger: 'past' }],
  Priorities: [{ stage: 'priority: priority-next .*', field: 'messageQueue|queueId' }],
  Zones: [{ stage: 'zone: mode=true zone=east', field: 'brokers', apache: '0', dledger: '1' }],
  Pulls: [{ stage: 'long-pull: 100 wanted', field: 'nextBeginOffset', apache: '32', dledger: '40' }],
}

/** The differences that no rule allows, and the rules that allow none. */
export function judge(differences: readonly Difference[]): { unintended: Difference[]; unused: Rule[] } {
  const rules = Object.values(INTENDED).flat()
  return {
    unintended: differences.filter((difference) => !rules.some((rule) => allows(rule, difference))),
    unused: rules.filter((rule) => !differences.some((difference) => allows(rule, difference))),
  }
}

function allows(rule: Rule, difference: Difference): boolean {
  return (['stage', 'field', 'apache', 'dledger'] as const).every((part) =>
    new RegExp(`^(?:${rule[part] ?? '.*'})$`).test(difference[part]),
  )
}
