/** The oracle of the diagnosis ring on invented histories. */
import { expect, test } from 'vitest'
import { type Cause, finding } from '../../../../src/health/diagnosis/finding.ts'
import { DiagnosisOracle } from './diagnosis-oracle.ts'
import type { Protocol } from './diagnosis-plan.ts'

/**
 * A history is a list of words. `+KIND` and `-KIND` begin and end a span, and `send`, `deliver`, `finish` and `confirm` concern the
 * latest message. The question is asked at `?`, or else at the end. A first word with a colon names the protocol or the topic's type.
 */
function play(history: string): { readonly oracle: DiagnosisOracle; readonly asked: number } {
  const [, kind = 'single'] = /^(\w+):/.exec(history) ?? []
  const [protocol, type] =
    kind === 'DELAY' ? (['single', kind] as const) : ([kind as Protocol, 'NORMAL'] as const)
  const limits = { deliveryRateMax: 0, inFlightMax: kind === 'http' ? 1 : 0 }
  const oracle = new DiagnosisOracle({ name: 'g', topic: 't', protocol, type, limits }, () => undefined)
  let [count, asked] = [0, 0]
  const steps: Record<string, () => unknown> = {
    '?': () => (asked = oracle.ask()),
    unanswered: () => oracle.sending(`m${++count}`),
    send: () => oracle.sending(`m${++count}`)(),
    deliver: () => {
      const finish = oracle.delivered([`m${count}`])
      steps.finish = () => (steps.confirm = finish())
    },
  }
  for (const span of ['fault', 'consumer', 'possiblePause', 'certainPause'] as const)
    steps[`+${span}`] = () => (steps[`-${span}`] = oracle.begin(span))
  for (const word of history.replace(/^\w+: /, '').split(' ')) steps[word]()
  return { oracle, asked: asked || oracle.ask() }
}

/** The property that the judgement violates, or `ok`. */
function verdictOf(judge: () => void): string {
  try {
    judge()
    return 'ok'
  } catch (error) {
    return (error as Error).message.replace(/ \{.*/s, '')
  }
}

test.each<[string, number[], number[]]>([
  ['send', [1], [1]],
  ['unanswered', [0, 1], [0, 1]],
  ['? send', [0, 1], [1]],
  ['DELAY: send', [0, 1], [1]],
  ['mqtt: send', [0, 1], [1]],
  ['DELAY: send deliver', [1], [1]],
  ['send deliver finish', [0, 1], [0]],
  ['send deliver finish confirm', [0], [0]],
  ['send deliver finish ? confirm', [0, 1], [0]],
  ['send deliver +fault -fault finish confirm', [0, 1], [0, 1]],
  ['send deliver finish confirm +fault', [0], [0, 1]],
  ['pull: send deliver finish confirm +fault', [0, 1], [0, 1]],
])('after "%s", the lag is one of %j, and in the end one of %j', (history, possible, settled) => {
  const { oracle, asked } = play(history)
  expect([0, 1, 2].filter((lag) => verdictOf(() => oracle.judgeLag(asked, lag, true)) === 'ok')).toEqual(
    possible,
  )
  expect([0, 1, 2].filter((lag) => oracle.isSettled(lag))).toEqual(settled)
})

test.each<[string, Cause | 'a warning', string]>([
  ['send', 'no-consumer', 'ok'],
  ['send', 'slow', 'a lag without a consumer is reported'],
  ['+consumer send', 'no-consumer', 'ok'],
  ['+consumer send deliver', 'no-consumer', 'the cause no-consumer is true'],
  ['+consumer send deliver ? -consumer', 'no-consumer', 'ok'],
  ['+consumer send deliver +fault -fault', 'no-consumer', 'ok'],
  ['+consumer send +fault -fault deliver', 'no-consumer', 'the cause no-consumer is true'],
  ['+consumer send deliver', 'a warning', 'a healthy group knows the answer'],
  ['+consumer send +fault -fault deliver', 'a warning', 'ok'],
  ['send +possiblePause ? -possiblePause', 'paused', 'ok'],
  ['send +possiblePause -possiblePause', 'paused', 'the cause paused is true'],
  ['send +possiblePause +certainPause', 'slow', 'a pause is reported'],
  ['send +possiblePause -possiblePause', 'refused', 'ok'],
  ['+consumer send', 'refused', 'the cause refused is true'],
  ['+consumer send', 'failing', 'the cause failing is true'],
  ['+consumer send +fault', 'failing', 'ok'],
  ['+consumer send', 'throttled', 'the cause throttled is true'],
  ['http: +consumer send', 'throttled', 'ok'],
  ['+consumer send', 'filter', 'the cause filter is true'],
])('after "%s", a lag of 1 with %s: %s', (history, cause, verdict) => {
  const { oracle, asked } = play(history)
  const [findings, warnings] =
    cause === 'a warning' ? [[], [cause]] : [[finding(cause, { en: '', zh: '' })], []]
  expect(verdictOf(() => oracle.judge(asked, { lag: 1, findings, warnings }))).toBe(verdict)
})

test('a group without a lag is not slow', () => {
  const { oracle, asked } = play('+consumer')
  const findings = [finding('slow', { en: '', zh: '' })]
  expect(() => oracle.judge(asked, { lag: 0, findings, warnings: [] })).toThrow('the cause slow is true')
})

test.each<[string, number[]]>([
  ['+consumer', [0, 1]],
  ['+consumer send deliver', [1]],
  ['+consumer send deliver +possiblePause', [0, 1]],
  ['+consumer -consumer +consumer send deliver', [1, 2]],
  ['+consumer +fault -fault send deliver', [0, 1, 2]],
])('after "%s", the number of clients is one of %j', (history, possible) => {
  const { oracle, asked } = play(history)
  expect(
    [0, 1, 2].filter((count) => verdictOf(() => oracle.judgeClientCount(asked, count)) === 'ok'),
  ).toEqual(possible)
})

test.each([
  ['http: send deliver finish send deliver', 'ok'],
  ['http: send deliver send deliver', 'held messages stay within the limit'],
  ['http: send deliver +fault -fault send deliver', 'ok'],
  ['deliver', 'a delivered message was sent'],
])('with one message in flight, "%s": %s', (history, verdict) => {
  expect(verdictOf(() => play(history))).toBe(verdict)
})
