/**
 * Messages and bytes per second over the last minute. Events are filed under their log time, so every member computes the
 * same rate, and a replay of old entries does not count as traffic. Derived; `apply` never reads it.
 */

const SLOT_MS = 10_000
const SLOTS = 6

export interface Rate {
  readonly messagesPerSecond: number
  readonly bytesPerSecond: number
}

interface Slot {
  readonly startMs: number
  messages: number
  bytes: number
}

export class RecentRate {
  /** The slots with events, the newest first. */
  #slots: readonly Slot[] = []

  add(nowMs: number, messages: number, bytes: number): void {
    let slot = this.#slots[0]
    if (slot === undefined || nowMs < slot.startMs || nowMs >= slot.startMs + SLOT_MS) {
      const startMs = nowMs - (nowMs % SLOT_MS)
      slot = { startMs, messages: 0, bytes: 0 }
      // Later slots exist only after log time was set back.
      this.#slots = [slot, ...this.#slots.filter((one) => one.startMs < startMs).slice(0, SLOTS - 1)]
    }
    slot.messages += messages
    slot.bytes += bytes
  }

  /** The average over the current slot and the five before it: 50 to 60 s. */
  at(nowMs: number): Rate {
    const spanMs = (nowMs % SLOT_MS) + (SLOTS - 1) * SLOT_MS
    let [messages, bytes] = [0, 0]
    for (const slot of this.#slots) {
      if (slot.startMs < nowMs - spanMs || slot.startMs > nowMs) continue
      messages += slot.messages
      bytes += slot.bytes
    }
    return { messagesPerSecond: (1000 * messages) / spanMs, bytesPerSecond: (1000 * bytes) / spanMs }
  }
}
