/** The partitions of a drill. Their names are those of the chaos tests. Pure. */

/** The hosts of a group of three or more members. */
export interface Roles {
  readonly leader: string
  readonly followers: readonly string[]
}

export interface Partition {
  /** A partition script and its arguments. */
  readonly script: readonly [name: string, ...args: string[]]
  /** How many pairs of members lose their connection. TCP needs both directions, so one suffices for that. */
  readonly cutPairs: number
  /** Whether a majority stays connected, so that the group must go on accepting sends. */
  readonly hasQuorum: boolean
}

export const FAULTS = {
  'isolate-leader': ({ leader, followers }) => oneMember(followers, ['isolate', leader]),
  'isolate-follower': ({ followers }) => oneMember(followers, ['isolate', ...followers.slice(0, 1)]),
  'one-way-from-leader': ({ leader, followers }) => oneMember(followers, ['one-way', leader]),
  'one-way-to-leader': ({ leader, followers }) =>
    oneMember(followers, ['one-way', followers.join(','), leader]),
  'bridge-follower': ({ followers }) => ({
    script: ['bridge', ...followers.slice(0, 1)],
    cutPairs: pairsOf(followers.length),
    hasQuorum: true,
  }),
  'isolate-all': ({ followers }) => ({
    script: ['isolate', 'members'],
    cutPairs: pairsOf(followers.length + 1),
    hasQuorum: false,
  }),
} as const satisfies Record<string, (roles: Roles) => Partition>

export type FaultName = keyof typeof FAULTS

export const FAULT_NAMES: readonly FaultName[] = Object.keys(FAULTS).filter(isFaultName)

export function isFaultName(name: string): name is FaultName {
  return Object.hasOwn(FAULTS, name)
}

function oneMember(followers: readonly string[], script: Partition['script']): Partition {
  return { script, cutPairs: followers.length, hasQuorum: true }
}

function pairsOf(count: number): number {
  return (count * (count - 1)) / 2
}
