import { expect, test } from 'vitest'
import { unlessAborted } from '../../../src/dledger/snapshot/unless-aborted.ts'
import { unhandledRejections } from '../../support/unhandled-rejections.ts'

test('work that fails after the signal had already aborted does not end the process', async () => {
  const signal = AbortSignal.abort(new Error('stopped'))
  const unhandled = await unhandledRejections(() =>
    expect(unlessAborted(Promise.reject(new Error('late')), signal)).rejects.toThrow('stopped'),
  )
  expect(unhandled).toEqual([])
})
