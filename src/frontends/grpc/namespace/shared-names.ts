/**
 * Detects a topic or group that clients of two namespaces use while isolation is off. It knows the clients of this
 * member only, and its memory is bounded.
 */
import type { Clock, Logger } from '../../../base/ports.ts'
import { NAMESPACE_LENGTH_MAX } from '../../../messaging/namespace/qualified-name.ts'

/** How long a use is remembered. Running clients repeat their route queries and heartbeats at least twice a minute. */
export const USE_WINDOW_MS = 10 * 60_000
/** Only this many of the most recently used names are tracked. */
export const NAMES_TRACKED_MAX = 10_000
/** The most shared names that are reported at a time, which also bounds the log lines of one window. */
export const SHARED_NAMES_MAX = 100
/** No topic or group has a longer name. */
const NAME_LENGTH_MAX = 255
const NAMES_IN_NOTE_MAX = 3

interface Use {
  readonly namespace: string
  readonly mono: number
}

interface Sharing {
  readonly namespaces: readonly string[]
  readonly mono: number
}

/** The recent uses of names on one member. */
export class SharedNames {
  readonly #clock: Clock
  readonly #logger: Logger
  /** Rule: ordered from the least to the most recently used. */
  readonly #lastUses = new Map<string, Use>()
  readonly #shared = new Map<string, Sharing>()

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** Records a use. The empty namespace counts as a namespace. Logs a warning when a name becomes shared. */
  used(kind: 'topic' | 'group', name: string, stated: string): void {
    if (name === '' || name.length > NAME_LENGTH_MAX) return
    const key = `${kind} ${JSON.stringify(name)}`
    // Quoting also copies, so that no slice keeps a long header alive.
    const namespace = stated === '' ? 'none' : JSON.stringify(stated.slice(0, NAMESPACE_LENGTH_MAX))
    const mono = this.#clock.mono()
    const last = this.#lastUses.get(key)
    this.#lastUses.delete(key)
    this.#lastUses.set(key, { namespace, mono })
    for (const oldest of this.#lastUses.keys()) {
      if (this.#lastUses.size <= NAMES_TRACKED_MAX) break
      this.#lastUses.delete(oldest)
    }
    if (last === undefined || last.namespace === namespace || mono - last.mono > USE_WINDOW_MS) return
    this.#expire(mono)
    const namespaces = [last.namespace, namespace].sort()
    if (!this.#shared.has(key)) {
      if (this.#shared.size >= SHARED_NAMES_MAX) return
      this.#logger.warn(
        { kind, resource: name, namespaces: namespaces.join(' and ') },
        'two namespaces share one name because namespaces.isolate is off',
      )
    }
    this.#shared.set(key, { namespaces, mono })
  }

  /** One sentence for `status`, or none while no name is shared. */
  notes(): string[] {
    this.#expire(this.#clock.mono())
    if (this.#shared.size === 0) return []
    const named = [...this.#shared]
      .slice(0, NAMES_IN_NOTE_MAX)
      .map(([key, { namespaces }]) => `${key} (${namespaces.join(' and ')})`)
    const more = this.#shared.size > named.length ? ' and more' : ''
    return [
      `clients of different namespaces share ${named.join(', ')}${more}, because namespaces.isolate is off`,
    ]
  }

  #expire(nowMono: number): void {
    for (const [key, { mono }] of this.#shared) if (nowMono - mono > USE_WINDOW_MS) this.#shared.delete(key)
  }
}
