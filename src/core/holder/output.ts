/** Gathers the packets of one connection, so that a turn of the event loop makes one write. Charges what stays unread. */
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
  #chunks: Uint8Array[] = []
  #bytes = 0
  /** Both count since the transport became blocked. */
  #unreadBytes = 0
  #unreadAnswers = 0
  #isEnded = false

  constructor(transport: Transport, work: WorkQueue, charged: WaitingBytes) {
    this.#transport = transport
    this.#work = work
    this.#charged = charged
  }

  get isBlocked(): boolean {
    return this.#isEnded || this.#transport.isBlocked
  }

  /** The client sends requests without reading the answers. */
  get isCongested(): boolean {
    return this.#unreadAnswers > UNREAD_ANSWERS_MAX
  }

  /** An answer may acknowledge a write, so it needs no room. One that the client cannot take is dropped. */
  answer(packet: Uint8Array): void {
    if (packet.length > this.packetBytesMax) return
    if (this.#transport.isBlocked) this.#unreadAnswers++
    this.write(packet)
  }

  /** False, without writing, if the member has no memory for it. */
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

  /** Needs no room. A large payload is written as it is, so that its subscribers share it. */
  write(chunk: Uint8Array): void {
    if (this.#isEnded) return
    if (chunk.length >= FLUSH_BYTES) this.flush()
    if (this.#chunks.push(chunk) === 1) this.#work.add(this.flush)
    this.#bytes += chunk.length
    if (this.#bytes >= FLUSH_BYTES) this.flush()
  }
}
