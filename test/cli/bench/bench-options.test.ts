/** The options and the report of `dledger-cli bench`. */
import { expect, test } from 'vitest'
import type { BenchMode } from '../../../src/ops/bench/bench-plan.ts'
import { type BenchOptions, planOf } from '../../../src/cli/bench/bench-options.ts'
import { notesOf, reportText } from '../../../src/cli/bench/bench-text.ts'
import { reportOf } from '../../../src/ops/bench/bench-report.ts'
import { bytesMaxOf } from '../../../src/ops/bench/bench-resources.ts'
import { Tally } from '../../../src/load/tally.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'

const MIB = 1024 * 1024

test('each run has a temporary topic of its own, in the namespace that is given', () => {
  const plan = planOf('both', { namespace: 'live' })
  expect(plan).toMatchObject({ isTemporary: true, group: plan.topic, inflight: 256, connections: 4 })
  expect(plan.topic).toMatch(/^live%dledger-bench-[0-9a-f]{12}$/)
  expect(planOf('both', { namespace: 'live' }).topic).not.toBe(plan.topic)
})

test('consuming a named topic sends nothing to it', () => {
  expect(planOf('consume', { topic: 't', group: 'g' })).toMatchObject({ isTemporary: false, callsMax: 0 })
})

test('the defaults fit any size and stay below --max-bytes', () => {
  for (const size of [1, 1024, 4 * MIB]) {
    for (const mode of ['produce', 'consume', 'both'] as const) {
      const plan = planOf(mode, { size })
      expect(bytesMaxOf(plan)).toBeLessThanOrEqual(1024 * MIB)
      expect(plan.inflight * size).toBeLessThanOrEqual(32 * MIB)
    }
  }
})

test.each<[BenchMode, BenchOptions, string]>([
  ['consume', { topic: 'orders' }, 'both --topic and --group'],
  ['both', { group: 'billing' }, 'both --topic and --group'],
  ['produce', { topic: '' }, '--topic takes 1 to 127'],
  ['produce', { namespace: 'a%b' }, '--namespace takes'],
  ['produce', { topic: 't', queues: 4 }, '--queues applies to the temporary topic'],
  ['consume', { topic: 't', group: 'g', count: 5 }, '--count applies to the temporary topic'],
  ['produce', { size: MIB, batch: 5 }, 'one send is limited to 4.0 MiB'],
  ['produce', { rate: 10, batch: 100, duration: 3_000 }, 'is due less often than once in --duration'],
  ['produce', { size: MIB, inflight: 257 }, 'lower --inflight to 256'],
  ['produce', { inflight: 2, connections: 3 }, '--connections exceeds'],
  ['produce', { maxBytes: 100 }, 'one send would exceed --max-bytes'],
  ['consume', { count: 2_000_000 }, '2000000 messages would exceed --max-bytes'],
  ['both', { timeout: 11_000 }, '--timeout would end the run'],
])('%s refuses %j', (mode, options, message) => {
  expect(() => planOf(mode, options)).toThrow(message)
})

test('the report has rates and percentiles, and notes a busy generator and a missed rate', () => {
  const latency = { p50: 1, p90: 2, p99: 3, p999: 4, max: 5 }
  const measured = {
    seconds: 2,
    sent: 1_000,
    consumed: 900,
    sendLatencyMs: latency,
    endToEndLatencyMs: { ...latency, max: 9 },
    longestGapMs: 7,
    gapBeganAtMs: 0,
    cpuMicros: 1_900_000,
    utilization: 0.95,
  }
  const counts = { errors: 0, busy: 0, lastError: undefined, lastBusy: undefined }
  const report = reportOf(planOf('both', { rate: 600 }), measured, counts, 'duration')
  expect(reportText(report)).toContain('1000 messages in 2 s: 500 messages/s, 500 KiB/s')
  expect(reportText(report)).toMatch(/end to end +1.00 +2.00 +3.00 +4.00 +9.00/)
  expect(notesOf(report)).toEqual([
    expect.stringContaining('CPU-bound'),
    expect.stringContaining('500 of 600'),
  ])
  const idle = reportOf(planOf('both', { rate: 500 }), { ...measured, utilization: 0.2 }, counts, 'duration')
  expect(notesOf(idle)).toEqual([])

  const tally = new Tally()
  tally.failed({ code: 0, message: 'no response' })
  tally.failed({ code: Code.TOO_MANY_REQUESTS, message: 'flow limit' })
  const refused = reportOf(planOf('both', {}), measured, tally, 'duration')
  expect(reportText(refused)).toContain('Errors     1 (last: no response)\nBusy       1 (last: flow limit)')
  expect(notesOf(refused)).toEqual([expect.stringContaining('refused calls as busy')])
})
