/**
 * Enforces the quotas on one member, for every protocol. The member that receives a client's write calls `admit` once,
 * after access control and before it forwards the write. It holds state only for the quotas that are set.
 *
 * A quota on connections refuses sends instead of connections, because clients send and consume over the same one.
 */
import { unreachable } from '../../base/assert.ts'
import { QUOTA_SETTINGS, type QuotaKey } from '../../base/attributes/settings.ts'
import type { BrokerError } from '../../base/errors.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { MachineView } from '../../broker/api/state.ts'
import { RefusalLog } from '../../rpc/limits/refusal-log.ts'
import {
  type ClientConnection,
  ConnectionQuota,
  type Quota,
  type QuotaDefinition,
  quotaId,
  RateQuota,
  StorageQuota,
  type Write,
} from './quota.ts'
import { RefusalPacer } from './refusal-pacer.ts'

const NONE: readonly Quota[] = []
/** A retry or dead letter topic belongs to the namespace of its consumer group or JMS queue. */
const NAMESPACE = /^(?:%RETRY%|%DLQ%(?:JMS_QUEUE_)?)?([^%]+)%/

export interface QuotasOptions {
  readonly view: Pick<MachineView, 'settings' | 'settingsVersion'>
  readonly storedBytes: (topic: string) => number
  /** The number of members in the broker group. */
  readonly members: () => number
  readonly clock: Clock
  readonly logger: Logger
}

/** The part of `Quotas` for front ends. A front end tests `isAnySet` first, so that requests cost nothing without quotas. */
export type WriteQuotas = Pick<Quotas, 'isAnySet' | 'admit' | 'tryAdmit' | 'waitMs' | 'pacer'>

export class Quotas {
  readonly refusals: RefusalLog
  readonly pacer: RefusalPacer
  readonly #options: QuotasOptions
  #byId = new Map<string, Quota>()
  /** The quotas by their scope and by the name of their user, namespace or topic. */
  #bySubject = subjectsOf([])
  #version: number | undefined
  /** The version of the settings, if they have no quota. */
  #emptyVersion: number | undefined
  /** Whether each connection that has been counted is still open. */
  readonly #isOpen = new WeakMap<ClientConnection, boolean>()

  constructor(options: QuotasOptions) {
    this.#options = options
    this.refusals = new RefusalLog(options.clock, options.logger, 'send refused: a quota is exceeded')
    this.pacer = new RefusalPacer(options.clock)
  }

  get isAnySet(): boolean {
    return this.#options.view.settingsVersion !== this.#emptyVersion && this.all.size > 0
  }

  /** The quotas by id, in the order of the settings. */
  get all(): ReadonlyMap<string, Quota> {
    this.#follow()
    return this.#byId
  }

  /** Charges the write to all quotas of its user, namespace and topic, or to none: then it throws BUSY, outcome `none`. */
  admit(write: Write): void {
    const refusal = this.tryAdmit(write)
    if (refusal !== undefined) throw refusal
  }

  /** As `admit`, but returns the refusal. */
  tryAdmit(write: Write): BrokerError | undefined {
    return this.#admit(write, this.#quotasFor(write))
  }

  /** The least time until the rate quotas admit a write, for a front end that slows its client; 0 if they do now. */
  waitMs(write: Pick<Write, 'user' | 'topic'>): number {
    let ms = 0
    for (const quota of this.#quotasFor(write))
      if (quota instanceof RateQuota) ms = Math.max(ms, quota.waitMs(this.#options.clock.mono()))
    return ms
  }

  #quotasFor({ user, topic }: Pick<Write, 'user' | 'topic'>): Quota[] {
    this.#follow()
    const subjects = this.#bySubject
    const namespace = topic === undefined || subjects.namespace.size === 0 ? undefined : namespaceOf(topic)
    return [
      ...quotasOf(subjects.user, user),
      ...quotasOf(subjects.namespace, namespace),
      ...quotasOf(subjects.topic, topic),
    ]
  }

  /** Whether the topic has a quota of its own. */
  limitsTopic(topic: string): boolean {
    this.#follow()
    return this.#bySubject.topic.has(topic)
  }

  /**
   * Admits a send that another broker group has admitted and routed here. That group does not know what the topic stores
   * here, and it has the topic's quotas only if it holds the topic too (`isCharged`).
   */
  admitRouted(write: Write, isCharged: boolean): void {
    this.#follow()
    const quotas = quotasOf(this.#bySubject.topic, write.topic)
    const refusal = this.#admit(
      write,
      isCharged ? quotas.filter((quota) => quota instanceof StorageQuota) : quotas,
    )
    if (refusal !== undefined) throw refusal
  }

  #admit(write: Write, quotas: readonly Quota[]): BrokerError | undefined {
    if (quotas.length === 0) return undefined
    const nowMono = this.#options.clock.mono()
    for (const quota of quotas) {
      if (quota.admits(write, nowMono)) continue
      this.refusals.add({ quota: quota.definition })
      return quota.refuse(nowMono)
    }
    for (const quota of quotas) quota.charge(write)
    return undefined
  }

  /** Follows a change of the settings. A quota that remains keeps its tokens, connections and counts. */
  #follow(): void {
    const { view, members, clock } = this.#options
    if (view.settingsVersion === this.#version) return
    const byId = new Map<string, Quota>()
    for (const { scope, name, key, value: limit } of view.settings()) {
      if (!isQuotaKey(key)) continue
      const definition = { scope, name, key, limit }
      const known = this.#byId.get(quotaId(definition))
      const quota = known ?? this.#create(definition)
      if (known?.definition.limit !== limit) {
        quota.setLimit(limit)
        quota.assign(undefined, members(), clock.mono())
      }
      byId.set(quota.id, quota)
    }
    this.#byId = byId
    this.#bySubject = subjectsOf(byId.values())
    this.#version = view.settingsVersion
    this.#emptyVersion = byId.size === 0 ? view.settingsVersion : undefined
  }

  #create(definition: QuotaDefinition): Quota {
    const { clock, storedBytes } = this.#options
    switch (definition.key) {
      case 'quota.messagesPerSecond':
        return new RateQuota(definition, 'messages', clock.mono())
      case 'quota.bytesPerSecond':
        return new RateQuota(definition, 'bytes', clock.mono())
      case 'quota.connections':
        return new ConnectionQuota(definition, (connection) => this.#watch(connection))
      case 'quota.storedBytes':
        return new StorageQuota(definition, () => storedBytes(definition.name))
      default:
        return unreachable(definition.key)
    }
  }

  /** Releases a connection from all quotas when it closes, with one listener. The connection may already be closed. */
  #watch(connection: ClientConnection): void {
    const isOpen = this.#isOpen.get(connection)
    if (isOpen === false) this.#closed(connection)
    if (isOpen !== undefined) return
    this.#isOpen.set(connection, true)
    connection.onClose(() => this.#closed(connection))
  }

  #closed(connection: ClientConnection): void {
    this.#isOpen.set(connection, false)
    for (const quota of this.#byId.values()) if (quota instanceof ConnectionQuota) quota.release(connection)
  }
}

type ByName = Map<string, Quota[]>

function subjectsOf(quotas: Iterable<Quota>): Readonly<Record<QuotaDefinition['scope'], ByName>> {
  const subjects = { group: new Map(), user: new Map(), namespace: new Map(), topic: new Map() }
  for (const quota of quotas) {
    const { scope, name } = quota.definition
    subjects[scope].set(name, [...quotasOf(subjects[scope], name), quota])
  }
  return subjects
}

function quotasOf(byName: ByName, name: string | undefined): readonly Quota[] {
  return (name === undefined ? undefined : byName.get(name)) ?? NONE
}

/** As for access policies, the namespace is the part of the stored name before its first `%`. */
function namespaceOf(topic: string): string | undefined {
  return NAMESPACE.exec(topic)?.[1]
}

function isQuotaKey(key: string): key is QuotaKey {
  return Object.hasOwn(QUOTA_SETTINGS, key)
}
