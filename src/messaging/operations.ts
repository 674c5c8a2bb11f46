/** Every operation that a member forwards to a leader. */
import { CLASSIC_OPERATIONS } from './classic/operations.ts'
import { CLIENT_SEEN, CONTACT, FILTERED_CONTACT, HEARTBEAT, TERMINATE } from './clients/client-life.ts'
import { ACKNOWLEDGE } from './consume/acknowledge.ts'
import { HANDED_OVER, RELEASE } from './consume/claim-reports.ts'
import { WATCH } from './consume/cluster-receive.ts'
import { DEAD_LETTER } from './consume/dead-letter.ts'
import { EXTEND } from './consume/extend.ts'
import { ACKNOWLEDGE_LATE, EXTEND_LATE } from './consume/late-operations.ts'
import { COMMIT_OFFSET, GET_OFFSET, QUERY_OFFSET } from './consume/offsets.ts'
import { PULL } from './consume/pull.ts'
import { RECEIVE, RECEIVE_FOR_HANDLERS } from './consume/receive.ts'
import { SYNC_LITE } from './consume/sync-lite.ts'
import type { LeaderOperation } from './leader-operation.ts'
import { END_TRANSACTION } from './send/end-transaction.ts'
import { RECALL } from './send/recall.ts'
import { SEND } from './send/send.ts'
import { QUERY_ASSIGNMENT } from './topics/query-assignment.ts'
import { QUERY_ROUTE } from './topics/query-route.ts'

export const OPERATIONS: readonly LeaderOperation<unknown, unknown>[] = [
  SEND,
  END_TRANSACTION,
  RECALL,
  RECEIVE,
  RECEIVE_FOR_HANDLERS,
  WATCH,
  ACKNOWLEDGE,
  EXTEND,
  ACKNOWLEDGE_LATE,
  EXTEND_LATE,
  DEAD_LETTER,
  RELEASE,
  HANDED_OVER,
  PULL,
  COMMIT_OFFSET,
  GET_OFFSET,
  QUERY_OFFSET,
  SYNC_LITE,
  HEARTBEAT,
  CONTACT,
  FILTERED_CONTACT,
  CLIENT_SEEN,
  TERMINATE,
  QUERY_ROUTE,
  QUERY_ASSIGNMENT,
  ...CLASSIC_OPERATIONS,
]
