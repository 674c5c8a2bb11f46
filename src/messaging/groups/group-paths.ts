/** The paths to the leaders of all broker groups of the cluster. */
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import type { Leadership } from '../../routing/cluster.ts'
import type { GroupLinks } from '../../routing/groups/api.ts'
import type { MergedRoute } from '../../routing/groups/topic-routes-merge.ts'
import type { TopicRouteCache } from '../../routing/groups/topic-routes.ts'
import type { LeaderPath } from '../path/leader-path.ts'
import type { CallLimits } from '../path/operation-call.ts'

/** A member's view of the cluster. Present also before its group has joined one. */
export interface ClusterAccess {
  readonly links: GroupLinks
  readonly routes: Pick<TopicRouteCache, 'cached' | 'lookUp' | 'onChange'>
}

export class GroupPaths {
  readonly links: GroupLinks
  readonly routes: ClusterAccess['routes']
  readonly #own: LeaderPath
  readonly #open: (group: string, leadership: Leadership) => LeaderPath
  readonly #clock: Clock
  readonly #others = new Map<string, LeaderPath>()
  #version = -1

  constructor(
    { links, routes }: ClusterAccess,
    own: LeaderPath,
    open: (group: string, leadership: Leadership) => LeaderPath,
    clock: Clock,
  ) {
    this.links = links
    this.routes = routes
    this.#own = own
    this.#open = open
    this.#clock = clock
  }

  /** False until the own group joins a cluster. Until then, calls must use only the own path. */
  get isJoined(): boolean {
    return this.links.directory.groups.size > 0
  }

  /** Whether `pathTo` accepts the name. */
  has(group: string): boolean {
    return group === this.links.ownGroup || this.links.directory.groups.has(group)
  }

  /** The path of a group, the own one included. Throws BAD_REQUEST for a group that is not in the cluster. */
  pathTo(group: string): LeaderPath {
    const { links } = this
    if (group === links.ownGroup) return this.#own
    if (this.#version !== links.directory.version) {
      this.#version = links.directory.version
      this.#others.clear()
    }
    return this.#others.get(group) ?? this.#add(group)
  }

  /** The cached route, or the result of a lookup. Throws as `TopicRoutes.lookUp`. */
  async routeOf(topic: string, signal: Signal): Promise<MergedRoute | undefined> {
    return this.routes.cached(topic) ?? (await this.routes.lookUp(topic, signal))
  }

  /** Looks up a route after a pause, within a call's deadline. The call is admitted meanwhile: its bytes are held. */
  async lookUpFor(
    topic: string,
    { admission, deadline, bytes }: CallLimits,
    pauseMs = 0,
  ): Promise<MergedRoute | undefined> {
    admission.enter(bytes)
    try {
      if (pauseMs > 0) await this.#clock.sleep(pauseMs, deadline.signal)
      return await deadline.wait(this.routes.lookUp(topic, deadline.signal))
    } finally {
      admission.leave(bytes)
    }
  }

  #add(group: string): LeaderPath {
    if (!this.has(group))
      throw new BrokerError('BAD_REQUEST', `broker group "${group}" is not in the cluster`)
    const path = this.#open(group, this.links.leaderOf(group))
    this.#others.set(group, path)
    return path
  }
}
