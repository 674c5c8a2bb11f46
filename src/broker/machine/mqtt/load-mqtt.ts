/** Loads the rows of MQTT. */
import type { RowSink } from '../rows/load-rows.ts'
import { checked, NumberedLoader, type TableReader } from '../rows/numbered-loader.ts'
import { NumberedRow } from '../rows/numbered-row.ts'
import {
  CLUSTER,
  COUNTERS,
  Filter,
  FILTERS,
  HELD,
  Holder,
  HOLDERS,
  Session,
  SESSIONS,
  Share,
  SHARES,
  Subscription,
  SUBSCRIPTIONS,
} from './mqtt-rows.ts'

export const MQTT_TABLES = [COUNTERS, CLUSTER, HOLDERS, HELD, SESSIONS, FILTERS, SHARES, SUBSCRIPTIONS].map(
  ({ number }) => number,
)

/** The readers of the MQTT tables, each after the tables that it refers to. The queues must be loaded first. */
export function mqttReaders(sink: RowSink): TableReader[] {
  const {
    state: { mqtt },
    queues,
  } = sink
  const shares = new Map<number, Share>()
  const loader = new NumberedLoader(sink, 'MQTT')
  return [
    loader.reader(COUNTERS, (_, fields) => {
      Object.assign(mqtt.counters.fields, fields)
      return mqtt.counters
    }),
    loader.reader(
      CLUSTER,
      (_, fields) => {
        mqtt.relayQueue = queues.get(fields.relayQueue)
        Object.assign(mqtt.cluster.fields, fields)
        return mqtt.cluster
      },
      ({ relayQueue }) => {
        if (relayQueue !== 0) loader.claimQueue(relayQueue)
      },
    ),
    loader.reader(HOLDERS, (id, fields) => {
      const holder = new Holder(HOLDERS, id, fields)
      mqtt.holders.set(id, holder)
      return holder
    }),
    loader.reader(HELD, (id, fields) => {
      const message = new NumberedRow(HELD, id, fields)
      mqtt.addHeld(message)
      return message
    }),
    loader.reader(
      SESSIONS,
      (id, fields) => {
        const session = new Session(SESSIONS, id, fields)
        mqtt.addSession(session)
        if (fields.connection !== 0) mqtt.addConnection(session)
        if (session.isEnded) mqtt.releaseClientId(session)
        return session
      },
      ({ will, connection, holder }) => {
        if (will !== 0) loader.requireRow(HELD, will)
        if (connection !== 0) loader.requireRow(HOLDERS, holder)
      },
    ),
    loader.reader(
      FILTERS,
      (id, fields) => {
        const filter = new Filter(id, fields, checked(queues, fields.queue))
        mqtt.addFilter(filter)
        return filter
      },
      ({ queue }) => loader.claimQueue(queue),
    ),
    loader.reader(
      SHARES,
      (id, fields) => {
        const share = new Share(id, fields, checked(mqtt.filters, fields.filter))
        shares.set(id, share)
        share.filter.shares.push(share)
        return share
      },
      ({ filter }) => loader.requireRow(FILTERS, filter),
    ),
    loader.reader(
      SUBSCRIPTIONS,
      (id, fields) => {
        const [session, filter] = [
          checked(mqtt.sessions, fields.session),
          checked(mqtt.filters, fields.filter),
        ]
        const subscription = new Subscription(id, fields, session, filter, shares.get(fields.share))
        mqtt.addSubscription(subscription)
        return subscription
      },
      ({ session, filter, share }) => {
        loader.requireRow(SESSIONS, session)
        loader.requireRow(FILTERS, filter)
        if (share !== 0) loader.requireRow(SHARES, share)
      },
    ),
  ]
}
