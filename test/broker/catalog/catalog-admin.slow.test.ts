import { expect, test } from 'vitest'
import { SimBroker } from '../../support/simulated/sim-broker.ts'

const POLICY = {
  attemptsMax: 5,
  fifo: false,
  backoffDelaysMs: [1_000],
  backoffInitialMs: 0,
  backoffMaxMs: 0,
  backoffMultiplier: 0,
}

test.each([{ paused: true }, { deliveryRateMax: 200 }, { inFlightMax: 50 }])(
  'an application can repeat the creation of its group after an operator has set %j, which stays',
  async (control) => {
    const sim = await SimBroker.start()
    const create = (fields = {}) =>
      sim.finish(sim.admin.createGroup({ name: 'g', start: 'default', startTimeMs: 0, ...POLICY, ...fields }))
    await create()
    await sim.finish(sim.admin.updateGroup({ name: 'g', ...POLICY, ...control }))
    await create()
    expect(sim.broker.machine.group('g')?.policy).toMatchObject(control)

    const lifted = { paused: false, deliveryRateMax: 0, inFlightMax: 0 }
    for (const other of [lifted, { attemptsMax: 6 }])
      await expect(create(other)).rejects.toMatchObject({ code: 'GROUP_EXISTS' })
  },
)
