/** A cluster of broker groups of real processes, joined with `dledger-cli cluster join`. */
import { runCli } from './clients/cli.ts'
import { Group, type GroupOptions } from './group.ts'
import type { Member } from './member.ts'
import { eventually } from './wait.ts'

/** A new group refuses to join until it has stored its first user. */
const JOIN_MS_MAX = 30_000

export interface JoinedGroupsOptions {
  /** The number of broker groups. Default: 2. */
  readonly groups?: number
  /** The options of the group at an index. A group has one member unless `count` is given. */
  readonly group?: (index: number) => GroupOptions
}

/** `broker-a` for index 0, `broker-b` for index 1, and so on. */
export function groupName(index: number): string {
  return `broker-${String.fromCharCode('a'.charCodeAt(0) + index)}`
}

/** Joins running groups, and waits until their members have applied the change. */
export async function joinGroups(groups: readonly Group[]): Promise<void> {
  const args = ['cluster', 'join', '-e', groups.map((group) => group.endpoints[0]).join(',')]
  await eventually(() => runCli(args, { user: groups[0]?.members[0]?.admin.user }), JOIN_MS_MAX)
  await Promise.all(groups.map((group) => group.healthy()))
}

export class JoinedGroups {
  readonly #groups: Group[] = []
  readonly #options: JoinedGroupsOptions

  private constructor(options: JoinedGroupsOptions) {
    this.#options = options
  }

  /** Starts the groups and joins them. A single group is not joined. */
  static async start(options: JoinedGroupsOptions = {}): Promise<JoinedGroups> {
    const cluster = new JoinedGroups(options)
    const count = options.groups ?? 2
    try {
      const starts = Array.from({ length: count }, (_, index) => cluster.#start(index))
      // All starts settle first, so that `close` sees every group.
      await Promise.allSettled(starts)
      await Promise.all(starts)
      if (count > 1) await cluster.join()
    } catch (error) {
      await cluster.close()
      throw error
    }
    return cluster
  }

  /** The group at index `n` is named `groupName(n)`. */
  get groups(): readonly Group[] {
    return this.#groups
  }

  group(index: number): Group {
    const group = this.#groups[index]
    if (group === undefined) throw new Error(`there is no ${groupName(index)}`)
    return group
  }

  /** The first member of a group. */
  member(index: number): Member {
    return this.group(index).member(1)
  }

  /** Starts one more group, which stays separate until `join` is called. */
  add(): Promise<Group> {
    return this.#start(this.#groups.length)
  }

  join(): Promise<void> {
    return joinGroups(this.#groups)
  }

  /** Runs `dledger-cli` against the first member of a group. Returns its output, and rejects unless it exits with 0. */
  cli(index: number, ...args: readonly string[]): Promise<string> {
    return runCli([...args, '-e', this.member(index).endpoint], { user: this.member(0).admin.user })
  }

  async close(): Promise<void> {
    await Promise.all(this.#groups.map((group) => group.close()))
  }

  async #start(index: number): Promise<Group> {
    const options = this.#options.group?.(index)
    const name = groupName(index)
    const config = { group: name, bootstrap: `${name}-test`, ...options?.config }
    const group = await Group.start({ count: 1, ...options, config })
    this.#groups[index] = group
    return group
  }
}
