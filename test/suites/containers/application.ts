/** An application in a container of its own, which checks that the group keeps every message that it acknowledges. */
import { expect, vi } from 'vitest'
import type { VerifyReport } from '../../../src/ops/verify/report.ts'
import type { Job } from '../integration/machines/machines.ts'
import { WAIT } from './hosts.ts'

/** Below the 30 s of a DNS cache or a stale neighbor entry, so that no client may wait for either. */
const PAUSE_MS_MAX = 15_000
const BATCH_MESSAGES = 100

export class Application {
  readonly #start: (script: string) => Job
  readonly #stored: string[] = []
  #readers = 0

  /** `start` runs a script, which has no single quotes, in the application's container. */
  constructor(start: (script: string) => Job) {
    this.#start = start
  }

  cli(command: string): Promise<string> {
    return this.#start(`dledger-cli ${command}`).done
  }

  async awaitHealth(): Promise<void> {
    await this.cli('status --wait healthy --timeout 4m')
  }

  /** Adds messages to a backlog that nothing consumes before `expectBacklog`. */
  async store(): Promise<void> {
    const bodies = Array.from({ length: BATCH_MESSAGES }, (_, n) => `stored-${this.#stored.length + n}`)
    await this.#start(`printf "%s\\n" ${bodies.join(' ')} | dledger-cli produce backlog --create --lines`)
      .done
    this.#stored.push(...bodies)
  }

  /** Reads all that `store` has ever sent, as a new consumer group. */
  async expectBacklog(): Promise<void> {
    const read = await this.cli(
      `consume backlog -g reader${this.#readers++} -n ${this.#stored.length} --timeout 2m`,
    )
    expect(read.match(/stored-\d+/g)?.toSorted()).toEqual(this.#stored.toSorted())
  }

  /** Runs `fault` under numbered traffic, until the group is healthy again. */
  async survives(fault: () => Promise<unknown>, pauseMsMax: number = PAUSE_MS_MAX): Promise<void> {
    await this.store()
    const traffic = this.#start(
      'echo $$ >/tmp/pid; exec dledger-cli verify --json --rate 20 --duration 30m --max-outage 5m',
    )
    try {
      await vi.waitFor(async () => expect(await this.cli('group list')).toContain('dledger-verify-'), WAIT)
      await fault()
      await this.awaitHealth()
    } finally {
      await this.#start('kill -INT $(cat /tmp/pid)').done
    }
    const report = JSON.parse(await traffic.done) as VerifyReport
    const figures = `${report.acknowledged} acknowledged, longest pause ${report.longestOutageMs} ms`
    process.stdout.write(`${expect.getState().currentTestName}: ${figures}\n`)
    expect(report).toMatchObject({ verdict: 'pass', lost: 0, received: report.acknowledged })
    await this.expectBacklog()
    expect(report.longestOutageMs, traffic.output()).toBeLessThan(pauseMsMax)
  }

  /** Keeps more in flight than the lowest memory limit admits. */
  async survivesFlood(): Promise<void> {
    await this.survives(() => this.cli('bench both --size 16KiB --batch 16 --max-bytes 512MiB --duration 3m'))
  }
}
