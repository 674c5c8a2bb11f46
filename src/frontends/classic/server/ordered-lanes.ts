/**
 * Keeps the order of one connection's requests that share a key, and batches them. A key is in at most one running
 * batch, so a request that is retried at a new leader is never overtaken. Different keys do not wait for each other.
 */
import { appendTo } from '../../../base/collections.ts'
import type { Command } from '../codec/command.ts'

/** A batch takes no further request at either limit. */
const BATCH_COUNT_MAX = 256
/** Rule: no request is passed to the leader together with, and after, one of this size. */
export const LANE_BATCH_BYTES_MAX = 512 * 1024
/** Stands for the header, whose size is not kept. */
const FIELD_BYTES = 16

export class OrderedLanes<Item extends { readonly command: Command }> {
  readonly #run: (batch: readonly Item[]) => Promise<void>
  /** Rule: no list is empty. */
  readonly #waiting = new Map<string, Item[]>()
  readonly #running = new Set<string>()
  #isScheduled = false

  /** `run` resolves when each request of the batch has its result. */
  constructor(run: (batch: readonly Item[]) => Promise<void>) {
    this.#run = run
  }

  add(key: string, item: Item): void {
    appendTo(this.#waiting, key, item)
    if (this.#isScheduled || this.#running.has(key)) return
    // The other frames of the same read join the batch.
    this.#isScheduled = true
    queueMicrotask(() => this.#startBatches())
  }

  #startBatches(): void {
    this.#isScheduled = false
    let batch: Item[] = []
    let keys: string[] = []
    let bytes = 0
    for (const [key, lane] of this.#waiting) {
      if (this.#running.has(key)) continue
      let taken = 0
      for (const item of lane) {
        batch.push(item)
        taken++
        bytes += bytesOf(item.command)
        if (batch.length >= BATCH_COUNT_MAX || bytes >= LANE_BATCH_BYTES_MAX) break
      }
      if (taken === lane.length) this.#waiting.delete(key)
      else lane.splice(0, taken)
      this.#running.add(key)
      keys.push(key)
      if (batch.length < BATCH_COUNT_MAX && bytes < LANE_BATCH_BYTES_MAX) continue
      void this.#start(batch, keys)
      batch = []
      keys = []
      bytes = 0
    }
    if (batch.length > 0) void this.#start(batch, keys)
  }

  async #start(batch: readonly Item[], keys: readonly string[]): Promise<void> {
    await this.#run(batch)
    for (const key of keys) this.#running.delete(key)
    if (this.#waiting.size > 0) this.#startBatches()
  }
}

function bytesOf({ body, fields }: Command): number {
  let bytes = body.length
  for (const name in fields) bytes += FIELD_BYTES + (fields[name]?.length ?? 0)
  return bytes
}
