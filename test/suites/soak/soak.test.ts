/** The soak, which README.md in this folder describes. `SOAK_MINUTES` sets its length, and `PROPERTY_SEED` its faults. */
import { expect, onTestFinished, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { Backups } from './backups.ts'
import { faultsOf } from './faults.ts'
import type { Flow } from './flow.ts'
import { FULL_MINUTES, MINUTE_MS, planOf } from './plan.ts'
import { flowTable, progressText, seriesTable } from './report.ts'
import { abortable, Run } from './run.ts'
import { Sampler } from './sampler.ts'
import { Site } from './site.ts'
import { buildStockClients } from './stock-clients.ts'
import { startTraffic } from './traffic.ts'
import { judge } from './verdict.ts'

const SAMPLE_MS = 10_000
const TURNOVERS_MIN = 5
const LEADING_SHARE_MIN = 0.7
/** A busy host can cause an election or a timeout, so a few sessions of each flow may fail without a fault. */
const CALM_FAILURES_PER_HOUR_MAX = 10

const plan = planOf(process.env['SOAK_MINUTES'])
const seed = Number(process.env['PROPERTY_SEED'] ?? 1)

test(
  plan.isFull
    ? 'through hours of traffic and faults nothing is lost, and memory, open files, disk use and latency level off'
    : 'through a short run of traffic and faults nothing is lost',
  async () => {
    const run = new Run()
    const site = new Site(run)
    onTestFinished(() => {
      run.abort(new Error('the soak has ended'))
      return site.close()
    })
    run.say(
      `soak of ${plan.durationMs / MINUTE_MS} minutes with seed ${seed}; logs and samples in ${run.output}`,
    )
    await abortable(soak(run, site), run.signal)
  },
  plan.durationMs + 20 * MINUTE_MS,
)

async function soak(run: Run, site: Site): Promise<void> {
  buildStockClients()
  await site.open()
  const flows = await startTraffic(run, site, plan)
  await recover(run, site, flows)
  const sampler = new Sampler(run, site, flows)
  const backups = new Backups(run, site, plan.backupKeepMs)
  const faults = faultsOf(run, site, new Prng(seed))
  const startMs = run.nowMs
  const endMs = startMs + plan.durationMs
  const sleepUntil = (atMs: number): Promise<void> => run.sleep(Math.min(atMs, endMs) - run.nowMs)
  watch(run, site, flows, sampler).catch(run.abort)

  while (run.nowMs < endMs) {
    const roundStartMs = run.nowMs
    await backups.take()
    const { name, inject } = faults.next().value
    run.note(name)
    run.calmSinceMs = Infinity
    await inject()
    await recover(run, site, flows)
    const minute = ((run.nowMs - startMs) / MINUTE_MS).toFixed(1)
    run.say(`minute ${minute}: recovered from ${name}; ${progressText(flows, sampler.series)}`)
    await sleepUntil(roundStartMs + plan.roundMs / 2)
    await backups.take()
    await sleepUntil(roundStartMs + plan.roundMs)
  }

  for (const flow of flows) flow.isSending = false
  run.say(`${flowTable(flows)}\n${seriesTable(sampler.series, plan.durationMs)}`)
  for (const { options, arrivals } of flows)
    await run.until(`the last messages of ${options.topic}`, () => arrivals.pending === 0)
  await backups.take()
  run.say(`backups: ${JSON.stringify(backups.counts)}\n${await backups.verify()}`)
  await site.settled()
  run.say(await site.cli('status --wait joined --timeout 2m'))
  for (const server of site.servers) server.checkLog()
  for (const member of site.lasting) {
    const [percent, turnovers] = [100 * sampler.leadingShare(member), sampler.turnovers(member)]
    run.say(
      `${member.server.name} led in ${percent.toFixed(0)}% of the samples; its log turned over ${turnovers.toFixed(1)} times`,
    )
  }
  if (plan.isFull) expectSteadyState(site, flows, sampler, backups)
  else run.say(`Growth is not judged, because the run is shorter than ${FULL_MINUTES} minutes.`)
}

/** Waits until the cluster is healthy and every flow works. */
async function recover(run: Run, site: Site, flows: readonly Flow[]): Promise<void> {
  await site.settled()
  await site.cli('status --wait healthy --timeout 3m')
  const healthyMs = run.nowMs
  for (const flow of flows)
    await run.until(`progress of ${flow.options.topic}`, () => flow.hasProgressed(healthyMs))
  run.calmSinceMs = run.nowMs
}

/** Samples until the run ends, and rejects at the first loss or logged error. */
async function watch(run: Run, site: Site, flows: readonly Flow[], sampler: Sampler): Promise<never> {
  for (const startMs = run.nowMs; ; await run.sleep(SAMPLE_MS)) {
    for (const server of site.servers) server.checkLog()
    for (const flow of flows) flow.checkLoss()
    await sampler.sample(run.nowMs - startMs)
  }
}

function expectSteadyState(site: Site, flows: readonly Flow[], sampler: Sampler, backups: Backups): void {
  for (const [name, { measure, points }] of sampler.series)
    expect.soft(judge(measure, points, plan.durationMs).outcome, name).toBe('level')
  for (const member of site.lasting) {
    expect
      .soft(sampler.turnovers(member), `turnovers of ${member.group}`)
      .toBeGreaterThanOrEqual(TURNOVERS_MIN)
    expect
      .soft(sampler.leadingShare(member), `${member.server.name} as leader`)
      .toBeGreaterThan(LEADING_SHARE_MIN)
  }
  for (const { options, counts } of flows) {
    const perHour = (counts.calmFailures * 60 * MINUTE_MS) / plan.durationMs
    expect
      .soft(perHour, `hourly failures of ${options.topic} without a fault`)
      .toBeLessThanOrEqual(CALM_FAILURES_PER_HOUR_MAX)
  }
  expect.soft(backups.counts.incremental, 'incremental backups').toBeGreaterThan(5 * backups.counts.full)
  expect.soft(backups.counts.pruned, 'pruned backups').toBeGreaterThan(0)
}
