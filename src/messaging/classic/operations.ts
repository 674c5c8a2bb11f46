/** The operations of classic clients. None has a `method`, so no other broker group can ask for one. */
import type { LeaderOperation } from '../leader-operation.ts'
import { CLASSIC_COMMIT_OFFSET } from './commit-offset.ts'
import { CLASSIC_END_TRANSACTION } from './end-transaction.ts'
import { ACKNOWLEDGE_POP, EXTEND_POP } from './pop-receipts.ts'
import { POP } from './pop.ts'
import { CLASSIC_PULL } from './pull.ts'
import { CLASSIC_RECALL } from './recall.ts'
import { SEND_BACK } from './send-back.ts'
import { CLASSIC_SEND } from './send.ts'

export const CLASSIC_OPERATIONS: readonly LeaderOperation<unknown, unknown>[] = [
  CLASSIC_SEND,
  CLASSIC_END_TRANSACTION,
  CLASSIC_RECALL,
  CLASSIC_PULL,
  CLASSIC_COMMIT_OFFSET,
  SEND_BACK,
  POP,
  ACKNOWLEDGE_POP,
  EXTEND_POP,
]
