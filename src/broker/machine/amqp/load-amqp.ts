/** Loads the rows of AMQP. */
import type { RowSink } from '../rows/load-rows.ts'
import { checked, NumberedLoader, type TableReader } from '../rows/numbered-loader.ts'
import { NumberedRow } from '../rows/numbered-row.ts'
import {
  Connection,
  CONNECTIONS,
  COUNTERS,
  DEAD_LETTER_ORIGINS,
  Holder,
  HOLDERS,
  Link,
  LINKS,
  Subscription,
  SUBSCRIPTIONS,
  TEMPORARIES,
  Temporary,
} from './amqp-rows.ts'
import { LOST } from './lost-connections.ts'
import { REASONS } from './reasons.ts'

export const AMQP_TABLES = [
  COUNTERS,
  HOLDERS,
  CONNECTIONS,
  SUBSCRIPTIONS,
  TEMPORARIES,
  LINKS,
  LOST,
  REASONS,
  DEAD_LETTER_ORIGINS,
].map(({ number }) => number)

/** The readers of the AMQP tables, each after the tables that it refers to. The queues must be loaded first. */
export function amqpReaders(sink: RowSink): TableReader[] {
  const { amqp } = sink.state
  const loader = new NumberedLoader(sink, 'AMQP')
  return [
    loader.reader(COUNTERS, (_, fields) => {
      Object.assign(amqp.counters.fields, fields)
      return amqp.counters
    }),
    loader.reader(HOLDERS, (id, fields) => {
      const holder = new Holder(HOLDERS, id, fields)
      amqp.holders.set(id, holder)
      return holder
    }),
    loader.reader(
      CONNECTIONS,
      (id, fields) => {
        const connection = new Connection(id, fields, checked(amqp.holders, fields.holder))
        amqp.addConnection(connection)
        return connection
      },
      ({ holder }) => loader.requireRow(HOLDERS, holder),
    ),
    loader.reader(LOST, (id, fields) => amqp.lost.add(id, fields)),
    loader.reader(REASONS, (id, fields) => amqp.reasons.add(id, fields)),
    loader.reader(SUBSCRIPTIONS, (id, fields) => {
      const subscription = new Subscription(SUBSCRIPTIONS, id, fields)
      amqp.addSubscription(subscription)
      return subscription
    }),
    loader.reader(DEAD_LETTER_ORIGINS, (id, fields) => {
      const origin = new NumberedRow(DEAD_LETTER_ORIGINS, id, fields)
      amqp.deadLetterOrigins.set(id, origin)
      return origin
    }),
    loader.reader(
      TEMPORARIES,
      (id, fields) => {
        const connection = checked(amqp.connections, fields.connection)
        const temporary = new Temporary(id, fields, connection, checked(sink.queues, fields.queue))
        amqp.addTemporary(temporary)
        return temporary
      },
      ({ connection, queue }) => {
        loader.requireRow(CONNECTIONS, connection)
        loader.claimQueue(queue)
      },
    ),
    loader.reader(
      LINKS,
      (id, fields) => {
        const link = new Link(id, fields, checked(amqp.connections, fields.connection))
        amqp.addLink(link)
        return link
      },
      ({ connection, temporary, subscription }) => {
        loader.requireRow(CONNECTIONS, connection)
        if (temporary !== 0) loader.requireRow(TEMPORARIES, temporary)
        if (subscription !== 0) loader.requireRow(SUBSCRIPTIONS, subscription)
      },
    ),
  ]
}
