/** Which name servers a member reports. */
import { expect, test } from 'vitest'
import {
  FAILURE_AGE_MS_MAX,
  NameServerFailures,
} from '../../../../src/health/status/member/name-server-failures.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { state } from '../../../cli/made-up.ts'

test('a failure is reported until a registration succeeds, or until the name server is no longer tried', async () => {
  let nowMs = 0
  const dead = new Set(['a:1', 'b:1'])
  const failures = new NameServerFailures({ mono: () => nowMs })
  const observed = failures.observe((address) => {
    nowMs += 3_004
    return dead.has(address)
      ? Promise.reject(new BrokerError('TIMEOUT', 'deadline exceeded'))
      : Promise.resolve()
  })
  const request = { ...state(1), memberId: 1, topics: [], cluster: 'default' }
  const register = (address: string): Promise<void> =>
    observed(address, request, new AbortController().signal)
  for (const address of dead) await expect(register(address)).rejects.toThrow('deadline exceeded')
  dead.delete('a:1')
  await register('a:1')
  expect(failures.current).toEqual([{ address: 'b:1', error: 'no answer within 3 s', code: 'other' }])
  nowMs += FAILURE_AGE_MS_MAX + 1
  expect(failures.current).toEqual([])
})
