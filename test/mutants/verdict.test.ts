import { expect, test } from 'vitest'
import { mutated } from '../../jepsen-like/builds/sources.ts'
import type { Mutant } from './mutant.ts'
import { isEnough, verdictOf } from './verdict.ts'

function reportOf(status: string, message = '', failure = 'AssertionError: 2'): string {
  const test = { fullName: 'a vote is given once', status, failureMessages: [`${failure}\n  at x`] }
  const testResults = [{ name: '/project/test/a.test.ts', message, assertionResults: [test] }]
  return JSON.stringify({ testResults })
}

test('a mutant is killed by the test that failed, with the promise that it names', () => {
  expect(verdictOf(reportOf('failed'), '/project')).toEqual({
    type: 'killed',
    test: 'test/a.test.ts > a vote is given once',
    promise: 'AssertionError: 2',
  })
})

test('nothing else kills: not tests that pass, nor a file that does not load, nor a run that does not end', () => {
  expect(verdictOf(reportOf('passed'), '/project').type).toBe('passed')
  expect(verdictOf(reportOf('skipped', 'SyntaxError'), '/project').type).toBe('broken')
  expect(verdictOf('', '/project').type).toBe('broken')
})

test.each(['Error: STACK_TRACE_ERROR', 'Error: Test timed out in 20000ms.', 'Error: Hook timed out in 5ms.'])(
  'a test that ran out of time kills nothing: %s',
  (failure) => {
    expect(verdictOf(reportOf('failed', '', failure), '/project')).toEqual({
      type: 'timedOut',
      test: 'test/a.test.ts > a vote is given once',
    })
  },
)

test('timeouts count against a whole run, and not against a sample that killed most', () => {
  expect(isEnough({ begun: 20, killed: 19, timedOut: 1 }, false)).toBe(true)
  expect(isEnough({ begun: 20, killed: 17, timedOut: 3 }, false)).toBe(false)
  expect(isEnough({ begun: 20, killed: 17, timedOut: 3 }, true)).toBe(true)
  expect(isEnough({ begun: 20, killed: 17, timedOut: 1 }, true)).toBe(false)
  expect(isEnough({ begun: 20, killed: 5, timedOut: 15 }, true)).toBe(false)
  expect(isEnough({ begun: 0, killed: 0, timedOut: 0 }, true)).toBe(false)
})

test('a bug stands in one place of its file, or it is a mistake', () => {
  const mutant = { bug: 'adds', file: 'x.ts', from: '-', to: '+$&', pitfall: null, simulated: null }
  expect(mutated('a - b', mutant satisfies Mutant)).toBe('a +$& b')
  expect(() => mutated('a - b - c', mutant)).toThrow('once')
  expect(() => mutated('a', mutant)).toThrow('once')
})
