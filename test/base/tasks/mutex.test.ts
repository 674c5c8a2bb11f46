import { setImmediate as settle } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { Mutex } from '../../../src/base/tasks/mutex.ts'

test('tasks run in order, and a failure reaches only its caller', async () => {
  const mutex = new Mutex()
  const ended: string[] = []
  const first = mutex.run(async () => {
    await settle()
    ended.push('first')
    throw new Error('failed')
  })
  const second = mutex.run(() => ended.push('second'))
  await mutex.settled()
  expect(ended).toEqual(['first', 'second'])
  await expect(first).rejects.toThrow('failed')
  await expect(second).resolves.toBe(2)
})
