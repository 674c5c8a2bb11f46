/** The interface of a simulated workload: a state machine, its clients and their checks. */
import type { LogIndex, NodeId, Term } from '../../../src/base/brand.ts'
import type { Prng } from '../../../src/base/prng.ts'
import type { StateMachine } from '../../../src/base/state-machine.ts'
import type { Row } from '../core/tables.ts'

/** How a proposal ended. `unknown`: it may still be committed. */
export type Outcome<Reply> =
  | { readonly type: 'applied'; readonly index: LogIndex; readonly replies: readonly Reply[] }
  | { readonly type: 'none' }
  | { readonly type: 'unknown' }

/** A client's proposal and the callback for its outcome. */
export interface Action<Reply> {
  readonly data: Uint8Array
  readonly done: (outcome: Outcome<Reply>) => void
}

/** A client's view of the member that it contacts. The member may have lost its leadership without knowing. */
export interface ContactedMember<Machine> {
  readonly member: NodeId
  readonly term: Term
  readonly machine: Machine
  /** This member's monotonic and wall clock, in milliseconds. */
  readonly mono: number
  readonly wall: number
}

export interface Workload<Reply, Machine extends StateMachine<Reply>> {
  /** Coverage counts of the run, by name. */
  readonly counts: Readonly<Record<string, number>>
  /** Loads a machine from a member's flushed rows, which are empty at the first start. */
  start(rows: readonly Row[]): Machine
  /** A client's next action, or `null` if it has nothing to do. A client has at most one action in progress. */
  act(client: number, asked: ContactedMember<Machine>, prng: Prng): Action<Reply> | null
  /** Called once per index, in log order, when the entry is first applied on any member. */
  observe(index: LogIndex, data: Uint8Array, replies: readonly Reply[]): void
  /** Runs the final checks, after the group has converged. */
  finish(machine: Machine): void
}
