/** TCP over network interfaces that half work: segments, retransmission with backoff, and shared bandwidth. */
import type { Prng } from '../../../../src/base/prng.ts'
import type { Scheduler } from '../../shared/scheduler.ts'
import type { Flow, Receiver } from '../member/sockets.ts'

const SEGMENT_BYTES = 1448
const HEADER_BYTES = 66
const RETRANSMIT_US_MIN = 200_000
const RETRANSMIT_US_MAX = 6_400_000
/** With this much data behind it, a lost segment is retransmitted without a timeout. */
const FAST_RETRANSMIT_BYTES = 4 * SEGMENT_BYTES
const NO_BYTES = Buffer.alloc(0)

/** What is wrong with one direction of an interface. */
export interface Defect {
  readonly segmentBytesMax?: number
  readonly lossChance?: number
  readonly bytesPerSecond?: number
}

interface Write {
  bytes: Buffer
  readonly receiver: Receiver | undefined
  readonly arrive: (bytes: Buffer) => void
}

interface Connection {
  readonly ends: readonly string[]
  isStalled: boolean
  usedAt: number
}

export class Tcp {
  readonly #scheduler: Scheduler
  readonly #prng: Prng
  readonly #delayUs: number
  /** By direction and address. */
  readonly #defects = new Map<string, Defect & { busyUntil: number }>()
  readonly #connections: Connection[] = []

  constructor(scheduler: Scheduler, prng: Prng, delayUs: number) {
    this.#scheduler = scheduler
    this.#prng = prng
    this.#delayUs = delayUs
  }

  impair(address: string, direction: 'in' | 'out', defect: Defect): void {
    this.#defects.set(`${direction} ${address}`, { ...defect, busyUntil: 0 })
  }

  /** Drops every packet of one open connection of this address, as a firewall does that has forgotten it. */
  stallOne(address: string): void {
    const since = this.#scheduler.now - 300_000
    const open = this.#connections.filter(({ ends, usedAt }) => ends.includes(address) && usedAt > since)
    this.#prng.pick(open).isStalled = true
  }

  heal(): void {
    this.#defects.clear()
    for (const connection of this.#connections) connection.isStalled = false
  }

  /** The two directions of a new connection. */
  open(from: string, to: string): readonly [Flow, Flow] {
    const connection = { ends: [from, to], isStalled: false, usedAt: 0 }
    this.#connections.push(connection)
    return [this.#flow(connection, from, to), this.#flow(connection, to, from)]
  }

  /** A flow has one segment at an interface at a time, so the flows share its bandwidth equally. */
  #flow(connection: Connection, from: string, to: string): Flow {
    const scheduler = this.#scheduler
    let writes: Write[] = []
    let isSending = false
    let losses = 0
    const transmit = (): void => {
      writes = writes.filter(({ receiver }) => receiver?.destroyed !== true)
      isSending = writes.length > 0
      if (!isSending) return
      const defects = [`out ${from}`, `in ${to}`].flatMap((key) => this.#defects.get(key) ?? [])
      const queuedBytes = writes.reduce((sum, { bytes }) => sum + bytes.length, 0)
      const size = defects.length === 0 ? queuedBytes : Math.min(queuedBytes, SEGMENT_BYTES)
      if (connection.isStalled || defects.some((defect) => this.#drops(defect, size))) {
        const timeouts = queuedBytes >= FAST_RETRANSMIT_BYTES ? losses++ : ++losses
        const waitUs = timeouts === 0 ? 2 * this.#delayUs : RETRANSMIT_US_MIN * 2 ** (timeouts - 1)
        return scheduler.at(scheduler.now + Math.min(waitUs, RETRANSMIT_US_MAX), transmit)
      }
      losses = 0
      let sentAt = scheduler.now
      connection.usedAt = sentAt
      for (const defect of defects) {
        const wireUs = ((size + HEADER_BYTES) * 1e6) / (defect.bytesPerSecond ?? Infinity)
        defect.busyUntil = Math.max(defect.busyUntil, scheduler.now) + wireUs
        sentAt = Math.max(sentAt, defect.busyUntil)
      }
      const segment = takeBytes(writes, size)
      scheduler.at(sentAt + this.#delayUs, () => segment.forEach(({ arrive, bytes }) => arrive(bytes)))
      if (defects.length > 0) scheduler.at(sentAt, transmit)
      else isSending = false
    }
    return (receiver, arrive, bytes = NO_BYTES) => {
      writes.push({ bytes, receiver, arrive })
      if (!isSending) scheduler.at(scheduler.now, transmit)
      isSending = true
    }
  }

  #drops({ segmentBytesMax = Infinity, lossChance = 0 }: Defect, size: number): boolean {
    return size > segmentBytesMax || this.#prng.chance(lossChance)
  }
}

/** Removes the first `count` bytes from `writes`, and returns them. */
function takeBytes(writes: Write[], count: number): Write[] {
  const taken: Write[] = []
  for (let left = count, [first] = writes; first !== undefined; [first] = writes) {
    const bytes = first.bytes.subarray(0, left)
    if (left > 0 || first.bytes.length === 0) taken.push({ ...first, bytes })
    first.bytes = first.bytes.subarray(left)
    if (first.bytes.length > 0) break
    left -= bytes.length
    writes.shift()
  }
  return taken
}
