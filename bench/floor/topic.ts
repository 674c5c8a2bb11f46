/** The floor's topic: a ring of ready-made deliveries of equal size, and a cursor for each connection, which stands for a group. */
import type { Socket } from 'node:net'
import { WireReader } from '../../src/base/encoding/wire.ts'
import { RECEIVE_MESSAGES_MAX } from '../../src/base/limits.ts'
import { field, GRPC_HEAD_BYTES, grpcFrame } from '../../src/load/frames.ts'

/** More than the largest backlog. */
const SLOTS = 2 ** 16
const SLOT_BYTES_MAX = 1280
/** System properties with a constant receipt handle. Protobuf merges them with those of the message that follows. */
const HANDLE = field(3, field(12, Buffer.alloc(32, 'h')))

export interface Claim {
  readonly socket: Socket
  readonly stream: number
  /** gRPC messages. */
  readonly deliveries: Buffer
}

export class Topic {
  readonly #ring = Buffer.allocUnsafe(SLOTS * SLOT_BYTES_MAX)
  readonly #groups = new Map<Socket, { cursor: number; readonly streams: number[] }>()
  #prefix: Buffer = Buffer.alloc(0)
  #slotBytes = 0
  #stored = 0

  clear(): void {
    this.#groups.clear()
    this.#stored = 0
  }

  /** Stores the only message of the send in `bytes[start, end)`. */
  store(bytes: Buffer, start: number, end: number): void {
    if (this.#stored === 0) this.#layOut(bytes.subarray(start + GRPC_HEAD_BYTES, end))
    const at = (this.#stored++ % SLOTS) * this.#slotBytes
    this.#ring.set(this.#prefix, at)
    bytes.copy(this.#ring, at + this.#prefix.length, end - this.#slotBytes + this.#prefix.length, end)
  }

  receive(socket: Socket, stream: number): void {
    const group = this.#groups.get(socket)
    if (group === undefined) this.#groups.set(socket, { cursor: 0, streams: [stream] })
    else group.streams.push(stream)
  }

  /** Gives the unclaimed messages to the waiting receives. */
  claim(): Claim[] {
    const claims: Claim[] = []
    for (const [socket, group] of this.#groups) {
      if (this.#stored - group.cursor > SLOTS) throw new Error(`the floor keeps only ${SLOTS} messages`)
      while (group.cursor < this.#stored) {
        const stream = group.streams.shift()
        if (stream === undefined) break
        const slot = group.cursor % SLOTS
        const count = Math.min(RECEIVE_MESSAGES_MAX, this.#stored - group.cursor, SLOTS - slot)
        group.cursor += count
        claims.push({
          socket,
          stream,
          deliveries: this.#ring.subarray(slot * this.#slotBytes, (slot + count) * this.#slotBytes),
        })
      }
    }
    return claims
  }

  #layOut(request: Buffer): void {
    const reader = new WireReader(request, 0, request.length)
    reader.next()
    const message = request.subarray(reader.valueStart)
    const delivery = grpcFrame(field(2, HANDLE, message))
    if (delivery.length > SLOT_BYTES_MAX)
      throw new Error(`the floor delivers at most ${SLOT_BYTES_MAX} bytes a message`)
    this.#slotBytes = delivery.length
    this.#prefix = delivery.subarray(0, -message.length)
  }
}
