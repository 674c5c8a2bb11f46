/**
 * The clients that have a telemetry stream on this member, with their settings and an index of producers by topic. This
 * state lasts only as long as the streams, and no guarantee to clients depends on it.
 */
import type { GroupPolicy } from '../../../broker/api/catalog.ts'
import type { Settings } from '../../../rpc/generated/apache-definition.ts'
import type { BidiStream } from '../../../rpc/service.ts'
import type { Caller } from '../caller.ts'

/** A producer that has been silent this long is asked last (RocketMQ: channelExpiredTimeout). */
const SILENT_MS = 120_000

/** One stream whose client has sent settings. */
export interface Session {
  readonly caller: Caller
  readonly stream: BidiStream
  /** The client's address, as `host:port`. */
  readonly peer: string
  readonly connectedMono: number
  /** The monotonic time of the client's latest activity. */
  heardMono: number
  settings: Settings
  /** The group policy that was last sent to the client. */
  policy: GroupPolicy | undefined
}

/** The latest session of each client id on this member. */
export class ClientSessions {
  readonly #byClient = new Map<string, Session>()
  readonly #producers = new Map<string, Set<Session>>()

  get count(): number {
    return this.#byClient.size
  }

  all(): Iterable<Session> {
    return this.#byClient.values()
  }

  ofClient(clientId: string): Session | undefined {
    return this.#byClient.get(clientId)
  }

  /** Adds a session, or updates its settings. */
  put(session: Session, settings: Settings): void {
    const { clientId } = session.caller
    const before = this.#byClient.get(clientId)
    if (before !== undefined) this.#unlist(before)
    session.settings = settings
    this.#byClient.set(clientId, session)
    for (const topic of publishedTopics(settings)) {
      const producers = this.#producers.get(topic)
      if (producers === undefined) this.#producers.set(topic, new Set([session]))
      else producers.add(session)
    }
  }

  /** Removes a session whose stream has ended. A newer session of the same client is kept. */
  remove(session: Session): void {
    const { clientId } = session.caller
    if (this.#byClient.get(clientId) !== session) return
    this.#unlist(session)
    this.#byClient.delete(clientId)
  }

  heard(clientId: string, mono: number): void {
    const session = this.#byClient.get(clientId)
    if (session !== undefined) session.heardMono = mono
  }

  /** The producers of a topic in the order in which to ask them: round-robin, with silent ones last. */
  producersOf(topic: string, mono: number): readonly Session[] {
    const producers = this.#producers.get(topic)
    if (producers === undefined) return []
    const [first] = producers
    if (first !== undefined && producers.size > 1) {
      producers.delete(first)
      producers.add(first)
    }
    const list = [...producers]
    const isSilent = ({ heardMono }: Session): boolean => mono - heardMono > SILENT_MS
    return [...list.filter((session) => !isSilent(session)), ...list.filter(isSilent)]
  }

  #unlist(session: Session): void {
    for (const topic of publishedTopics(session.settings)) {
      const producers = this.#producers.get(topic)
      producers?.delete(session)
      if (producers?.size === 0) this.#producers.delete(topic)
    }
  }
}

/** The topics that a producer's settings declare; none for a consumer. */
export function publishedTopics({ publishing, subscription }: Settings): readonly string[] {
  if (subscription !== undefined || publishing === undefined) return []
  return publishing.topics.map(({ name }) => name).filter((name) => name.trim() !== '')
}
