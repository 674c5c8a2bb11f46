/** Route caches of several broker groups, connected by links whose groups can be stopped or made to hang. */
import type { KnownGroup, Placement } from '../../../src/base/cluster/broker-groups.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { GroupLinks } from '../../../src/routing/groups/api.ts'
import { TopicRouteCache } from '../../../src/routing/groups/topic-routes.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'

export const NEVER = new AbortController().signal

export interface FakeTopic {
  readonly queues: readonly number[]
  readonly messageType: number
  readonly permission: number
  readonly placement: Placement | undefined
}

export function topicOf(queueCount: number, placement?: Placement, permission = 4): FakeTopic {
  return { queues: Array.from({ length: queueCount }, (_, id) => id), messageType: 1, permission, placement }
}

export interface FakeGroup {
  readonly topics: Map<string, FakeTopic>
  readonly routes: TopicRouteCache
  readonly links: GroupLinks
  /** `down` is known to the others; `hung` still counts as available. */
  health: 'up' | 'down' | 'hung'
  calls: number
}

export class RoutesWorld {
  readonly clock = new ManualClock()
  readonly directory = { groups: new Map<string, KnownGroup>(), version: 0 }
  leaderOf: GroupLinks['leaderOf'] = () => {
    throw new Error('this world has no leaders')
  }
  readonly #groups = new Map<string, FakeGroup>()

  constructor(names: readonly string[], routesMax = 100) {
    for (const name of names) this.#add(name, routesMax)
  }

  group(name: string): FakeGroup {
    const group = this.#groups.get(name)
    if (group === undefined) throw new Error(`no group ${name}`)
    return group
  }

  setState(name: string, state: KnownGroup['state'] | 'removed'): void {
    if (state === 'removed') this.directory.groups.delete(name)
    else this.directory.groups.set(name, { name, clusterId: name, members: [], state })
    this.directory.version += 1
  }

  async pass(ms: number): Promise<void> {
    await settle()
    for (let passed = 0; passed < ms; passed += 50) {
      this.clock.advance(50)
      await settle()
    }
  }

  /** Moves the clock until the promise settles. */
  async finish<T>(promise: Promise<T>): Promise<T> {
    const state = { isSettled: false }
    void Promise.allSettled([promise]).then(() => (state.isSettled = true))
    await settle()
    while (!state.isSettled) await this.pass(50)
    return promise
  }

  #add(name: string, routesMax: number): void {
    this.setState(name, 'active')
    const links: GroupLinks = {
      ownGroup: name,
      directory: this.directory,
      callerOf: (identity) => ({ user: '(member)', address: '', proof: '', ...identity }),
      leaderOf: (group) => this.leaderOf(group),
      isAvailable: (group) => this.group(group).health !== 'down',
      callMethod: () => Promise.reject(new Error('this world has no client ports')),
      calls: testCalls({
        group: name,
        clock: this.clock,
        isAvailable: (group) => links.isAvailable(group),
        route: async ({ group, timeoutMs }) => {
          this.group(group).calls += 1
          await this.#reach(group, timeoutMs)
          return this.group(group).links.calls
        },
      }),
    }
    const topics = new Map<string, FakeTopic>()
    const view = { topic: (topic: string) => topics.get(topic) }
    const barrier = (): Promise<void> => this.#reach(name, 5_000)
    const routes = new TopicRouteCache({ links, view, barrier, clock: this.clock, routesMax })
    this.#groups.set(name, { topics, routes, links, health: 'up', calls: 0 })
  }

  async #reach(group: string, timeoutMs: number): Promise<void> {
    const { health } = this.group(group)
    if (health === 'hung') await this.clock.sleep(timeoutMs, NEVER)
    if (health !== 'up') throw new BrokerError('NO_LEADER', `${group} does not answer`)
  }
}
