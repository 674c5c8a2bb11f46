/**
 * The routes that classic clients get from a name server: those of stored topics, and those of the topics that a RocketMQ
 * broker registers without being asked, by which clients and tools find brokers. Pure.
 */
import { HALF_TOPIC, SCHEDULE_TOPIC, TRACE_TOPIC } from '../../../base/text/system-names.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../../../broker/api/catalog.ts'
import { checkNamespace } from '../../../messaging/namespace/qualified-name.ts'
import type { GroupRegistrations, RouteTable } from '../../../namesrv/route-table.ts'
import type { ClassicRegistration, TopicEntry } from '../../../rpc/generated/namesrv-types.ts'
import { clientName, storedName } from '../namespace/names.ts'
import { type ClassicBroker, classicBroker, MASTER_ID } from './broker-addresses.ts'

/** RocketMQ's `PermName` bits. */
const INHERIT = 1
const WRITE = 2
const READ = 4
/** By `apache.rocketmq.v2.Permission`. */
const PERMS = new Map([
  [1, 0],
  [2, READ],
  [3, WRITE],
])

const DEFAULT_TOPIC = 'TBW102'
const DEFAULT_TOPIC_QUEUES = 8
const REPLY_SUFFIX = '_REPLY_TOPIC'
const ALIAS_SUFFIX = '-w1'

/** The queues of a topic under one broker name. */
export interface RoutePart extends Pick<ClassicBroker, 'cluster' | 'name' | 'addresses' | 'settings'> {
  readonly queueCount: number
  /** Absent: all queues. */
  readonly writeQueueCount?: number | undefined
  readonly readQueueCount?: number | undefined
  readonly perm: number
  readonly queueMapping?: TopicEntry['queueMapping']
}

type Queues = Pick<RoutePart, 'queueCount' | 'perm'>

/** Answers from a route table, as of `now()` on its clock. */
export class ClassicRoutes {
  readonly #table: RouteTable
  readonly #now: () => number
  /** By registration, so that a lookup does not scan the list. */
  readonly #consumerGroups = new WeakMap<ClassicRegistration, ReadonlySet<string>>()

  constructor(table: RouteTable, now: () => number) {
    this.#table = table
    this.#now = now
  }

  /** The broker groups that serve classic clients, by name. */
  brokers(): ClassicBroker[] {
    return this.#table
      .registrations(this.#now())
      .flatMap((group) => classicBroker(group) ?? [])
      .sort(byName)
  }

  /** The parts of a topic by broker name; empty if it has no route. */
  route(topic: string): RoutePart[] {
    const stored = this.#table
      .holders(topic, this.#now())
      .flatMap(([group, entry]) => this.#storedParts(group, entry))
    const implicit = stored.length > 0 && !isOnEveryBroker(topic) ? [] : this.#implicitParts(topic)
    return distinct([...implicit, ...stored])
  }

  /** As `route`, for a client that states a namespace. Throws `Refusal` if an illegal namespace would apply. */
  routeIn(namespace: string, topic: string): RoutePart[] {
    if (namespace === '' || !this.brokers().some(isolates)) return this.route(topic)
    const shared = this.route(topic).filter((part) => !isolates(part))
    if (shared.length === 0) checkNamespace(namespace)
    const own = this.route(storedName(namespace, topic))
    // The topics that are named after a cluster or broker, such as the reply topic, belong to all namespaces.
    const isolated = own.length > 0 || topic.startsWith(RETRY_PREFIX) ? own : this.#implicitParts(topic)
    return distinct([...shared, ...isolated.filter(isolates)])
  }

  /** The stored topics and a retry topic for each consumer group, sorted; with `cluster`, of that cluster only. */
  topics(cluster?: string, namespace = ''): string[] {
    const names = this.#table.registrations(this.#now()).flatMap((group) => {
      const broker = classicBroker(group)
      if (broker === undefined || (cluster !== undefined && broker.cluster !== cluster)) return []
      // Tools would take the redrive topic %RETRY%group+topic for another consumer group.
      const stored = (group.leader?.topics ?? []).filter(({ name }) => !name.startsWith(RETRY_PREFIX))
      const all = [
        ...stored.map(({ name }) => name),
        ...broker.settings.consumerGroups.map((name) => RETRY_PREFIX + name),
      ]
      return namespace !== '' && isolates(broker)
        ? all.flatMap((name) => clientName(namespace, name) ?? [])
        : all
    })
    return [...new Set(names)].sort()
  }

  #storedParts(group: GroupRegistrations, entry: TopicEntry): RoutePart[] {
    const { name, queueCount, writeQueueCount, readQueueCount, queueMapping, permission = 0 } = entry
    const broker = classicBroker(group)
    if (broker === undefined) return []
    const isDerived = name.startsWith(RETRY_PREFIX) || name.startsWith(DEAD_LETTER_PREFIX)
    const perm = (PERMS.get(permission) ?? READ | WRITE) & (READ | writable(broker))
    const part = { ...broker, queueCount, writeQueueCount, readQueueCount, queueMapping, perm }
    // A logical queue has one broker name.
    if (queueMapping !== undefined) return [part]
    if (broker.aliasAddress === undefined || isDerived || (perm & WRITE) === 0) return [part]
    const alias = broker.name + ALIAS_SUFFIX
    if (this.#table.groups(this.#now(), alias).length > 0) return [part]
    return [
      part,
      { ...part, name: alias, perm: WRITE, addresses: new Map([[MASTER_ID, broker.aliasAddress]]) },
    ]
  }

  #implicitParts(topic: string): RoutePart[] {
    const brokers = this.brokers()
    if (topic.startsWith(RETRY_PREFIX)) {
      return this.#homesOf(topic.slice(RETRY_PREFIX.length), brokers).map((broker) => ({
        ...broker,
        queueCount: 1,
        perm: READ | writable(broker),
      }))
    }
    return brokers.flatMap((broker) => {
      const queues = implicitQueues(topic, broker)
      return queues === undefined ? [] : [{ ...broker, ...queues }]
    })
  }

  /**
   * A new consumer asks for its retry route before the heartbeat that creates its group. Answering with the brokers that
   * will create it saves the consumer a wait for its next periodic rebalance.
   */
  #homesOf(consumerGroup: string, brokers: readonly ClassicBroker[]): ClassicBroker[] {
    const known = brokers.filter(({ settings }) => {
      const names = this.#consumerGroups.get(settings) ?? new Set(settings.consumerGroups)
      this.#consumerGroups.set(settings, names)
      return names.has(consumerGroup)
    })
    return known.length > 0 ? known : brokers.filter(({ settings }) => settings.autoCreateGroups)
  }
}

/** A client keys its tables by broker name, so a name must not repeat even if two installations use it. */
function distinct(parts: readonly RoutePart[]): RoutePart[] {
  return [...new Map(parts.map((part) => [part.name, part])).values()].sort(byName)
}

function isolates({ settings }: Pick<ClassicBroker, 'settings'>): boolean {
  return settings.isolatesNamespaces === true
}

/** Whether a broker that has not stored the topic yet serves it all the same. */
function isOnEveryBroker(topic: string): boolean {
  return topic.startsWith(RETRY_PREFIX) || topic === TRACE_TOPIC
}

function implicitQueues(topic: string, broker: ClassicBroker): Queues | undefined {
  const creates = broker.settings.autoCreateTopics ? writable(broker) : 0
  // Without auto-creation a producer finds no writable queue here, but `createTopic` still finds the brokers.
  if (topic === DEFAULT_TOPIC)
    return { queueCount: DEFAULT_TOPIC_QUEUES, perm: creates && READ | WRITE | INHERIT }
  if (topic === TRACE_TOPIC) return { queueCount: 1, perm: READ | writable(broker) }
  if (topic === SCHEDULE_TOPIC || topic === HALF_TOPIC) return { queueCount: 1, perm: 0 }
  if (topic === broker.cluster + REPLY_SUFFIX) return { queueCount: 1, perm: READ | WRITE }
  if (topic === broker.cluster || topic === broker.name) return { queueCount: 1, perm: creates }
  return undefined
}

function writable({ settings }: ClassicBroker): number {
  return settings.draining ? 0 : WRITE
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return Number(a.name > b.name) - Number(a.name < b.name)
}
