/** A count of one takes a singular noun and verb. */
import { expect, test } from 'vitest'
import { planOf } from '../../../src/cli/bench/bench-options.ts'
import { bodyLine } from '../../../src/cli/clients/query-client.ts'
import { listText } from '../../../src/cli/messages/transaction-command.ts'
import { sentencesOf } from '../../../src/health/findings/finding.ts'
import { verdictText } from '../../../src/ops/verify/verdict-text.ts'

test.each<[string, () => string]>([
  ['1 open transaction,', () => listText({ transactions: [], open: 1, parked: 0, more: false }, 0)],
  ['(1 byte)', () => bodyLine({ body: Uint8Array.of(0xff), bodyBytes: 1 })],
  ['1 more difference of', () => sentencesOf({ code: 'more-differences', count: 1 }).text],
  [
    '1 acknowledged message was not',
    () => verdictText({ verdict: 'inconclusive', unverified: 1, lastError: '' }),
  ],
])('a sentence says "%s"', (words, sentence) => {
  expect(sentence()).toContain(words)
})

test('a refused benchmark names one send', () => {
  expect(() => planOf('both', { inflight: 1, connections: 2 })).toThrow('the 1 send in flight')
})
