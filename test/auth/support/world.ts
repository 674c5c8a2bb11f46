/** A decision point on a directory in memory and a manual clock, and calls to it. */
import { AccessControl, type AccessSettings } from '../../../src/auth/access-control.ts'
import { AuditLog } from '../../../src/auth/audit-log.ts'
import type { PolicyEntry, User, UserDirectory } from '../../../src/base/access/access.ts'
import { parseActions, parseSelector } from '../../../src/base/access/access-text.ts'
import { Aborter } from '../../../src/base/signal.ts'
import { signatureHeaders } from '../../../src/rpc/client-security.ts'
import type { CallContext } from '../../../src/rpc/service.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

/** `[!]ACTIONS RESOURCE [SOURCE...]`, where `!` denies. */
export function entryOf(text: string): PolicyEntry {
  const [actions = '', resource = '', ...sourceIps] = text.replace(/^!/, '').split(' ')
  const decision = text.startsWith('!') ? 'Deny' : 'Allow'
  return { resource: parseSelector(resource), actions: parseActions(actions.split(',')), sourceIps, decision }
}

export class World implements UserDirectory {
  readonly clock: ManualClock
  readonly records: Readonly<Record<string, unknown>>[] = []
  readonly control: AccessControl
  hasEverHadUsers: boolean
  isCurrent = true
  version = 0
  /** The topics or groups of a catalog with room for 34. */
  readonly catalog: { name: string }[] = []
  readonly #users = new Map<string, User>()

  constructor(
    settings: AccessSettings = { mode: 'enforce' },
    hasEverHadUsers = true,
    clock = new ManualClock(),
  ) {
    this.clock = clock
    this.hasEverHadUsers = hasEverHadUsers
    const record = (facts: object, phrase: string): void => void this.records.push({ ...facts, phrase })
    const audit = new AuditLog(clock, { info: record, warn: record })
    this.control = new AccessControl({
      directory: this,
      isCurrent: () => this.isCurrent,
      cluster: 'main',
      catalog: ({ type }) => {
        const items = () => this.catalog.map(({ name }) => ({ type, name, amount: 1 }))
        return [{ noun: 'names', capacity: 34, total: this.catalog.length, growth: 1, items }]
      },
      clock,
      audit,
      settings,
    })
  }

  user(name: string): User | undefined {
    return this.#users.get(name)
  }

  /** Creates or replaces a user, whose secret is `secret-of-NAME` unless `more` says otherwise. */
  put(name: string, entries: readonly string[] = [], more: Partial<User> = {}): void {
    this.#users.set(name, {
      name,
      type: 'Normal',
      isEnabled: true,
      secret: `secret-of-${name}`,
      previousSecret: undefined,
      entries: entries.map(entryOf),
      createdAtMs: 0,
      updatedAtMs: 0,
      ...more,
    })
    this.hasEverHadUsers = true
    this.version++
  }

  delete(name: string): void {
    this.#users.delete(name)
    this.version++
  }

  /** A call that `accessKey` signs now; an unsigned one without it. */
  call(
    accessKey?: string,
    secretKey = `secret-of-${accessKey}`,
    more: Partial<CallContext> = {},
  ): CallContext {
    const headers =
      accessKey === undefined ? {} : signatureHeaders({ accessKey, secretKey }, this.clock.wall())
    return {
      metadata: (name) => headers[name],
      peer: '10.0.0.1:4000',
      localAddress: '10.0.0.2:8081',
      deadlineMono: Number.POSITIVE_INFINITY,
      signal: new Aborter(),
      ...more,
    }
  }
}
