/** The layouts of the commands 127 mqttBatch and 128 mqttMaintain, and of the results of a batch. */
import {
  BYTES,
  choice,
  FLAG,
  type Layout,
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
  type CheckedBatch,
  type Cursor,
  type Delivery,
  type Operation,
  type Qos,
  REFUSALS,
  type RelayPosition,
  type RelayProgress,
  type Result,
  type Step,
  type StoredPublication,
  type SubscriptionOptions,
} from './operations.ts'

export const QOS = choice<Qos>([0, 1, 2])

export const OPTIONS = struct<SubscriptionOptions>({
  qos: QOS,
  noLocal: FLAG,
  retainAsPublished: FLAG,
  identifier: NUMBER,
})

export const DELIVERY = struct<Delivery>({
  packetId: NUMBER,
  stage: choice(['awaitsPuback', 'awaitsPubrec', 'awaitsPubcomp']),
  subscription: NUMBER,
  isRetained: FLAG,
  source: NUMBER,
})

export const CURSOR = struct<Cursor>({
  subscription: NUMBER,
  offset: NUMBER,
  retainedStart: NUMBER,
  retainedEnd: NUMBER,
})

export const RESULTS = list(
  union<Result>({
    done: {},
    refused: { refusal: choice(REFUSALS) },
    connected: { connection: NUMBER, isResumed: FLAG },
    subscribed: { feed: NUMBER, cursor: CURSOR },
  }),
)

export function batchLayout<Message>(message: Layout<Message>): Layout<Batch<Message>> {
  const operation = union<Operation<Message>>({
    refused: { refusal: choice(REFUSALS) },
    connect: {
      clientId: TEXT,
      user: TEXT,
      address: TEXT,
      version: NUMBER,
      cleanStart: FLAG,
      force: FLAG,
      sessionExpiryMs: NUMBER,
      will: optional(message),
      willDelayMs: NUMBER,
    },
    close: { connection: NUMBER, discardsWill: FLAG, sessionExpiryMs: optional(NUMBER) },
    publish: { connection: NUMBER, receipt: NUMBER, requires: optional(NUMBER), message },
    release: { connection: NUMBER, receipt: NUMBER },
    subscribe: {
      connection: NUMBER,
      text: TEXT,
      options: OPTIONS,
      sendsRetained: choice(['always', 'ifNew', 'never']),
      window: NUMBER,
    },
    unsubscribe: { connection: NUMBER, text: TEXT },
    progress: {
      connection: NUMBER,
      finished: list(NUMBER),
      deliveries: list(DELIVERY),
      cursors: list(CURSOR),
    },
    repeat: { connection: NUMBER, receipt: NUMBER, fingerprint: NUMBER },
    suspend: { connection: NUMBER, subscription: NUMBER, isSuspended: FLAG },
  })
  return struct<Batch<Message>>({ ...BATCH_NUMBER_FIELDS, operations: list(operation) })
}

export const BATCH = batchLayout(
  struct<StoredPublication>({
    name: TEXT,
    isRetained: FLAG,
    expiryMs: optional(NUMBER),
    topicId: NUMBER,
    queueHash: NUMBER,
    stored: BYTES,
  }),
)

export const RELAY_FIELDS = {
  source: optional(struct({ name: TEXT, clusterId: TEXT })),
  start: NUMBER,
  end: NUMBER,
  messages: list(struct({ offset: NUMBER, stored: BYTES })),
}

export const CHECKED_RELAY_FIELDS = {
  ...RELAY_FIELDS,
  overlap: union<CheckedBatch['overlap']>({ refuse: {}, skip: {}, replace: { end: NUMBER, check: NUMBER } }),
}

export const RELAY_POSITION = struct<RelayPosition>({ clusterId: TEXT, end: NUMBER })

export const RELAY_PROGRESS = struct<RelayProgress>({
  home: struct({ name: TEXT, clusterId: TEXT }),
  ownClusterId: TEXT,
  start: NUMBER,
  cursor: NUMBER,
  forks: list(RELAY_POSITION),
})

export const STEPS = list(
  union<Step>({
    endHolder: { holder: NUMBER, connections: list(NUMBER) },
    expireSession: { session: NUMBER },
    disconnect: { connection: NUMBER },
    deleteSession: { session: NUMBER },
    deleteRetained: { message: NUMBER },
    moveHeld: { message: NUMBER, stored: BYTES },
    discardWill: { session: NUMBER, will: NUMBER },
    takeRole: { epoch: NUMBER },
    yieldRole: {},
    relay: RELAY_FIELDS,
    relayed: { end: NUMBER },
    denyWill: { session: NUMBER, will: NUMBER, isDenied: FLAG },
    resumeRelay: { progress: RELAY_PROGRESS },
    relayChecked: { ...CHECKED_RELAY_FIELDS, check: NUMBER },
  }),
)
