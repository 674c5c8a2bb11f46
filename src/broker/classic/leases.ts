/** When members or locks of each consumer group were last renewed. Only the leader knows, and a new one starts afresh. */
import type { Clock } from '../../base/ports.ts'
import type { GroupId } from '../machine/commands.ts'

export class Leases<Key> {
  readonly #clock: Clock
  readonly #leaseMs: number
  readonly #renewedMono = new Map<GroupId, Map<Key, number>>()

  constructor(clock: Clock, leaseMs: number) {
    this.#clock = clock
    this.#leaseMs = leaseMs
  }

  /** This member leads from now on. */
  clear(): void {
    this.#renewedMono.clear()
  }

  renew(groupId: GroupId, key: Key): void {
    const renewed = this.#renewedMono.get(groupId) ?? new Map<Key, number>()
    this.#renewedMono.set(groupId, renewed.set(key, this.#clock.mono()))
  }

  /** A lease that this leader has not seen before starts now, so it outlasts any that an earlier leader granted. */
  isExpired(groupId: GroupId, key: Key): boolean {
    const renewedMono = this.#renewedMono.get(groupId)?.get(key)
    if (renewedMono === undefined) this.renew(groupId, key)
    return renewedMono !== undefined && this.#clock.mono() - renewedMono > this.#leaseMs
  }

  /** Forgets the expired leases that the log no longer holds. */
  sweep(isHeld: (groupId: GroupId, key: Key) => boolean): void {
    for (const [groupId, renewed] of this.#renewedMono) {
      for (const key of renewed.keys())
        if (this.isExpired(groupId, key) && !isHeld(groupId, key)) renewed.delete(key)
      if (renewed.size === 0) this.#renewedMono.delete(groupId)
    }
  }
}
