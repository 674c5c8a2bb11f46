/** The judges of the interop runs notice what they are there for, and the documents say what the data says. */
import { expect, test, vi } from 'vitest'
import { textOf } from '../../support/tree.ts'
import type { Received } from './driver/agent.ts'
import { mustBeOnce } from './driver/case.ts'
import { doneOf } from './driver/cases/fifo.ts'
import { lackOf } from './driver/features.ts'
import { BUILD, type Named, type Outcome, Results, tables } from './driver/results.ts'
import { Consumed } from './driver/steady.ts'
import { buildAll } from './driver/steps.ts'

function received(body: string, more: Partial<Received> = {}): Received {
  return { ref: 1, id: body, topic: 't', body, keys: [], properties: {}, attempt: 1, at: 0, ...more }
}

test('a lost, a doubled and a strange message are told apart', () => {
  expect(() => mustBeOnce([received('a')], ['a'], 'x')).not.toThrow()
  expect(() => mustBeOnce([received('a')], ['a', 'b'], 'x')).toThrow('lost 1 (b)')
  expect(() => mustBeOnce([received('a'), received('a')], ['a'], 'x')).toThrow('more than once 1 (a)')
  expect(() => mustBeOnce([received('a'), received('c')], ['a'], 'x')).toThrow('nobody sent 1 (c)')
})

test('in order is what comes after all before it were taken; repeats of taken ones are', () => {
  const fails = { properties: { fail: '1' } }
  expect(doneOf([received('g:0'), received('g:1'), received('g:0')], 'g')).toBe(1)
  expect(doneOf([received('g:0', fails), received('g:1')], 'g')).toBe(-2)
  expect(doneOf([received('g:0', fails), received('g:0', fails), received('g:1')], 'g')).toBe(1)
  expect(doneOf([received('g:1')], 'g')).toBe(-2)
})

test('what comes again too soon, or after its acknowledgement, is a fault', () => {
  const consumed = new Consumed('simple', 'g')
  const soon = 9_000
  consumed.add(received('late', { at: 0 }))
  consumed.add(received('late', { at: soon }))
  expect(consumed.doubled(soon)).toEqual([])
  consumed.add(received('early', { at: 0 }))
  consumed.add(received('early', { at: soon - 1 }))
  expect(consumed.doubled(soon)).toEqual(['early after 8999 ms as attempt 1'])
  consumed.add(received('acked', { at: 0 })).ackedAt = 5
  consumed.add(received('acked', { at: 20 * soon }))
  expect(consumed.doubled(soon)).toContain('acked after it was acknowledged')
})

test('a consumer that never resumes has a gap', () => {
  const consumed = new Consumed('push', 'g')
  consumed.restart(1_000)
  consumed.add(received('last', { at: 2_000 }))
  expect(consumed.longestGapMs(40_000)).toBe(38_000)
})

/** The `FAIL` lines of a run in which the case `push` of `go` has this outcome. */
async function failuresOf(
  outcome: Outcome,
  named: Named,
  more?: (results: Results) => unknown,
): Promise<string> {
  using log = vi.spyOn(console, 'log').mockReturnValue()
  const results = new Results()
  results.add({ language: 'go', name: BUILD, outcome: 'passed', text: '', seconds: 0 })
  results.add({ language: 'go', name: 'push (TLS)', outcome, text: 'why', seconds: 0 })
  const code = await results.conclude(
    Promise.resolve().then(() => void more?.(results)),
    named,
  )
  const lines = log.mock.calls.map(String).filter((line) => line.startsWith('FAIL '))
  expect(code).toBe(Math.min(lines.length, 1))
  return lines.join('\n')
}

test('a run passes only if a case ran, and every named client and case did', async () => {
  expect(await failuresOf('passed', { clients: ['go'], cases: ['push'] })).toBe('')
  expect(await failuresOf('failed', {})).toBe('FAIL go push (TLS): why')
  expect(await failuresOf('lacking', {})).toMatch('all cases: not run')
  expect(await failuresOf('passed', { clients: ['rust'] })).toMatch('rust all cases: not run')
  expect(await failuresOf('passed', { cases: ['tag'] })).toMatch('tag: not run')
})

test('a missing tool or an error of the driver fails the run', async () => {
  const client = { name: 'c', library: 'c', tools: ['no-such-tool'], steps: () => [], command: () => [] }
  expect(await failuresOf('passed', {}, (results) => buildAll([client], results))).toMatch(
    'c build: no-such-tool',
  )
  expect(await failuresOf('passed', {}, () => expect.fail('no leader'))).toMatch(/not run: .*no leader/)
})

test('a case that a library cannot do is left out with the library and the reason', () => {
  expect(lackOf('rust', 'rocketmq 5.0.0', ['push'])).toMatch(/^rocketmq 5\.0\.0 lacks it: /)
  expect(lackOf('java', 'x', ['push', 'recall'])).toBe('')
})

test('the documents hold the tables of the data', () => {
  const text = textOf('test/suites/interop/agents.md')
  for (const table of tables().split('\n\n')) expect(text).toContain(table)
})
