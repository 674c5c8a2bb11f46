/**
 * A small state machine for testing exactly-once appends. Clients number their commands and retry after an unknown
 * outcome; the machine stores each number once and answers a retry with the original `place`.
 *
 * An entry is a sequence of commands: u32 client, u32 number, u16 length, padding. There is one row per client and one
 * for global state. A command from `FLOOR_CLIENT` instead raises the log floor to the position given as its number.
 */
import { assert } from '../../../src/base/assert.ts'
import { logIndex, logPosition, type LogIndex, type LogPosition } from '../../../src/base/brand.ts'
import { Reader, Writer } from '../../../src/base/bytes.ts'
import { crc32 } from '../../../src/base/crc32.ts'
import type { KvWrite } from '../../../src/base/ports.ts'
import type { EntryMeta, MachineDigests, StateMachine } from '../../../src/base/state-machine.ts'
import type { Row } from '../core/tables.ts'

export interface AppendCommand {
  readonly client: number
  /** Consecutive, starting at 1. */
  readonly number: number
}

/** `place` is the 1-based rank among all stored commands, or 0 if the client has already stored a later number. */
export interface AppendReply {
  readonly place: number
  readonly repeated: boolean
}

interface Last {
  readonly number: number
  readonly place: number
}

/** The pseudo-client whose commands raise the floor and store nothing. */
export const FLOOR_CLIENT = 0xffff_ffff

const WHOLE_KEY = Uint8Array.of(0)
/** The size of a command without its padding. */
const HEAD_BYTES = 10
const CLIENT_KEY = 1

export class AppendMachine implements StateMachine<AppendReply> {
  #floor = logPosition(0)
  #appliedIndex = logIndex(0)
  #stored = 0
  #sum = 0
  readonly #clients = new Map<number, Last>()
  readonly #changed = new Set<number>()

  static fromRows(rows: readonly Row[]): AppendMachine {
    const machine = new AppendMachine()
    for (const [key, value] of rows) {
      if (key[0] === CLIENT_KEY) {
        machine.#clients.set(uint32At(key, 1), { number: uint32At(value, 0), place: uint32At(value, 4) })
      } else {
        const reader = new Reader(value)
        machine.#appliedIndex = logIndex(reader.uint64())
        machine.#stored = reader.uint32()
        machine.#sum = reader.uint32()
        machine.#floor = logPosition(reader.uint64())
      }
    }
    return machine
  }

  get floor(): LogPosition {
    return this.#floor
  }

  /** The number of stored commands, which is also the `place` of the last one. */
  get stored(): number {
    return this.#stored
  }

  get appliedIndex(): LogIndex {
    return this.#appliedIndex
  }

  apply(meta: EntryMeta, data: Uint8Array): readonly AppendReply[] {
    assert(meta.index === this.#appliedIndex + 1, 'entries are applied in order', { index: meta.index })
    this.#appliedIndex = meta.index
    this.#sum = crc32(data, this.#sum)
    const replies = readCommands(data).map((command) => this.#take(command))
    for (const { place } of replies) this.#sum = Math.imul(this.#sum ^ place, 0x9e37_79b1) >>> 0
    return replies
  }

  drain(): KvWrite[] {
    const rows = [...this.#changed].map((client) => {
      const last = this.#clients.get(client)
      assert(last !== undefined, 'a changed client is known', { client })
      const [key, value] = [new Uint8Array(5), new Uint8Array(8)]
      key[0] = CLIENT_KEY
      setUint32(key, 1, client)
      setUint32(value, 0, last.number)
      setUint32(value, 4, last.place)
      return { key, value }
    })
    this.#changed.clear()
    const whole = new Writer(24).uint64(this.#appliedIndex).uint32(this.#stored).uint32(this.#sum)
    return [...rows, { key: WHOLE_KEY, value: whole.uint64(this.#floor).done() }]
  }

  digests(): MachineDigests {
    const digest = `${this.#stored}-${this.#sum.toString(16)}-${this.#floor}`
    return { applied: { index: this.#appliedIndex, digest }, samples: [] }
  }

  #take({ client, number }: AppendCommand): AppendReply {
    if (client === FLOOR_CLIENT) {
      this.#floor = logPosition(Math.max(this.#floor, number))
      return { place: 0, repeated: true }
    }
    const last = this.#clients.get(client)
    if (last !== undefined && number <= last.number) {
      return { place: number === last.number ? last.place : 0, repeated: true }
    }
    const place = ++this.#stored
    this.#clients.set(client, { number, place })
    this.#changed.add(client)
    return { place, repeated: false }
  }
}

/** Encodes one command. Hand-written because this is a hot path of the simulator. */
export function encodeAppend({ client, number }: AppendCommand, filling: number): Uint8Array {
  const bytes = new Uint8Array(HEAD_BYTES + filling).fill(number, HEAD_BYTES)
  setUint32(bytes, 0, client)
  setUint32(bytes, 4, number)
  bytes[8] = filling >>> 8
  bytes[9] = filling
  return bytes
}

/** The commands of one entry. */
export function readCommands(data: Uint8Array): AppendCommand[] {
  const commands: AppendCommand[] = []
  let at = 0
  while (at < data.byteLength) {
    commands.push({ client: uint32At(data, at), number: uint32At(data, at + 4) })
    at += HEAD_BYTES + (data[at + 8] ?? 0) * 256 + (data[at + 9] ?? 0)
  }
  assert(at === data.byteLength, 'an entry is a run of whole commands', { at, size: data.byteLength })
  return commands
}

function setUint32(into: Uint8Array, at: number, value: number): void {
  into[at] = value >>> 24
  into[at + 1] = value >>> 16
  into[at + 2] = value >>> 8
  into[at + 3] = value
}

function uint32At(bytes: Uint8Array, at: number): number {
  const [a = 0, b = 0, c = 0, d = 0] = [bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]]
  return ((a << 24) | (b << 16) | (c << 8) | d) >>> 0
}
