/**
 * Clients of the append machine, and the checks on their history. An acknowledged command is stored once, at the
 * reported place. Each client's commands keep their order. A command acknowledged before another began precedes it.
 */
import { assert } from '../../../src/base/assert.ts'
import type { LogIndex } from '../../../src/base/brand.ts'
import type { Prng } from '../../../src/base/prng.ts'
import {
  AppendMachine,
  encodeAppend,
  FLOOR_CLIENT,
  readCommands,
  type AppendReply,
} from './append-machine.ts'
import type { Row } from '../core/tables.ts'
import type { Action, ContactedMember, Workload } from './workload.ts'

/** An acknowledged call. Times are logical: a counter of the calls and replies of all clients. */
interface Answered {
  readonly client: number
  readonly number: number
  readonly place: number
  readonly begun: number
  readonly ended: number
}

interface Open {
  readonly number: number
  readonly filling: number
  /** The time of the first attempt; retries do not change it. */
  readonly begun: number
  /** An earlier attempt had an unknown outcome. */
  mayBeThere: boolean
}

export class AppendWorkload implements Workload<AppendReply, AppendMachine> {
  readonly counts = {}
  #events = 0
  readonly #numbers = new Map<number, number>()
  readonly #open = new Map<number, Open>()
  readonly #answered: Answered[] = []
  /** The model: the deduplicated commands in log order, built from the entry bytes alone. */
  readonly #stored: number[] = []
  /** Commands for which every attempt had the outcome `none`. */
  readonly #refused = new Set<number>()
  readonly #last = new Map<number, number>()

  get acknowledgedCount(): number {
    return this.#answered.length
  }

  start(rows: readonly Row[]): AppendMachine {
    return AppendMachine.fromRows(rows)
  }

  act(client: number, _asked: ContactedMember<AppendMachine>, prng: Prng): Action<AppendReply> {
    const open = this.#open.get(client) ?? this.#begin(client, prng)
    return {
      data: encodeAppend({ client, number: open.number }, open.filling),
      done: (outcome) => {
        if (this.#open.get(client) !== open) return
        if (outcome.type === 'unknown') open.mayBeThere = true
        if (outcome.type === 'none' && !open.mayBeThere) {
          this.#refused.add(nameOf(client, open.number))
          this.#open.delete(client)
        }
        if (outcome.type !== 'applied') return
        const place = outcome.replies[0]?.place ?? 0
        this.#open.delete(client)
        this.#answered.push({ client, number: open.number, place, begun: open.begun, ended: ++this.#events })
      },
    }
  }

  observe(index: LogIndex, data: Uint8Array, replies: readonly AppendReply[]): void {
    const commands = readCommands(data)
    assert(commands.length === replies.length, 'each command has an answer', { index })
    commands.forEach(({ client, number }, at) => {
      if (client === FLOOR_CLIENT) return
      const last = this.#last.get(client) ?? 0
      const reply = replies[at]
      assert(reply?.repeated === number <= last, 'a repeat is known as one', { client, number })
      if (reply.repeated) return
      assert(!this.#refused.has(nameOf(client, number)), 'a rejected record is not in the log', {
        client,
        number,
      })
      assert(number > last, 'a client’s commands stand in its order', { client, number, last })
      this.#last.set(client, number)
      this.#stored.push(nameOf(client, number))
      assert(reply.place === this.#stored.length, 'places have no gap', { client, number })
    })
  }

  finish(): void {
    for (const name of this.#stored) {
      assert(!this.#refused.has(name), 'a rejected record is not in the log', { name })
    }
    let before = 0
    const byBegin = [...this.#answered].sort((a, b) => a.begun - b.begun)
    const byEnd = [...this.#answered]
    let at = 0
    for (const { client, number, place, begun } of byBegin) {
      assert(this.#stored[place - 1] === nameOf(client, number), 'an acknowledged record is in the log', {
        client,
        number,
        place,
      })
      for (; (byEnd[at]?.ended ?? Number.POSITIVE_INFINITY) < begun; at++) {
        before = Math.max(before, byEnd[at]?.place ?? 0)
      }
      assert(place > before, 'what was answered first stands first', { client, number, place, before })
    }
  }

  #begin(client: number, prng: Prng): Open {
    const number = (this.#numbers.get(client) ?? 0) + 1
    const open = {
      number,
      filling: prng.below(prng.chance(0.1) ? 100 : 30),
      begun: ++this.#events,
      mayBeThere: false,
    }
    this.#numbers.set(client, number)
    this.#open.set(client, open)
    return open
  }
}

/** A unique key for a command: the client in the high bits, the number in the low 32. */
function nameOf(client: number, number: number): number {
  return client * 2 ** 32 + number
}
