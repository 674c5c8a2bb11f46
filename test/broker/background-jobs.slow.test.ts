/** Failures of the broker's background jobs, injected through the ports that the jobs use. */
import { describe, expect, test } from 'vitest'
import { InvariantError } from '../../src/base/assert.ts'
import { nodeId } from '../../src/base/brand.ts'
import { CONFIG_DEFAULTS } from '../../src/config/config.ts'
import { MESSAGE_TYPE_DELAY, MESSAGE_TYPE_TRANSACTION } from '../../src/broker/machine/catalog/topics.ts'
import { delayed, half, SimBroker } from '../support/simulated/sim-broker.ts'
import { unhandledRejections } from '../support/unhandled-rejections.ts'

/** Starts a broker in which one job calls `fault` on every run. */
type Scenario = (fault: () => void) => Promise<SimBroker>

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  async retention(fault) {
    const retention = { ...CONFIG_DEFAULTS.retention, hours: 1 }
    const first = await SimBroker.start({ segmentBytes: 1 << 17, retention })
    await first.finish(first.admin.createTopic('t', 0, 1))
    for (let i = 0; i < 8; i++) await first.send('t', [String(i).repeat(60_000)])
    await first.finish(first.broker.close())
    const sim = await SimBroker.start({ segmentBytes: 1 << 17, retention, after: first })
    sim.disk.hook = ({ kind }) => (kind === 'read' ? fault() : undefined)
    return sim
  },
  async timers(fault) {
    const first = await SimBroker.start()
    await first.finish(first.admin.createTopic('t', MESSAGE_TYPE_DELAY, 1))
    await first.finish(first.broker.operations.send(delayed('t', 'later', first.broker.now() + 3_600_000)))
    await first.finish(first.broker.close())
    const snapshot = first.kv.snapshot.bind(first.kv)
    first.kv.snapshot = () => {
      const rows = snapshot()
      return {
        close: () => rows.close(),
        scan: (start, end) => {
          // A checkpoint scans the whole store; only the timer driver begins inside a table.
          if (start.byteLength > 2) fault()
          return rows.scan(start, end)
        },
      }
    }
    return SimBroker.start({ after: first })
  },
  async transaction_checks(fault) {
    const check = async (): Promise<boolean> => {
      fault()
      return true
    }
    const sim = await SimBroker.start({ relay: { check } })
    await sim.finish(sim.admin.createTopic('t', MESSAGE_TYPE_TRANSACTION, 1))
    await sim.finish(sim.broker.operations.send(half('t', 'open', 1_000)))
    return sim
  },
  async activation(fault) {
    const peerLevels = { peers: () => [nodeId(2)], levelOf: (): undefined => undefined }
    const sim = await SimBroker.start({ peerLevels })
    peerLevels.levelOf = () => void fault()
    return sim
  },
  async directory_size(fault) {
    const sim = await SimBroker.start()
    const fileSizes = sim.disk.fileSizes.bind(sim.disk)
    sim.disk.fileSizes = (folder) => {
      fault()
      return fileSizes(folder)
    }
    return sim
  },
  async disk_space(fault) {
    const sim = await SimBroker.start()
    const space = sim.disk.space.bind(sim.disk)
    sim.disk.space = () => {
      fault()
      return space()
    }
    return sim
  },
}

function failingJobs({ broker }: SimBroker): string[] {
  return broker.jobs.filter(({ problem }) => problem !== undefined).map(({ name }) => name)
}

describe.each(Object.entries(SCENARIOS))('the job %s', (name, scenario) => {
  test('is reported while it keeps failing, and no longer once it succeeds', async () => {
    let isBroken = true
    const sim = await scenario(() => {
      if (isBroken) throw new Error('injected')
    })
    await sim.run(35_000, 250)
    expect(failingJobs(sim)).toEqual([name])
    isBroken = false
    await sim.run(11_000, 250)
    expect(failingJobs(sim)).toEqual([])
  })

  test('ends the process when an invariant is broken', async () => {
    const error = new InvariantError('injected')
    const reasons = await unhandledRejections(async () => {
      const sim = await scenario(() => {
        throw error
      })
      await sim.run(11_000, 250)
    })
    expect(reasons).toContain(error)
  })
})
