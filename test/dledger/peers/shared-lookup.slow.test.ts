import { expect, test } from 'vitest'
import { sharedLookup } from '../../../src/dledger/peers/shared-lookup.ts'

test('dials share a lookup in flight, and neither a failure nor an answer is cached', () => {
  const pending: ((error: Error | null, address: string) => void)[] = []
  const lookup = sharedLookup((_name, _options, callback) => void pending.push(callback))
  const answers: unknown[] = []
  const dial = (): void => lookup('vm2', {}, (error, address) => void answers.push(error?.message ?? address))
  dial()
  dial()
  expect(pending).toHaveLength(1)
  pending[0]?.(new Error('ENOTFOUND'), '')
  dial()
  pending[1]?.(null, '10.0.0.2')
  dial()
  pending[2]?.(null, '10.0.0.3')
  expect(answers).toEqual(['ENOTFOUND', 'ENOTFOUND', '10.0.0.2', '10.0.0.3'])
})
