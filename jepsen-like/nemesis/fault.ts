/** The definition of a kind of fault, and the selection of its targets. */
import type { Member } from '../../harness/member.ts'
import type { Prng } from '../../src/base/prng.ts'
import type { RunningWorkload } from '../workloads/workload.ts'
import type { Kind } from './schedule.ts'
import type { FaultContext } from './fault-context.ts'

/** The fault failed to have its intended effect, for reasons outside the group. The run is then inconclusive. */
export class NothingDone extends Error {}

/** The group violated a guarantee in a way that an overloaded machine cannot explain. */
export class BrokenPromise extends Error {}

/** The group exceeded a bound that holds only on a machine that is not shared. */
export class MissedBound extends Error {}

/** Ends the fault. */
export type Undo = () => Promise<void>

/** An active fault: a description of what it affects, and the function that ends it. */
export interface Begun {
  readonly about: string
  readonly undo: Undo
}

/** The members that a fault affects; `none` if it affects something else. */
export type Target = 'leader' | 'follower' | 'majority' | 'all' | 'none'

/** A fault's prerequisite. `own members`: the run started the members itself. `hosts`: the scripts' hosts file. */
export type Need =
  | 'nothing'
  | 'own members'
  | 'hosts'
  | 'slow ways'
  | 'packet filter'
  | 'disks'
  | 'control groups'
  | 'name server'
  | 'older build'
  | 'purge workload'
  | 'two sites'
  | 'three sites'
  | 'failover workload'

export interface Fault extends Kind {
  readonly target: Target
  readonly needs: Need
  /** The allowed write pause when no other fault overlaps. Omitted for faults that necessarily stop writes. */
  readonly pauseMsMax?: number
  /** The fault needs ongoing writes, so it begins before the other faults of its step. */
  readonly needsWrites?: true
  /** Every workload, not only the first, must write again before the run continues. */
  readonly movesClients?: true
  begin(context: FaultContext, prng: Prng, workloads?: readonly RunningWorkload[]): Promise<Begun>
}

/** Allowed write pauses in milliseconds. A process exit is detected immediately; silence only after a timeout. */
export const KILL_MS_MAX = 2_000
export const SILENCE_MS_MAX = 3_000

/** Resolves a target to the members that currently match it. */
export async function chosen(target: Target, context: FaultContext, prng: Prng): Promise<readonly Member[]> {
  if (target === 'none') return []
  if (target === 'all') return context.cluster.members
  const leader = await context.leader()
  if (target === 'leader') return [leader]
  const follower = prng.pick(context.cluster.members.filter((member) => member !== leader))
  return target === 'follower' ? [follower] : [leader, follower]
}

export function namesOf(members: readonly Member[]): string {
  return members.map((member) => `member ${member.id}`).join(', ')
}

export function nothing(): Promise<void> {
  return Promise.resolve()
}
