/** Counts the single sends of a load generator, and prints the lines that `runGenerator` reads. */
import { setTimeout as sleep } from 'node:timers/promises'
import { Interval } from '../src/load/tally.ts'
import type { LoadResult } from './load-result.ts'

export class TimedRun {
  #interval = new Interval(performance.now())
  #failed = 0
  #lastError = ''

  accepted(sentAt: number, now: number): void {
    this.#interval.accepted(1, sentAt, now)
  }

  failed(reason: string): void {
    this.#failed++
    this.#lastError = reason
  }

  /** Resolves when the result is printed. */
  async measure(warmSeconds: number, measuredSeconds: number): Promise<void> {
    await sleep(warmSeconds * 1000)
    const interval = new Interval(performance.now())
    this.#interval = interval
    const cpu = process.cpuUsage()
    console.log(JSON.stringify({ event: 'measuring' }))
    await sleep(measuredSeconds * 1000)
    const { user, system } = process.cpuUsage(cpu)
    const seconds = (performance.now() - interval.startedAt) / 1000
    const gap = interval.longestGap(performance.now())
    const perSecond = Math.round(interval.sent / seconds)
    const result: LoadResult = {
      event: 'result',
      seconds,
      calls: interval.sent,
      callsPerSecond: perSecond,
      messagesPerSecond: perSecond,
      failed: this.#failed,
      busy: 0,
      retried: 0,
      latencyMs: interval.sendLatency.latencies(),
      longestGapMs: Math.round(gap.ms),
      gapBeganAtMs: Math.round(performance.timeOrigin + gap.startedAt),
      cpuMicrosPerCall: (user + system) / Math.max(1, interval.sent),
      lastError: this.#lastError,
    }
    console.log(JSON.stringify(result))
  }
}
