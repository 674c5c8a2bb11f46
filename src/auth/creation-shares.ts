/**
 * The share of a user in the automatic creation of topics and consumer groups. The catalog stores no creator, so a user
 * holds every name that it may create. That count is the same on all members and after a restart.
 */
import { type Demand, fitsShare } from '../base/access/fair-share.ts'
import type { Clock } from '../base/ports.ts'
import type { Principal } from './principal.ts'

const RECOUNT_MS = 10_000

type CatalogType = 'Topic' | 'Group'
/** The table that would get the name; `undefined` if the name exists. */
export type Catalog = (
  type: CatalogType,
  name: string,
) => (Demand & { readonly items: Iterable<{ readonly name: string }> }) | undefined

export class CreationShares {
  readonly #catalog: Catalog
  readonly #clock: Clock
  /** By type and user, the names of others. Until the next count, all new names are charged to the user. */
  readonly #foreignCounts = new Map<string, number>()
  #recountMono = 0

  constructor(catalog: Catalog, clock: Clock) {
    this.#catalog = catalog
    this.#clock = clock
  }

  hasRoom(principal: Principal, type: CatalogType, newName: string): boolean {
    const catalog = this.#catalog(type, newName)
    if (catalog === undefined || fitsShare(catalog, catalog.total)) return true
    if (this.#clock.mono() >= this.#recountMono) {
      this.#foreignCounts.clear()
      this.#recountMono = this.#clock.mono() + RECOUNT_MS
    }
    const key = `${type}:${principal.name}`
    const foreignCount =
      this.#foreignCounts.get(key) ??
      [...catalog.items].filter(
        ({ name }) => !principal.may({ actions: ['Create'], resource: { type, name } }),
      ).length
    this.#foreignCounts.set(key, foreignCount)
    return fitsShare(catalog, catalog.total - foreignCount)
  }
}
