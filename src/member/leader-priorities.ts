/** Resolves the keys of `raft.priorities`, which are member ids or peer addresses, for the current members. */
import { type NodeId, nodeId } from '../base/brand.ts'
import type { RaftConfig } from '../config/config.ts'

export class LeaderPriorities {
  readonly #configured: ReadonlyMap<string, number>
  readonly #byId = new Map<NodeId, number>()

  constructor(configured: RaftConfig['priorities']) {
    this.#configured = new Map(Object.entries(configured))
  }

  /** A view that `follow` updates. */
  get byId(): ReadonlyMap<NodeId, number> {
    return this.#byId
  }

  /** A member that takes over an address inherits its priority, unless its id has one. */
  follow(members: readonly { readonly id: number; readonly peer: string }[]): void {
    this.#byId.clear()
    for (const { id, peer } of members)
      this.#byId.set(nodeId(id), this.#configured.get(String(id)) ?? this.#configured.get(peer) ?? 0)
  }
}
