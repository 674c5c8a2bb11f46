/** Gathers the packets of one connection into one write per turn of the event loop, and charges unread output to the budget. */
import type { Transport, WaitingBytes } from './ports.ts'
import type { Task, WorkQueue } from './work-queue.ts'

const FLUSH_BYTES = 64 * 1024
/** The estimated memory of a write that waits in a socket, besides its bytes. */
const WRITE_BYTES = 128
const UNREAD_ANSWERS_MAX = 1_024

export class Output {
  /** The client's Maximum Packet Size. */
  packetBytesMax = Number.POSITIVE_INFINITY
  readonly #transport: Transport
  readonly #work: WorkQueue
  readonly #charged: WaitingBytes
  readonly #counters: { sentBytes: number } | undefined
  #chunks: Uint8Array[] = []
  #bytes = 0
  /** The bytes and the answers that were written since the transport became blocked. */
  #unreadBytes = 0
  #unreadAnswers = 0
  #isEnded = false

  constructor(
    transport: Transport,
    work: WorkQueue,
    charged: WaitingBytes,
    counters?: { sentBytes: number },
  ) {
    this.#transport = transport
    this.#work = work
    this.#charged = charged
    this.#counters = counters
  }

  get isBlocked(): boolean {
    return this.#isEnded || this.#transport.isBlocked
  }

  /** The client sends requests without reading the answers. */
  get isCongested(): boolean {
    return this.#unreadAnswers > UNREAD_ANSWERS_MAX
  }

  /** Writes an answer even if memory is exhausted, because it may acknowledge a write. An answer above `packetBytesMax` is dropped. */
  answer(packet: Uint8Array): void {
    if (packet.length > this.packetBytesMax) return
    if (this.#transport.isBlocked) this.#unreadAnswers++
    this.write(packet)
  }

  /** Writes a message. Returns false, without writing, if the message does not fit the memory budget. */
  publish(head: Uint8Array, payload: Uint8Array): boolean {
    if (!this.#charged.resize(this.#unreadBytes + this.#bytes + head.length + payload.length)) return false
    this.write(head)
    this.write(payload)
    return true
  }

  readonly flush: Task = () => {
    const [first, second] = this.#chunks
    if (first === undefined) return
    const bytes = second === undefined ? first : Buffer.concat(this.#chunks, this.#bytes)
    this.#chunks = []
    this.#bytes = 0
    if (this.#counters !== undefined) this.#counters.sentBytes += bytes.length
    this.#transport.write(bytes)
    if (this.#isEnded) return
    this.#unreadBytes = this.#transport.isBlocked ? this.#unreadBytes + bytes.length + WRITE_BYTES : 0
    const growth = this.#unreadBytes - this.#charged.bytes
    if (growth > 0) this.#charged.overdraw(growth)
    else this.#charged.resize(this.#unreadBytes)
  }

  drained(): void {
    this.#unreadBytes = 0
    this.#unreadAnswers = 0
    this.#charged.resize(0)
  }

  /** Closes the transport. Later packets are dropped. An eviction must free the unread bytes now, as the budget reuses them. */
  end(isEvicted = false): void {
    this.#isEnded = true
    this.flush()
    this.#transport.end(isEvicted && this.#transport.isBlocked)
  }

  /** Writes without checking the budget. A large payload is not copied, so that all its subscribers share one buffer. */
  write(chunk: Uint8Array): void {
    if (this.#isEnded) return
    if (chunk.length >= FLUSH_BYTES) this.flush()
    if (this.#chunks.push(chunk) === 1) this.#work.add(this.flush)
    this.#bytes += chunk.length
    if (this.#bytes >= FLUSH_BYTES) this.flush()
  }
}
