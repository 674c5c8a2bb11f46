import { expect, test } from 'vitest'
import { InvariantError } from '../../../src/base/assert.ts'
import { asBrokerError } from '../../../src/base/health/defects.ts'
import { BrokerError, clientMessageOf } from '../../../src/base/errors.ts'
import { isTransientRefusal, isRetryable } from '../../../src/routing/retry.ts'
import { recordDefects } from '../../support/defects.ts'

test.each([new InvariantError('secret'), new TypeError('secret'), 'secret'])(
  '%s is reported, and fails its request as INTERNAL, which is not retried',
  (thrown) => {
    const defects = recordDefects()
    const error = asBrokerError(thrown)
    expect(error).toMatchObject({ code: 'INTERNAL', outcome: 'unknown', cause: thrown })
    expect(error.message).not.toContain('secret')
    expect([isRetryable(error), isTransientRefusal(error)]).toEqual([false, false])
    expect(defects).toEqual(['secret'])
  },
)

test('a defect that several layers catch is reported once', () => {
  const defects = recordDefects()
  const thrown = new TypeError('once')
  asBrokerError(asBrokerError(thrown))
  asBrokerError(thrown)
  expect(defects).toEqual(['once'])
})

test('a refusal, a timeout and a cancellation are not defects', () => {
  const defects = recordDefects()
  const refusal = new BrokerError('BUSY', 'later')
  expect(asBrokerError(refusal)).toBe(refusal)
  expect(asBrokerError(new DOMException('late', 'TimeoutError'))).toMatchObject({
    code: 'TIMEOUT',
    outcome: 'unknown',
  })
  expect(asBrokerError(AbortSignal.abort().reason)).toMatchObject({ code: 'CANCELLED', outcome: 'unknown' })
  expect(defects).toEqual([])
})

test('INTERNAL cannot claim that nothing happened', () => {
  expect(new BrokerError('INTERNAL', 'x', { outcome: 'none' }).outcome).toBe('unknown')
})

test('a client is told of an unknown outcome once, however often the error was passed on', () => {
  const unknown = (message: string) => new BrokerError('TIMEOUT', message, { outcome: 'unknown' })
  expect(clientMessageOf(unknown(clientMessageOf(unknown('late'))))).toBe('outcome unknown: late')
  expect(clientMessageOf(new BrokerError('TIMEOUT', 'late'))).toBe('late')
})
