/** Starts of `dledger/testing` that end before a member runs. */
import { expect, test } from 'vitest'
import { startBroker } from '../../../../src/testing/index.ts'

const BAD_KEY = { set: { 'retention.hourz': 1 } }

test("a failed start rejects with the broker's error output", async () => {
  await expect(startBroker(BAD_KEY)).rejects.toThrow(/did not start.*hourz/s)
})

test('an aborted start rejects with the reason of its signal', async () => {
  const controller = new AbortController()
  const starting = startBroker({ ...BAD_KEY, signal: controller.signal })
  controller.abort()
  await expect(starting).rejects.toBe(controller.signal.reason)
})
