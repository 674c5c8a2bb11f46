/** `MqttStore` as calls between members, so that a member of any broker group can hold connections. */
import {
  BYTES,
  choice,
  converted,
  FLAG,
  type Layout,
  list,
  NUMBER,
  optional,
  struct,
  TEXT,
} from '../base/encoding/layout.ts'
import { BrokerError } from '../base/errors.ts'
import { CHANGES_WAIT_MS } from '../broker/lease/change-journal.ts'
import { MQTT_LEVEL } from '../broker/machine/levels.ts'
import { batchLayout, CURSOR, DELIVERY, OPTIONS, RESULTS } from '../broker/machine/mqtt/mqtt-codec.ts'
import { EVICTIONS } from '../broker/machine/mqtt/mqtt-rows.ts'
import { PART_FIELDS, type Publication, type UserProperty } from '../broker/message/mqtt-message.ts'
import type {
  Changes,
  FeedMessage,
  FeedPage,
  MqttStore,
  StoredReceipt,
  StoredSession,
  StoredSubscription,
  Submitted,
} from '../broker/mqtt/mqtt-store.ts'
import type { GroupLocator } from '../core/holder/group-locator.ts'
import { homeStore, STORE_CALL_MS, storeCalls } from '../core/holder/store-calls.ts'
import type { Calls } from '../routing/calls/calls.ts'

const call = storeCalls<MqttStore>('mqtt')

const USER_PROPERTY = converted(
  struct({ name: TEXT, value: TEXT }),
  ([name, value]: UserProperty) => ({ name, value }),
  ({ name, value }) => [name, value] as const,
)
const PUBLICATION = struct<Publication>({
  ...PART_FIELDS,
  payload: BYTES,
  userProperties: list(USER_PROPERTY),
  host: TEXT,
})
const EVICTION = choice(EVICTIONS)

const SUBMIT = {
  ...call(
    'submit',
    130,
    batchLayout(PUBLICATION),
    struct<Submitted>({ index: NUMBER, results: optional(RESULTS) }),
  ),
  target: 'leader',
} as const
const SESSION = sessionCall(
  137,
  NUMBER,
  struct<StoredReceipt>({ packetId: NUMBER, fingerprint: optional(NUMBER) }),
)
/** The session call for members that do not support `RESOURCES_LEVEL`. Its reply has no level and no fingerprints. */
const FORMER_SESSION = sessionCall(
  131,
  { write: () => undefined, read: () => MQTT_LEVEL },
  converted(
    NUMBER,
    ({ packetId }: StoredReceipt) => packetId,
    (packetId) => ({ packetId, fingerprint: undefined }),
  ),
)
const READ = call(
  'read',
  132,
  struct({ index: NUMBER, feed: NUMBER, offset: NUMBER }),
  struct<FeedPage>({
    start: NUMBER,
    end: NUMBER,
    messages: list(optional(struct<FeedMessage>({ ...PART_FIELDS, payload: BYTES, order: NUMBER }))),
  }),
)
const RETAINED = call(
  'retained',
  133,
  struct({ index: NUMBER, filter: TEXT, start: NUMBER, end: NUMBER, countMax: NUMBER }),
  list(NUMBER),
)
const CHANGES = {
  ...call(
    'changes',
    134,
    struct({ index: NUMBER }),
    struct<Changes>({
      index: NUMBER,
      isComplete: FLAG,
      feeds: list(struct({ feed: NUMBER, end: NUMBER })),
      evicted: list(struct({ connection: NUMBER, eviction: EVICTION })),
    }),
  ),
  timeoutMs: CHANGES_WAIT_MS + STORE_CALL_MS,
}

/** Serves the calls from this member's broker. Call it once per member. */
export function serveStore(calls: Calls, own: MqttStore): void {
  calls.serve(SUBMIT, (request, signal) => own.submit(request, signal))
  calls.serve(SESSION, (request, signal) => own.session(request, signal))
  calls.serve(FORMER_SESSION, (request, signal) => own.session(request, signal))
  calls.serve(READ, (request, signal) => own.read(request, signal))
  calls.serve(RETAINED, (request, signal) => own.retained(request, signal))
  calls.serve(CHANGES, (request, signal) => own.changes(request, signal))
}

/** The store of the home group, for one holder. */
export function storeAt(calls: Calls, locator: Pick<GroupLocator, 'atKnown'>): MqttStore {
  const { submitting, reading } = homeStore(calls, locator)
  return {
    submit: submitting(SUBMIT),
    session: (request, signal) =>
      reading(SESSION)(request, signal).catch((error: unknown) => {
        if (!(error instanceof BrokerError) || error.code !== 'NOT_IMPLEMENTED') throw error
        return reading(FORMER_SESSION)(request, signal)
      }),
    read: reading(READ),
    retained: reading(RETAINED),
    changes: reading(CHANGES),
  }
}

function sessionCall(
  id: number,
  level: Layout<number>,
  receipt: Layout<StoredReceipt>,
): ReturnType<typeof call<'session'>> {
  const subscription = struct<StoredSubscription>({
    text: TEXT,
    options: OPTIONS,
    feed: NUMBER,
    feedEnd: NUMBER,
    cursor: CURSOR,
  })
  const session = struct<StoredSession>({
    eviction: EVICTION,
    level,
    receipts: list(receipt),
    deliveries: list(DELIVERY),
    subscriptions: list(subscription),
  })
  return call('session', id, struct({ index: NUMBER, connection: NUMBER }), optional(session))
}
