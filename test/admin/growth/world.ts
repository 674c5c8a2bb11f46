/** Broker groups of one simulated member each, whose steps reach each other as bytes. */
import { GrowthAdmin } from '../../../src/admin/growth/growth-admin.ts'
import { LeaderSteps } from '../../../src/admin/growth/leader-steps.ts'
import { ownOf } from '../../../src/admin/growth/survey.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { GroupLinks } from '../../../src/routing/groups/api.ts'
import type { GroupInventory } from '../../../src/rpc/generated/cluster-types.ts'
import { SimBroker } from '../../support/sim-broker.ts'

export const SALT = 'sixteen-characters'
export const NEVER = new AbortController().signal

export interface SimGroup {
  readonly sim: SimBroker
  readonly admin: GrowthAdmin
  readonly ledgers: string[]
}

export class World {
  readonly down = new Set<string>()
  /** Every call fails once this many more have been made. */
  callsLeft = Infinity
  readonly #groups = new Map<string, SimGroup>()
  readonly #handlers = new Map<string, Parameters<GroupLinks['answer']>[1]>()

  /** Each group has the first user `root` with a secret of its own. */
  static async start(...names: readonly string[]): Promise<World> {
    const world = new World()
    for (const name of names) await world.#add(name)
    return world
  }

  at(name: string): SimGroup {
    const group = this.#groups.get(name)
    if (group === undefined) throw new Error(`there is no group ${name}`)
    return group
  }

  /** Lets time pass in all groups until the promise is settled. */
  async finish<T>(promise: Promise<T>): Promise<T> {
    const state = { isDone: false }
    const end = (): boolean => (state.isDone = true)
    promise.then(end, end)
    while (!state.isDone) await Promise.all(Array.from(this.#groups.values(), ({ sim }) => sim.run(10)))
    return promise
  }

  inventory(name: string): Promise<GroupInventory> {
    return this.finish(this.at(name).admin.inventory(SALT))
  }

  async record(...names: readonly string[]): Promise<void> {
    const records = (await Promise.all(names.map((name) => this.inventory(name)))).map(ownOf)
    for (const name of names) await this.finish(this.at(name).admin.record(records))
  }

  async #add(name: string): Promise<void> {
    const sim = await SimBroker.start({
      firstUser: () => ({ accessKey: 'root', secretKey: `secret-of-${name}` }),
    })
    const { broker, clock } = sim
    const ledgers: string[] = []
    const own = { name, clusterId: `${name}-1`, members: [{ id: 1, peer: `${name}:1`, client: `${name}:2` }] }
    const steps = new LeaderSteps({
      view: broker.machine,
      log: broker.ledger,
      catalog: sim.admin,
      changes: broker.clusterChanges,
      progress: broker.placementProgress,
      facts: () => ({
        own,
        ledgers,
        cluster: 'main',
        authMode: 'enforce',
        peerTlsMode: 'off',
        isolatesNamespaces: false,
      }),
    })
    const links: Pick<GroupLinks, 'call' | 'answer' | 'isAvailable'> = {
      isAvailable: (group) => !this.down.has(group),
      answer: (_kind, handler) => void this.#handlers.set(name, handler),
      call: async (group, _kind, request) => {
        const handler = this.#handlers.get(group)
        if (this.callsLeft-- <= 0) throw new BrokerError('TIMEOUT', 'interrupted')
        if (handler === undefined || this.down.has(group)) throw new BrokerError('NO_LEADER', 'down')
        return Buffer.concat(await handler(name, Buffer.concat(request), NEVER))
      },
    }
    const probePeer = (): Promise<undefined> => Promise.resolve(undefined)
    this.#groups.set(name, {
      sim,
      ledgers,
      admin: new GrowthAdmin({ ownGroup: name, steps, links, clock, probePeer }),
    })
  }
}
