/** Cases in which the ledger front end must not write to the log. */
import { expect, test } from 'vitest'
import { LONG_TICKS, SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimCluster } from '../../support/simulated/sim-resend.ts'

async function start() {
  const sim = await SimBroker.start(LONG_TICKS)
  while (!sim.broker.log.leading) await sim.run(250, 250)
  const cluster = new SimCluster({ a: sim })
  await cluster.call('Ledger', 'CreateLedger', { name: 'l' })
  const { appendedAtMs } = await cluster.call('Ledger', 'Append', { ledger: 'l', entries: [Buffer.of(1)] })
  return { sim, cluster, appendedAtMs, lastIndex: sim.log.lastIndex }
}

test('a snapshot beyond the last entry is not proposed, because another entry could take its index first', async () => {
  const { sim, cluster, appendedAtMs, lastIndex } = await start()
  const saving = cluster.call('Ledger', 'SaveSnapshot', {
    ledger: 'l',
    uploadId: 'u',
    index: 2,
    appendedAtMs,
  })
  await expect(saving).rejects.toMatchObject({ code: 'LEDGER_FORKED' })
  expect(sim.log.lastIndex).toBe(lastIndex)
})

test('the sweeper proposes nothing while nothing has expired', async () => {
  const { sim, lastIndex } = await start()
  await sim.run(6_000, 250)
  expect(sim.log.lastIndex).toBe(lastIndex)
})
