/** How `dledger/testing` explains a missing leader. */
import { expect, test } from 'vitest'
import { startBroker } from '../../../src/testing/index.ts'

test('a member reaches neither a killed peer nor one behind a cut', async () => {
  await using broker = await startBroker({ nodes: 3 })
  await broker.kill(3)
  await broker.isolate(1)
  await expect(broker.caughtUp('billing', { timeoutMs: 0 })).rejects.toThrow(
    'member 1 reaches 0 of its peers, member 2 reaches 0 of its peers, member 3 is down',
  )
})
