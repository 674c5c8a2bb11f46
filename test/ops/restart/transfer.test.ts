import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { RaftRequests } from '../../../src/dledger/replication/raft-requests.ts'
import { transfer } from '../../../src/ops/restart/rolling-restart.ts'

/** The leader's own refusal of a second transfer. */
async function collision(): Promise<BrokerError> {
  const requests = new RaftRequests(() => {})
  void requests.handOver(Promise.resolve(), 3)
  return new BrokerError('ILLEGAL_OPERATION', (await requests.handOver(Promise.resolve(), 2)).reason)
}

async function refusedFor(durationMs: number, error: Error) {
  let [nowMs, attempts] = [0, 0]
  const outcome = await transfer({}, 2, {
    clock: { timer: (ms, fire) => ((nowMs += ms), fire()) },
    async transfer() {
      attempts++
      if (nowMs < durationMs) throw error
    },
  }).then(() => 'moved', String)
  return { outcome, attempts }
}

test('a transfer waits for one that the leader has started itself', async () => {
  expect(await refusedFor(200, await collision())).toEqual({ outcome: 'moved', attempts: 2 })
})

test('a transfer gives up after three collisions or timeouts, and at once after another error', async () => {
  for (const error of [await collision(), new BrokerError('TIMEOUT', 'slow')])
    expect(await refusedFor(Infinity, error)).toEqual({ outcome: String(error), attempts: 3 })
  const other = new BrokerError('FORBIDDEN', 'not a super user')
  expect(await refusedFor(200, other)).toEqual({ outcome: String(other), attempts: 1 })
})
