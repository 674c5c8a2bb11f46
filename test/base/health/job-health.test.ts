import { expect, test } from 'vitest'
import { InvariantError } from '../../../src/base/assert.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { JobHealth } from '../../../src/base/health/job-health.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'

function open(isStopped = () => false) {
  const clock = new ManualClock()
  const logger = new QuietLogger()
  const health = new JobHealth('retention', 'retention failed', { clock, logger, isStopped })
  const fail = (times: number, everyMs: number, error = new Error('EIO')): void => {
    for (let i = 0; i < times; i++) {
      clock.advance(everyMs)
      health.failed(error)
    }
  }
  return { health, logger, fail }
}

test('a job is failing from its third consecutive failure until it succeeds', () => {
  const { health, fail } = open()
  fail(2, 10_000)
  expect(health.problem).toBeUndefined()
  fail(1, 10_000)
  expect(health.problem?.text).toContain('"retention" failed 3 times in a row (EIO)')
  health.clear()
  fail(2, 10_000)
  expect(health.problem).toBeUndefined()
  expect(health.failuresTotal).toBe(5)
})

test('a short burst of failures is not a problem', () => {
  const { health, fail } = open()
  fail(100, 50)
  expect(health.problem).toBeUndefined()
  fail(1, 50)
  expect(health.problem).toBeDefined()
})

test('a job that keeps failing is logged once a minute', () => {
  const { logger, fail } = open()
  fail(150, 1_000)
  expect(logger.phrases).toEqual(['retention failed', 'retention failed', 'retention failed'])
})

test('backpressure is logged only when it lasts', () => {
  const { health, logger, fail } = open()
  fail(2, 10_000, new BrokerError('BUSY', 'busy'))
  expect(logger.phrases).toEqual([])
  fail(1, 10_000, new BrokerError('BUSY', 'busy'))
  expect(logger.phrases).toEqual(['retention failed'])
  expect(health.problem).toBeDefined()
})

test('a lost leadership is not a failure', () => {
  const { health, logger, fail } = open()
  fail(5, 10_000, new BrokerError('NOT_LEADER', 'deposed'))
  expect([health.problem, health.failuresTotal, logger.phrases]).toEqual([undefined, 0, []])
})

test.each(['CLOSED', 'CANCELLED'] as const)('%s is a failure unless the job was stopped', (code) => {
  const running = open()
  running.fail(3, 10_000, new BrokerError(code, 'position 7 is gone'))
  expect(running.health.problem?.text).toContain('position 7 is gone')
  const { health, logger, fail } = open(() => true)
  fail(3, 10_000, new BrokerError(code, 'the member is stopping'))
  expect([health.problem, health.failuresTotal, logger.phrases]).toEqual([undefined, 0, []])
})

test('a broken invariant is thrown again', () => {
  expect(() => open().fail(1, 0, new InvariantError('a rule'))).toThrow(InvariantError)
})
