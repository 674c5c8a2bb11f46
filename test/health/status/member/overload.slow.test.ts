import { expect, test } from 'vitest'
import { Overload } from '../../../../src/health/status/member/overload.ts'
import { exposition } from '../../../../src/observe/prometheus.ts'
import { RECENT_MS } from '../../../../src/rpc/limits/refusal-log.ts'
import { ManualClock, QuietLogger } from '../../../support/simulated/manual-clock.ts'

test('each limit that refuses shows in status for a minute, with its remedy, and in the metrics for good', async () => {
  const clock = new ManualClock()
  const overload = new Overload(1_000, clock, new QuietLogger(), { limit: 100, countOpen: async () => 50 })
  await overload.connections.start()
  expect(overload.problems()).toEqual([])
  overload.connections.admit({ destroy: () => undefined, once: () => undefined })
  overload.budget.acquire(1_001)
  overload.peerRefusals.add()
  overload.metricsRefusals.add()
  expect(overload.problems()).toEqual([
    expect.stringContaining('raise the open file limit (ulimit -n is 100, storage and peers use 50)'),
    expect.stringContaining('raise clients.memoryBytes'),
    expect.stringContaining('the peer port'),
    expect.stringContaining('the metrics port'),
  ])
  clock.advance(RECENT_MS)
  expect(overload.problems()).toEqual([])
  const page = await exposition(overload.metrics(), {})
  for (const listener of ['client', 'peer', 'metrics']) {
    expect(page).toContain(`rocketmq_dledger_refused_connections_total{listener="${listener}"} 1`)
  }
  expect(page).toContain('rocketmq_dledger_client_memory_rejections_total{reason="refused"} 1')
})

test('a protocol with its own connection limit is reported under its name', async () => {
  const overload = new Overload(1_000, new ManualClock(), new QuietLogger(), {
    limit: 65_536,
    countOpen: async () => 50,
  })
  const limit = overload.connections.share('mqtt', 1)
  for (const _ of [1, 2]) limit.admit({ destroy: () => undefined, once: () => undefined })
  expect(overload.problems()).toEqual([
    expect.stringMatching(/^mqtt connections .* 1 of 1 .* raise mqtt\.connectionsMax$/),
  ])
  const page = await exposition(overload.metrics(), {})
  for (const name of ['listener_connections', 'listener_connections_max', 'refused_connections_total'])
    expect(page).toContain(`rocketmq_dledger_${name}{listener="mqtt"} 1`)
})

test('a connection of any protocol is reported as an arrival', () => {
  const { connections } = new Overload(1_000, new ManualClock(), new QuietLogger())
  let arrivals = 0
  connections.onArrival = () => arrivals++
  for (const limit of [connections, connections.share('mqtt', 1)])
    limit.admit({ destroy: () => undefined, once: () => undefined })
  expect(arrivals).toBe(2)
})
