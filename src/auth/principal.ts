/** An authenticated caller: one version of a user, seen from one source address. */
import type { FindOrigin, PolicyEntry, User } from '../base/access/access.ts'
import type { Permission } from './permission.ts'
import { type Derivations, grants } from './policy.ts'
import { secretProof } from './secret-proof.ts'
import { entriesFor } from './source-address.ts'

/** What the decisions of all principals of a member depend on. */
export interface Realm {
  /** The name that `Cluster:` entries are matched against. */
  readonly cluster: string
  /** Absent where there are no consumer groups. */
  readonly findOrigin?: FindOrigin | undefined
}

/** Immutable. `AccessControl.refresh` returns the principal that replaces it after a change. */
export class Principal {
  readonly name: string
  readonly isSuper: boolean
  /** The caller's IP address. */
  readonly host: string
  readonly #user: User
  readonly #secret: string
  readonly #cluster: string
  readonly #derivations: Derivations | undefined
  readonly #entries: readonly PolicyEntry[]

  /** `secret` is the one that the caller proved to know. */
  constructor(user: User, secret: string, host: string, { cluster, findOrigin }: Realm) {
    this.name = user.name
    this.isSuper = user.type === 'Super'
    this.host = host
    this.#user = user
    this.#secret = secret
    this.#cluster = cluster
    this.#derivations = findOrigin && { user: user.name, findOrigin }
    this.#entries = entriesFor(user.entries, host)
  }

  /** What another broker group needs to recognize this caller. */
  get identity(): { readonly user: string; readonly address: string; readonly proof: string } {
    return { user: this.name, address: this.host, proof: secretProof(this.#user, this.#secret) }
  }

  /** Whether any entry allows Pub or Sub. */
  get mayPubOrSub(): boolean {
    return this.isSuper || this.#entries.some(allowsPubOrSub)
  }

  /** A super user has every permission. */
  may(permission: Permission): boolean {
    return this.isSuper || grants(this.#entries, this.#cluster, permission, this.#derivations)
  }

  /** Whether the caller authenticated with `secret`. */
  used(secret: string): boolean {
    return secret === this.#secret
  }

  /** Whether the principal was built from this version of its user. */
  isOf(user: User): boolean {
    return user === this.#user
  }
}

function allowsPubOrSub({ decision, actions }: PolicyEntry): boolean {
  return decision === 'Allow' && (actions.includes('Pub') || actions.includes('Sub'))
}
