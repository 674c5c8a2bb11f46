/** Checks that the consumers of a run exercised the deliveries that followers build from their own logs. */
import { securityOf } from '../harness/clients/security.ts'
import { sleep } from '../harness/wait.ts'
import { openClient } from '../src/rpc/client.ts'
import type { AdminCalls } from '../src/rpc/generated/admin-types.ts'
import type { Judgement } from './verdict.ts'

const SAMPLE_MS = 2_000
const FIRST_SAMPLE_MS = 200
const FIRST_DELIVERY_MS_MAX = 10_000
const SAMPLE = /^rocketmq_dledger_follower_deliveries_total\{.*source="(local|fetched)".*\} (\d+)$/gm

/** Samples the members' counters throughout a run, because a killed member forgets them. */
export class FollowerDeliveryWatch {
  readonly #addresses: () => readonly string[]
  readonly #last = new Map<string, number>()
  readonly #sums = { local: 0, fetched: 0 }
  readonly #timer = setInterval(() => void this.#sampleAll(), SAMPLE_MS).unref()

  constructor(addresses: () => readonly string[]) {
    this.#addresses = addresses
  }

  /** Adds a member's metrics page. A counter that has decreased belongs to a new process. */
  add(address: string, page: string): void {
    for (const [, source, text] of page.matchAll(SAMPLE)) {
      const [key, count] = [`${address} ${source}`, Number(text)]
      const last = this.#last.get(key) ?? 0
      this.#sums[source === 'local' ? 'local' : 'fetched'] += count < last ? count : count - last
      this.#last.set(key, count)
    }
  }

  /**
   * Waits a bounded time for the first delivery. A fault that stops all members erases their counters, and the consumers
   * then gather at the member that starts first, which often becomes the leader.
   */
  async awaitFirst(): Promise<void> {
    const end = performance.now() + FIRST_DELIVERY_MS_MAX
    while (this.#sums.local === 0 && performance.now() < end) {
      await sleep(FIRST_SAMPLE_MS)
      await this.#sampleAll()
    }
  }

  /** Ends the sampling. */
  async judge(): Promise<Judgement> {
    clearInterval(this.#timer)
    await this.#sampleAll()
    const { local, fetched } = this.#sums
    const details = [`followers read ${local} messages from their own logs, and fetched ${fetched}`]
    return { judge: 'follower deliveries', verdict: local > 0, details }
  }

  /** A member that is down or cut off has no sample. */
  async #sampleAll(): Promise<void> {
    await Promise.allSettled(this.#addresses().map((address) => this.#sample(address)))
  }

  async #sample(address: string): Promise<void> {
    const client = openClient<AdminCalls>({ service: 'dledger.v1.Admin', address, ...securityOf(address) })
    try {
      this.add(address, (await client.call('GetMetrics', {}, { timeoutMs: SAMPLE_MS })).text)
    } finally {
      client.close()
    }
  }
}
