/**
 * What the accounted AMQP clients saw, and the checks on it. Each message is sent to one queue, from which a transaction
 * moves it to every destination of the readers.
 */
import { assert } from '../../../../src/base/assert.ts'

export interface Move {
  readonly id: number
  readonly keys: readonly string[]
  /** It is `unknown` from the request to commit on, until the answer or one of its messages arrives. */
  outcome: 'rolledBack' | 'unknown' | 'committed'
}

export class AmqpHistory {
  readonly moves: Move[] = []
  /** The keys whose sends were accepted. */
  readonly confirmed = new Set<string>()
  readonly #committed = new Map<string, Move>()
  /** The keys of each message group, in the order of their first delivery. */
  readonly #taken = new Map<string, Set<string>>()
  /** By consumer group: the keys that have arrived. */
  readonly #read = new Map<string, Set<string>>()

  /** A message has arrived from the first queue. */
  taken(key: string, messageGroup: string | undefined): void {
    if (messageGroup !== undefined) addTo(this.#taken, messageGroup, key)
  }

  begin(keys: readonly string[]): Move {
    const move: Move = { id: this.moves.length, keys, outcome: 'rolledBack' }
    this.moves.push(move)
    return move
  }

  committed(move: Move): void {
    assert(move.outcome !== 'rolledBack', 'no message of a rolled back transaction is delivered', { move })
    move.outcome = 'committed'
    for (const key of move.keys) {
      const first = this.#committed.get(key) ?? move
      assert(first === move, 'a message is moved once', { key, first, move })
      this.#committed.set(key, move)
    }
  }

  rolledBack(move: Move): void {
    assert(move.outcome !== 'committed', 'a committed transaction is not reported as rolled back', { move })
    move.outcome = 'rolledBack'
  }

  /** A moved message has arrived at a reader of this consumer group. */
  read(group: string, key: string, moveId: number): void {
    const move = this.moves[moveId]
    assert(move?.keys.includes(key) === true, 'a delivered message was sent', { key, moveId })
    this.committed(move)
    addTo(this.#read, group, key)
  }

  /** The keys of committed transactions that the group has not read. */
  unread(group: string): string[] {
    return [...this.#committed.keys()].filter((key) => this.#read.get(group)?.has(key) !== true)
  }

  /** The confirmed keys that no transaction is known to have moved. */
  unmoved(): string[] {
    return [...this.confirmed].filter((key) => !this.#committed.has(key))
  }

  /** The keys of a message group ascend in the order of their sends. An unconfirmed send can be stored at any time. */
  checkOrder(): void {
    for (const [messageGroup, taken] of this.#taken) {
      const keys = [...taken].filter((key) => this.confirmed.has(key))
      const late = keys.filter((key, at) => key < (keys[at - 1] ?? key))
      assert(late.length === 0, 'a message group is delivered in order', { messageGroup, late })
    }
  }
}

function addTo(sets: Map<string, Set<string>>, name: string, key: string): void {
  sets.set(name, (sets.get(name) ?? new Set<string>()).add(key))
}
