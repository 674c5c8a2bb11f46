/** Routes a front end's calls to the leader of any broker group of the cluster, with one `Router` for each group. */
import { broken } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import { type RoutedCall, Router } from '../../routing/router.ts'
import type { GroupCallHead, GroupLinks } from '../../routing/groups/api.ts'
import type { MergedRoute } from '../../routing/groups/topic-routes-merge.ts'
import type { TopicRouteCache } from '../../routing/groups/topic-routes.ts'

/** A member's view of the cluster. Present also before its group has joined one. */
export interface ClusterAccess {
  readonly links: GroupLinks
  readonly routes: Pick<TopicRouteCache, 'cached' | 'lookUp' | 'onChange'>
}

/** One for each front end. */
export class GroupRouters {
  readonly links: GroupLinks
  readonly routes: ClusterAccess['routes']
  readonly #own: Router<GroupCallHead>
  readonly #clock: Clock
  readonly #others = new Map<string, Router<GroupCallHead>>()
  #version = -1

  constructor({ links, routes }: ClusterAccess, own: Router<GroupCallHead>, clock: Clock) {
    this.links = links
    this.routes = routes
    this.#own = own
    this.#clock = clock
  }

  /** False until the own group joins a cluster. Until then, calls must use only the own router. */
  get isJoined(): boolean {
    return this.links.directory.groups.size > 0
  }

  /** Whether `routerOf` accepts the name. */
  has(group: string): boolean {
    return group === this.links.ownGroup || this.links.directory.groups.has(group)
  }

  /** The router of a group, the own one included. Throws BAD_REQUEST for a group that is not in the cluster. */
  routerOf(group: string): Router<GroupCallHead> {
    const { links } = this
    if (group === links.ownGroup) return this.#own
    if (this.#version !== links.directory.version) {
      this.#version = links.directory.version
      this.#others.clear()
    }
    return this.#others.get(group) ?? this.#open(group)
  }

  /** The cached route, or the result of a lookup. Throws as `TopicRoutes.lookUp`. */
  async routeOf(topic: string, signal: Signal): Promise<MergedRoute | undefined> {
    return this.routes.cached(topic) ?? (await this.routes.lookUp(topic, signal))
  }

  /** Looks up a route after a pause, within a call's deadline. The call is admitted meanwhile: its bytes are held. */
  async lookUpFor(
    topic: string,
    { admission, deadline, request }: RoutedCall<GroupCallHead>,
    pauseMs = 0,
  ): Promise<MergedRoute | undefined> {
    admission.enter(request.byteLength)
    try {
      if (pauseMs > 0) await this.#clock.sleep(pauseMs, deadline.signal)
      return await deadline.wait(this.routes.lookUp(topic, deadline.signal))
    } finally {
      admission.leave(request.byteLength)
    }
  }

  #open(group: string): Router<GroupCallHead> {
    if (!this.has(group))
      throw new BrokerError('BAD_REQUEST', `broker group "${group}" is not in the cluster`)
    const router = new Router<GroupCallHead>({
      cluster: this.links.leaderOf(group),
      clock: this.#clock,
      runHere: () => broken('the leader of another group is never this member', { group }),
    })
    this.#others.set(group, router)
    return router
  }
}
