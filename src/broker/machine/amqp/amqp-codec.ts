/** The layouts of the commands 129 amqpBatch and 130 amqpMaintain, and of the requests and results of a batch. */
import {
  BYTES,
  choice,
  FLAG,
  list,
  NUMBER,
  optional,
  struct,
  TEXT,
  union,
} from '../../../base/encoding/layout.ts'
import { BATCH_NUMBER_FIELDS } from '../lease/holders.ts'
import {
  type Batch,
  type Cursor,
  type GrantPart,
  type Operation,
  OUTCOMES,
  type Receipt,
  REFUSALS,
  type Request,
  type Result,
  type Settlement,
  type Source,
  type Step,
  type StoredTransfer,
  type SubscriptionKey,
  type Transfer,
} from './operations.ts'

export const TEMPORARY_KIND = choice(['queue', 'topic'])

export const SUBSCRIPTION_KEY = struct<SubscriptionKey>({ name: TEXT, isGlobal: FLAG, isDurable: FLAG })

export const SOURCE = struct<Source>({
  address: TEXT,
  mode: choice(['queue', 'browser', 'topic', 'subscription']),
  subscription: optional(SUBSCRIPTION_KEY),
  isShared: FLAG,
  selector: TEXT,
  noLocal: FLAG,
})

const RECEIPT_FIELDS = { group: NUMBER, queue: NUMBER, offset: NUMBER, attempt: NUMBER }
export const RECEIPT = struct<Receipt>(RECEIPT_FIELDS)
export const CURSOR = list(struct<Cursor[number]>({ queue: NUMBER, offset: NUMBER }))

const SETTLEMENTS = list(struct<Settlement>({ ...RECEIPT_FIELDS, outcome: choice(OUTCOMES) }))
const EXPLAIN_FIELDS = { connection: NUMBER, receipt: RECEIPT, reason: TEXT }
const INSPECT_FIELDS = { connection: NUMBER, address: TEXT, name: TEXT }
const REFUSED_FIELDS = { refusal: choice(REFUSALS), text: TEXT }

export const RESULTS = list(
  union<Result>({
    done: {},
    refused: REFUSED_FIELDS,
    opened: { connection: NUMBER },
    created: { address: TEXT },
    attached: { link: NUMBER, source: SOURCE, cursor: CURSOR },
    taken: { receipts: list(RECEIPT), isExhausted: FLAG },
    inspected: { exists: FLAG, kind: optional(TEMPORARY_KIND) },
  }),
)

/** Rule: this list is closed. A new variant goes to the end of the unions that start with it. */
const UNCONVERTED = {
  nothing: {},
  refused: REFUSED_FIELDS,
  open: { containerId: TEXT, isSole: FLAG, user: TEXT, peerAddress: TEXT },
  close: { connection: NUMBER, isLost: FLAG },
  attach: { connection: NUMBER, source: SOURCE },
  lookup: { connection: NUMBER, subscription: SUBSCRIPTION_KEY },
  detach: { connection: NUMBER, link: NUMBER, unsubscribes: FLAG },
  createTemporary: { connection: NUMBER, kind: TEMPORARY_KIND },
  deleteTemporary: { connection: NUMBER, address: TEXT },
  settle: { connection: NUMBER, settlements: SETTLEMENTS },
}

const TRANSFER = struct<Transfer>({ address: TEXT, bytes: BYTES })

/** What a member sends to the leader. It is not stored. */
export const REQUEST_BATCH = struct<Batch<Request>>({
  ...BATCH_NUMBER_FIELDS,
  operations: list(
    union<Request>({
      ...UNCONVERTED,
      send: { connection: NUMBER, message: TRANSFER },
      commit: { connection: NUMBER, messages: list(TRANSFER), settlements: SETTLEMENTS },
      take: { connection: NUMBER, link: NUMBER, countMax: NUMBER },
      resolve: { connection: NUMBER, address: TEXT },
      explain: EXPLAIN_FIELDS,
      inspect: INSPECT_FIELDS,
      bar: { link: NUMBER, receipt: RECEIPT, expiresAtMs: NUMBER },
      declare: { connection: NUMBER, address: TEXT, kind: TEMPORARY_KIND },
    }),
  ),
})

const STORED_TRANSFER = struct<StoredTransfer>({
  topicId: NUMBER,
  temporary: NUMBER,
  queueId: NUMBER,
  stored: BYTES,
})

const GRANT_PART = struct<GrantPart>({
  queue: NUMBER,
  start: NUMBER,
  end: NUMBER,
  again: list(NUMBER),
  offsets: list(NUMBER),
  passed: list(NUMBER),
  expired: list(NUMBER),
})

export const BATCH = struct<Batch<Operation>>({
  ...BATCH_NUMBER_FIELDS,
  operations: list(
    union<Operation>({
      ...UNCONVERTED,
      send: { connection: NUMBER, message: STORED_TRANSFER },
      commit: { connection: NUMBER, messages: list(STORED_TRANSFER), settlements: SETTLEMENTS },
      grant: { connection: NUMBER, link: NUMBER, parts: list(GRANT_PART), isExhausted: FLAG },
      explain: EXPLAIN_FIELDS,
      inspect: INSPECT_FIELDS,
    }),
  ),
})

export const STEPS = list(
  union<Step>({
    endHolder: { holder: NUMBER, connections: list(NUMBER) },
    disconnect: { connection: NUMBER },
    deleteSubscription: { subscription: NUMBER },
  }),
)
