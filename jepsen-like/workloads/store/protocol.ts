/** The messages between the harness and a replica of the store. */
import type { ErrorCode, Outcome } from '../../../src/client/index.ts'
import type { Operation } from '../../history.ts'

/** The shortest lease that the broker grants. */
export const LEASE_MS = 2_000

export interface ReplicaSetting {
  readonly endpoints: readonly string[]
  readonly ledger: string
  readonly label: string
  /** Only the elected writer proposes. */
  readonly hasElection: boolean
}

export type StoreOperation = Extract<Operation, { f: 'add' | 'read' }>

export interface Request {
  readonly id: number
  readonly operation: StoreOperation
  /** Just before it proposes, the replica reports `holding` and waits for SIGCONT. */
  readonly hold: boolean
}

export type Reply =
  | { readonly type: 'ok'; readonly id: number; readonly value: number; readonly token?: number }
  | {
      readonly type: 'failed'
      readonly id: number
      readonly code: ErrorCode
      readonly message: string
      readonly outcome: Outcome
    }

export type Report = Reply | { readonly type: 'ready' | 'loaded' | 'elected' | 'deposed' | 'holding' }
