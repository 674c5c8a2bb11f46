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
const USED_TOPICS_MAX = 256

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
  /** The topics in which a producer has had transactions, whether or not its settings declare them. */
  readonly #usedTopics = new WeakMap<Session, Set<string>>()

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
    for (const topic of this.#topicsOf(session)) this.#list(session, topic)
  }

  /** Makes a client a producer of a topic in which it has a transaction. The Spring starter often declares no topic. */
  addProducer(clientId: string, topic: string): void {
    const session = this.#byClient.get(clientId)
    if (session === undefined || session.settings.subscription !== undefined) return
    const topics = this.#usedTopics.get(session) ?? new Set<string>()
    if (topics.size >= USED_TOPICS_MAX) return
    this.#usedTopics.set(session, topics.add(topic))
    this.#list(session, topic)
  }

  /** As `addProducer`, for the client whose id passes the test, unless the topic already has a producer here. */
  findProducer(topic: string, isSender: (clientId: string) => boolean): void {
    if (this.#producers.has(topic)) return
    for (const [clientId, { settings }] of this.#byClient) {
      if (settings.subscription === undefined && isSender(clientId)) return this.addProducer(clientId, topic)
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

  #topicsOf(session: Session): string[] {
    return [...publishedTopics(session.settings), ...(this.#usedTopics.get(session) ?? [])]
  }

  #list(session: Session, topic: string): void {
    this.#producers.set(topic, (this.#producers.get(topic) ?? new Set<Session>()).add(session))
  }

  #unlist(session: Session): void {
    for (const topic of this.#topicsOf(session)) {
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
