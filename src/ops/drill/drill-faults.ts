/** The partitions of a drill. Their names are those of the chaos tests. Pure. */
import { broken } from '../../base/assert.ts'
import { HALF_WORKING, type HalfWorking } from './half-working.ts'

/** The hosts of a group of three or more members. */
export interface Roles {
  readonly leader: string
  readonly followers: readonly string[]
  /** The host to which the drill's traffic goes. */
  readonly contacted: string
}

export interface Partition {
  /** A partition script and its arguments. */
  readonly script: readonly [name: string, ...args: string[]]
  /** How many pairs of members lose their connection. TCP needs both directions, so one suffices for that. 0 for a half-working link. */
  readonly cutPairs: number
  /** Whether a majority stays connected, so that the group must go on accepting sends. */
  readonly hasQuorum: boolean
}

const CUTS = {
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

export type FaultName = keyof typeof CUTS | HalfWorking['name']

export const FAULT_NAMES: readonly FaultName[] = [
  ...Object.keys(CUTS).filter(isCut),
  ...HALF_WORKING.map(({ name }) => name),
]

export function isFaultName(name: string): name is FaultName {
  return FAULT_NAMES.some((known) => known === name)
}

/** Whether the fault cuts links completely. The others need nftables. */
export function isCut(name: string): name is keyof typeof CUTS {
  return Object.hasOwn(CUTS, name)
}

export function partitionOf(fault: FaultName, roles: Roles): Partition {
  if (isCut(fault)) return CUTS[fault](roles)
  const { place, scriptAt } =
    HALF_WORKING.find(({ name }) => name === fault) ?? broken('a fault is defined', { fault })
  const hosts = { leader: roles.leader, follower: roles.followers[0] ?? '', clients: roles.contacted }
  return { script: scriptAt(hosts[place]), cutPairs: 0, hasQuorum: true }
}

function oneMember(followers: readonly string[], script: Partition['script']): Partition {
  return { script, cutPairs: followers.length, hasQuorum: true }
}

function pairsOf(count: number): number {
  return (count * (count - 1)) / 2
}
