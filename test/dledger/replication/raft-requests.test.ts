import { expect, test } from 'vitest'
import { RaftRequests } from '../../../src/dledger/replication/raft-requests.ts'

test('a second hand-over at a time is refused, and nobody minds that what it waited for comes too late', async () => {
  const requests = new RaftRequests(() => undefined)
  void requests.handOver(new Promise(() => undefined), 0)
  const unheard: unknown[] = []
  const hear = (error: unknown): void => void unheard.push(error)
  process.on('unhandledRejection', hear)
  try {
    const second = requests.handOver(Promise.reject(new Error('not applied in time')), 0)
    expect(await second).toMatchObject({ type: 'refused' })
    await new Promise((resolve) => setImmediate(resolve))
    expect(unheard).toEqual([])
  } finally {
    process.off('unhandledRejection', hear)
  }
})
