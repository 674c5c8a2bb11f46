/** The producers and consumers that the classic connections of this member have registered. */
import type { AccessControl } from '../../../auth/access-control.ts'
import { onGroup, type Permission } from '../../../auth/permission.ts'
import type { Principal } from '../../../auth/principal.ts'
import { Holdings, overShare, type Owner } from '../../../base/access/fair-share.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { Clock } from '../../../base/ports.ts'
import type { Command, Connection, EntryCall, PeerAddress } from '../api.ts'
import type { ConsumerData, Heartbeat } from './bodies.ts'
import {
  GROUPS_PER_CONNECTION_MAX,
  NAME_LENGTH_MAX,
  REGISTERED_LENGTH_MAX,
  REGISTRATION_EXPIRY_MS,
} from './limits.ts'

/** One connection, as lists show it. */
export interface ClassicClient {
  /** The address, until the first heartbeat names the client. */
  readonly clientId: string
  /** Who presents the id. Absent unless access control is enforced. */
  readonly user?: string | undefined
  /** `host:port`. */
  readonly address: string
  readonly language: string
  readonly version: number
  readonly memberId: number
  readonly connectedMs: number
  readonly silentMs: number
  readonly producerGroups: readonly string[]
  /** The topics that it has sent to over this connection. */
  readonly topics: readonly string[]
  readonly consumers: readonly ConsumerData[]
}

/** Selects the clients that meet every given condition. */
export interface ClientQuery {
  readonly clientId?: string | undefined
  /** Ignored unless access control is enforced. */
  readonly user?: string | undefined
  readonly producerGroup?: string | undefined
  readonly consumerGroup?: string | undefined
  /** While access control is enforced, the client's user must have this permission now. */
  readonly permission?: Permission | undefined
}

/** What a registration takes from the call and from its request. */
export type Registrant = Pick<EntryCall, 'connection' | 'principal'>
type Library = Pick<Command, 'language' | 'version'>

interface Session {
  /** The user of its first request, who is charged for its registrations. */
  readonly owner: Owner
  readonly connection: Connection
  readonly library: Library
  readonly connectedMono: number
  clientId: string | undefined
  principal: Principal | undefined
  heardMono: number
  /** When each group was last named. */
  readonly producers: Map<string, number>
  readonly topics: Set<string>
  readonly consumers: Map<string, { readonly data: ConsumerData; readonly heardMono: number }>
}

export interface RegistrationsOptions {
  readonly memberId: number
  readonly clock: Clock
  /** Absent: nothing is restricted. */
  readonly access?: Pick<AccessControl, 'mode' | 'mayReceive'> | undefined
}

export class Registrations {
  /** Called when a connection that had registered a consumer has closed. */
  onDisconnect: ((group: string, clientId: string) => void) | undefined
  readonly #options: RegistrationsOptions
  readonly #sessions = new Map<Connection, Session>()
  readonly #byConsumerGroup = new Map<string, Set<Session>>()
  // Rule: the sum of the lengths of all producer groups, topics and consumers in `#sessions`.
  #length = 0
  readonly #holdings = new Holdings()

  constructor(options: RegistrationsOptions) {
    this.#options = options
  }

  /** Registers or renews everything that a heartbeat names. Throws LIMIT_REACHED. */
  heartbeat(call: Registrant, library: Library, heartbeat: Heartbeat): void {
    const session = this.#touch(call, library)
    if (session === undefined) return
    if (session.clientId !== heartbeat.clientID) {
      for (const group of session.consumers.keys()) this.#removeConsumer(session, group)
      session.clientId = heartbeat.clientID
    }
    for (const data of heartbeat.consumerDataSet) this.#addConsumer(session, data)
    for (const { groupName } of heartbeat.producerDataSet) {
      if (!this.#admits(session, session.producers, groupName)) throw limitReached()
      session.producers.set(groupName, session.heardMono)
    }
  }

  /** Learns a producer from a send, which can precede its first heartbeat. What exceeds a limit is not recorded. */
  noteSend(call: Registrant, library: Library, producerGroup: string, topic: string): void {
    const session = this.#touch(call, library)
    if (session === undefined) return
    if (this.#admits(session, session.producers, producerGroup))
      session.producers.set(producerGroup, session.heardMono)
    if (this.#admits(session, session.topics, topic)) session.topics.add(topic)
  }

  /** A client can only unregister what its own connection registered. */
  unregister(connection: Connection, { producerGroup, consumerGroup }: ClientQuery): void {
    const session = this.#sessions.get(connection)
    if (session === undefined) return
    if (producerGroup !== undefined) this.#removeProducer(session, producerGroup)
    if (consumerGroup !== undefined) this.#removeConsumer(session, consumerGroup)
  }

  /** Ends the registrations that were not renewed in time. */
  expire(): void {
    const oldest = this.#options.clock.mono() - REGISTRATION_EXPIRY_MS
    for (const session of this.#sessions.values()) {
      for (const [group, heardMono] of session.producers) {
        if (heardMono <= oldest) this.#removeProducer(session, group)
      }
      for (const [group, { heardMono }] of session.consumers) {
        if (heardMono <= oldest) this.#removeConsumer(session, group)
      }
    }
  }

  /** Each consumer group that has a client on this member, with the ids of those clients. */
  consumerIds(): [group: string, clientIds: string[]][] {
    return Array.from(this.#byConsumerGroup, ([group, sessions]) => [group, Array.from(sessions, idOf)])
  }

  /** Each connection that has a consumer and may receive a request now, with one of its groups. */
  consumerConnections(): { connection: Connection; library: Library; consumerGroup: string }[] {
    return [...this.#sessions.values()].flatMap((session) => {
      const { connection, library, consumers } = session
      const consumerGroup = [...consumers.keys()].find((group) =>
        this.#mayReceive(session, onGroup(group, 'Sub')),
      )
      return consumerGroup === undefined ? [] : [{ connection, library, consumerGroup }]
    })
  }

  /** The matching connections that may receive a request now, the most recently heard first. */
  connections(query: ClientQuery): Connection[] {
    const needs = query.consumerGroup === undefined ? [] : [onGroup(query.consumerGroup, 'Sub')]
    return this.#select(query)
      .filter((session) => this.#mayReceive(session, ...needs))
      .sort((one, other) => other.heardMono - one.heardMono)
      .map(({ connection }) => connection)
  }

  list(query: ClientQuery): ClassicClient[] {
    const { memberId, clock } = this.#options
    return this.#select(query).map((session) => ({
      clientId: idOf(session),
      user: this.#userOf(session),
      address: addressText(session.connection.peer),
      ...session.library,
      memberId,
      connectedMs: Math.round(clock.mono() - session.connectedMono),
      silentMs: Math.round(clock.mono() - session.heardMono),
      producerGroups: [...session.producers.keys()],
      topics: [...session.topics],
      consumers: Array.from(session.consumers.values(), ({ data }) => data),
    }))
  }

  #select({ clientId, user, producerGroup, consumerGroup, permission }: ClientQuery): Session[] {
    const sessions =
      consumerGroup === undefined ? this.#sessions.values() : (this.#byConsumerGroup.get(consumerGroup) ?? [])
    return [...sessions].filter(
      (session) =>
        session.producers.size + session.consumers.size > 0 &&
        (clientId === undefined || idOf(session) === clientId) &&
        (producerGroup === undefined || session.producers.has(producerGroup)) &&
        (user === undefined || (this.#userOf(session) ?? user) === user) &&
        (permission === undefined || this.#mayReceive(session, permission)),
    )
  }

  #mayReceive({ principal }: Session, ...needs: readonly Permission[]): boolean {
    return this.#options.access?.mayReceive(principal, ...needs) ?? true
  }

  #userOf({ principal }: Pick<Session, 'principal'>): string | undefined {
    return this.#options.access?.mode === 'enforce' ? principal?.name : undefined
  }

  #touch({ connection, principal }: Registrant, library: Library): Session | undefined {
    if (connection.isClosed) return undefined
    const session =
      this.#sessions.get(connection) ?? this.#open(connection, library, this.#userOf({ principal }))
    session.heardMono = this.#options.clock.mono()
    session.principal = principal
    return session
  }

  #open(connection: Connection, { language, version }: Library, user = ''): Session {
    const mono = this.#options.clock.mono()
    const session: Session = {
      owner: { user, clientId: '' },
      connection,
      library: { language: language.slice(0, NAME_LENGTH_MAX), version },
      connectedMono: mono,
      clientId: undefined,
      principal: undefined,
      heardMono: mono,
      producers: new Map(),
      topics: new Set(),
      consumers: new Map(),
    }
    this.#sessions.set(connection, session)
    connection.onClose(() => this.#close(session))
    return session
  }

  #close(session: Session): void {
    this.#sessions.delete(session.connection)
    for (const group of session.consumers.keys()) {
      this.#removeConsumer(session, group)
      this.onDisconnect?.(group, idOf(session))
    }
    for (const name of [...session.producers.keys(), ...session.topics]) this.#charge(session, -name.length)
  }

  /** Whether `names` has or may get the name. A new one is counted, so the caller must add it. */
  #admits(
    session: Session,
    names: ReadonlySet<string> | ReadonlyMap<string, unknown>,
    name: string,
  ): boolean {
    if (names.has(name)) return true
    if (names.size >= GROUPS_PER_CONNECTION_MAX || name.length > NAME_LENGTH_MAX) return false
    return this.#charge(session, name.length)
  }

  /** False if the growth exceeds the limit or the user's share. A release always succeeds. */
  #charge({ owner }: Session, growth: number): boolean {
    const demand = { capacity: REGISTERED_LENGTH_MAX, total: this.#length, growth }
    if (growth > 0 && overShare(demand, owner, this.#holdings) !== undefined) return false
    this.#length += growth
    this.#holdings.add(owner, growth)
    return true
  }

  #removeProducer(session: Session, group: string): void {
    if (session.producers.delete(group)) this.#charge(session, -group.length)
  }

  #addConsumer(session: Session, data: ConsumerData): void {
    const group = data.groupName
    const known = session.consumers.get(group)
    const growth = lengthOf(data) - (known === undefined ? 0 : lengthOf(known.data))
    const isFull = known === undefined && session.consumers.size >= GROUPS_PER_CONNECTION_MAX
    if (isFull || !this.#charge(session, growth)) throw limitReached()
    session.consumers.set(group, { data, heardMono: session.heardMono })
    if (known !== undefined) return
    this.#byConsumerGroup.set(group, (this.#byConsumerGroup.get(group) ?? new Set<Session>()).add(session))
  }

  #removeConsumer(session: Session, group: string): void {
    const known = session.consumers.get(group)
    if (known === undefined) return
    this.#charge(session, -lengthOf(known.data))
    session.consumers.delete(group)
    const sessions = this.#byConsumerGroup.get(group)
    sessions?.delete(session)
    if (sessions?.size === 0) this.#byConsumerGroup.delete(group)
  }
}

/** Each record counts as at least this many characters, so that short names cannot exhaust the memory. */
const RECORD_LENGTH = 64

function lengthOf({ groupName, subscriptionDataSet }: ConsumerData): number {
  return subscriptionDataSet.reduce(
    (sum, { topic, subString }) => sum + RECORD_LENGTH + topic.length + subString.length,
    RECORD_LENGTH + groupName.length,
  )
}

function limitReached(): BrokerError {
  const limits = `${GROUPS_PER_CONNECTION_MAX} groups per connection or ${REGISTERED_LENGTH_MAX} characters per member, of which each user has a share`
  return new BrokerError('LIMIT_REACHED', `the client's registrations exceed the limit of ${limits}`)
}

function idOf({ clientId, connection }: Session): string {
  return clientId ?? addressText(connection.peer)
}

/** `host:port`, with brackets around an IPv6 address. */
export function addressText({ host, port }: PeerAddress): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}
