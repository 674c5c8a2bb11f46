import { expect, onTestFinished, test } from 'vitest'
import { BufferLoan } from '../../../../src/base/memory/buffer-loan.ts'
import { bufferPool } from '../../../../src/base/memory/buffer-pool.ts'
import { bodyText, groupRequest, message, SimBroker } from '../../../support/simulated/sim-broker.ts'

const BODIES = ['one', 'three', 'two']

test('received messages outlive the cache: as copies, or as views until their loan ends', async () => {
  const { overwrites } = bufferPool
  bufferPool.overwrites = true
  onTestFinished(() => {
    bufferPool.overwrites = overwrites
  })
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 2))
  for (const group of ['copied', 'lent', 'cold'])
    await sim.finish(sim.admin.createGroup(groupRequest(group, 'earliest', 0, 9)))
  for (const body of BODIES) await sim.finish(sim.broker.operations.send(message('t', body)))
  const loan = new BufferLoan()
  const copied = await sim.finish(sim.receive({ group: 'copied' }))
  const lent = await sim.finish(sim.receive({ group: 'lent', loan }))
  sim.log.dropCaches()
  expect(lent.map(bodyText).sort()).toEqual(BODIES)
  loan.end()
  expect(lent.map(bodyText)).not.toContain('one')
  expect(copied.map(bodyText).sort()).toEqual(BODIES)
  const cold = await sim.finish(sim.receive({ group: 'cold', loan }))
  expect(cold.map(bodyText).sort()).toEqual(BODIES)
})
