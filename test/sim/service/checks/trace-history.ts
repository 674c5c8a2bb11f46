/** What the accounted clients of the service ring saw of each message. The oracle of `trace` knows nothing else. */
import type { Period } from '../../../../jepsen-like/checkers/conservation.ts'
import type { GroupPlan } from '../clients/catalog.ts'
import type { Received } from '../clients/session.ts'

type Span = Pick<Period, 'startMs' | 'endMs'>

export type Reader = 'grpc' | 'pop' | 'pull' | 'broadcast' | 'jms' | 'mqtt'

/** The effect of a client's request lies between `startMs` and `endMs`, in true time. An unconfirmed one never ends. */
export type Sighting = Span & { readonly group: string } & (
    | { readonly type: 'delivered'; readonly reader: Reader; readonly attempt: number | undefined }
    | { readonly type: 'acked'; readonly attempt: number | undefined }
    /** A reader of the group's dead letters got the message. */
    | { readonly type: 'dead' }
  )

export class TraceHistory {
  /** By group, the receives that may have claimed messages which the client never got. */
  readonly #lostReceives = new Map<string, Span[]>()
  readonly #byKey = new Map<string, Sighting[]>()
  readonly #world: { readonly nowMs: number; isFaultFreeSince(timeMs: number): boolean }

  constructor(world: { readonly nowMs: number; isFaultFreeSince(timeMs: number): boolean }) {
    this.#world = world
  }

  of(key: string): readonly Sighting[] {
    return this.#byKey.get(key) ?? []
  }

  lostReceivesOf(group: string): readonly Span[] {
    return this.#lostReceives.get(group) ?? []
  }

  /** Records a receive of a gRPC or classic session that has just ended. */
  received(plan: GroupPlan, isClassic: boolean, startMs: number, messages?: readonly Received[]): void {
    const { name: group, protocol, deadLettersOf } = plan
    const span = { startMs, endMs: this.#world.nowMs }
    // A classic session hides a failed pop if one of its pulls has returned messages.
    if (messages === undefined || (isClassic && !this.#world.isFaultFreeSince(startMs)))
      append(this.#lostReceives, group, span)
    const [claimer, puller] = [
      isClassic ? 'pop' : 'grpc',
      protocol === 'broadcasting' ? 'broadcast' : 'pull',
    ] as const
    for (const { key, attempt } of messages ?? []) {
      const reader = attempt === undefined ? puller : claimer
      if (deadLettersOf === undefined)
        append(this.#byKey, key, { type: 'delivered', group, reader, attempt, ...span })
      else append(this.#byKey, key, { type: 'dead', group: deadLettersOf, ...span })
    }
  }

  /** Records messages that a JMS consumer or an MQTT subscriber got. The broker may have sent them at any earlier time. */
  pushed(reader: Reader, group: string, keys: readonly string[]): void {
    const sighting = { group, reader, attempt: undefined, startMs: 0, endMs: this.#world.nowMs }
    for (const key of keys) append(this.#byKey, key, { type: 'delivered', ...sighting })
  }

  /** Records the start of an acknowledgement. Call the result when the broker has answered. */
  acknowledging(
    group: string,
    messages: readonly Pick<Received, 'key' | 'attempt'>[],
  ): (isConfirmed: boolean) => void {
    const span = { startMs: this.#world.nowMs, endMs: Number.POSITIVE_INFINITY }
    const acks = messages.map(({ key, attempt }) => {
      const ack = { type: 'acked' as const, group, attempt, ...span }
      append<Sighting>(this.#byKey, key, ack)
      return ack
    })
    return (isConfirmed) => {
      if (isConfirmed) for (const ack of acks) ack.endMs = this.#world.nowMs
    }
  }
}

function append<T>(lists: Map<string, T[]>, name: string, item: T): void {
  const list = lists.get(name)
  if (list === undefined) lists.set(name, [item])
  else list.push(item)
}
