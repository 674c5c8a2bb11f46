/** A member whose log index, term and log position have passed 2^31 or 2^32. */
import { expect, test } from 'vitest'
import { logIndex, logPosition, term } from '../../src/base/brand.ts'
import { CONFIG_DEFAULTS } from '../../src/config/config.ts'
import { BrokerMachine } from '../../src/broker/machine/index.ts'
import { writeLogBase } from '../../src/dledger/log/log-base.ts'
import { MetaStore } from '../../src/dledger/log/files/meta-store.ts'
import { SimBroker } from '../support/simulated/sim-broker.ts'
import { SimKv } from '../support/simulated/sim-kv.ts'
import { stateOf } from './machine/support/aged.ts'

const SEGMENT_BYTES = 1 << 17
const OPTIONS = {
  segmentBytes: SEGMENT_BYTES,
  retention: { ...CONFIG_DEFAULTS.retention, bytes: 2 * SEGMENT_BYTES },
}

/** A member as retention leaves it, with its counters just below `boundary`. */
async function startAged(boundary: number): Promise<SimBroker> {
  const young = await SimBroker.start(OPTIONS)
  await young.finish(young.broker.close())
  const index = logIndex(boundary - 10)
  const position = logPosition(boundary - SEGMENT_BYTES)
  const machine = new BrokerMachine()
  Object.assign(stateOf(machine), { appliedIndex: index, floor: position, rising: position })
  const kv = new SimKv()
  await kv.batch(machine.drain())
  await writeLogBase(young.disk, { position, index, term: term(boundary - 1), chain: 1, configuration: null })
  const meta = await MetaStore.open(young.disk, { create: false }, young.logger)
  await meta.save({ ...meta.hardState, term: term(boundary - 1) })
  await meta.close()
  return SimBroker.start({ ...OPTIONS, after: Object.assign(young, { kv }) })
}

test.each([2 ** 31, 2 ** 32])(
  'retention and delivery go on across %d, also after a restart',
  async (boundary) => {
    const sim = await startAged(boundary)
    await sim.finish(sim.admin.createTopic('t', 0, 1))
    for (let n = 0; n < 30; n++) {
      await sim.send('t', [`${n} `.padEnd(30_000)])
      const [message] = await sim.finish(sim.receive())
      expect(message?.receipt.offset).toBe(n)
    }
    await sim.finish(sim.admin.deleteGroup('g'))
    await sim.run(21_000, 100)
    const { start, end } = sim.broker.log.retained.span
    expect(start).toBeGreaterThan(boundary)
    expect(end - start).toBeLessThanOrEqual(3 * SEGMENT_BYTES)
    await sim.finish(sim.broker.close())
    const { broker } = await SimBroker.start({ ...OPTIONS, after: sim })
    expect(broker.log.status.term).toBe(boundary + 1)
    expect(broker.machine.appliedIndex).toBeGreaterThan(boundary)
    expect(broker.machine.queue(1)?.nextOffset).toBe(30)
  },
)
