/** The load generator's producer and consumers as the clients of a turn. */
import { randomBytes } from 'node:crypto'
import { RECEIVE_MESSAGES_MAX } from '../../src/base/limits.ts'
import { Consumer } from '../../src/load/consumer.ts'
import { type LoadContext, Producer } from '../../src/load/producer.ts'
import type { Clients, Session } from './serve-turns.ts'
import { BODY_BYTES, groupName, PREFETCH, PRODUCERS } from './turn.ts'

/** Each turn has its own message ids, or the members would drop its sends as duplicates. */
let salt = ''

export function produce(session: Session): Clients {
  const { sendTo, inflight, rate, backlog } = session.turn
  salt = randomBytes(8).toString('hex').toUpperCase()
  const plan = {
    connections: PRODUCERS,
    inflight: PRODUCERS * inflight,
    bodyBytes: BODY_BYTES,
    batch: 1,
    rate,
    callsMax: backlog || Number.POSITIVE_INFINITY,
    attemptsMax: Number.POSITIVE_INFINITY,
    attemptMsMax: Number.POSITIVE_INFINITY,
  }
  return clientsOf([new Producer(plan, contextOf(session, sendTo))])
}

export function consume(session: Session, onConsumed: () => void): Clients {
  const { topic, receiveFrom } = session.turn
  const plan = {
    connections: 1,
    receivers: PREFETCH / RECEIVE_MESSAGES_MAX,
    messagesMax: RECEIVE_MESSAGES_MAX,
    pollSeconds: 20,
    invisibleSeconds: 60,
    rate: 0,
  }
  // One read ends many acknowledgements, and the sends that they allow should leave in one write.
  let pending: NodeJS.Immediate | undefined
  const notify = (): void => {
    pending = undefined
    onConsumed()
  }
  const onAcknowledged = (): void => void (pending ??= setImmediate(notify))
  return clientsOf(
    receiveFrom.map(
      (address, n) =>
        new Consumer({ ...plan, group: groupName(topic, n) }, contextOf(session, address), onAcknowledged),
    ),
  )
}

function contextOf({ turn, tally, backlog }: Session, address: string): LoadContext {
  return {
    targets: [{ address }],
    topics: [turn.topic],
    backoffMs: 1,
    salt,
    tally,
    backlog,
  }
}

function clientsOf(parts: readonly (Producer | Consumer)[]): Clients {
  return {
    pump: (now) => parts.forEach((part) => part.pump(now)),
    close() {
      for (const part of parts) {
        part.stop()
        part.pool.close()
      }
    },
  }
}
