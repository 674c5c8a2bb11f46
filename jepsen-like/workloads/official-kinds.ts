/** The message types that the official client sends: how each is sent, and its checks beyond the queue checker's. */
import type { Producer } from 'rocketmq-client-nodejs'
import { outOfTurn } from '../../src/ops/verify/checkers/order.ts'
import { asSends } from '../checkers/transactions.ts'
import type { Fate, HistoryEvent, Operation } from '../history.ts'
import { DELAYS_MS, delayFindings } from './delay.ts'
import { type MoreFindings, describeCases } from './judges.ts'
import { FATES, transactionFindings } from './transactions.ts'

/** One sender loop. */
export interface Sender {
  readonly producer: Producer
  /** Within a lane, each message is acknowledged before the next is sent. */
  readonly lane: string
  /** Makes and records one library call. Returns `undefined` if its outcome is unknown. */
  readonly call: <T>(operation: Operation, attempt: () => Promise<T>) => Promise<T | undefined>
}

export interface MessageKind {
  readonly name: string
  readonly about: string
  /** As in apache.rocketmq.v2.MessageType. */
  readonly messageType: number
  /** The loops per member, and their combined share of the run's rate. */
  readonly loopsEach: number
  readonly share: number
  readonly acknowledgedMin: number
  /** Sends one message whose body is the key. Returns whether it must now be delivered. */
  send(sender: Sender, topic: string, key: string): Promise<boolean>
  /** Additional checks, on the unconverted history. */
  readonly findings: (events: readonly HistoryEvent[], wasBusy: boolean) => MoreFindings
  /** Converts the history to plain sends for the queue checker, if needed. */
  readonly asSends?: (events: readonly HistoryEvent[]) => readonly HistoryEvent[]
}

const LIGHT_LOAD = { loopsEach: 2, share: 0.1, acknowledgedMin: 30 } as const

export const MESSAGE_KINDS: readonly MessageKind[] = [
  {
    name: 'official',
    about: 'the official Node client sends, receives and acknowledges',
    messageType: 1,
    loopsEach: 4,
    share: 1,
    acknowledgedMin: 100,
    async send({ producer, call }, topic, key) {
      const message = { topic, body: Buffer.from(key) }
      return (await call({ f: 'send', key }, () => producer.send(message))) !== undefined
    },
    findings: () => ({}),
  },
  {
    ...LIGHT_LOAD,
    name: 'official-fifo',
    about: 'the official Node client with message groups',
    messageType: 2,
    async send({ producer, lane, call }, topic, key) {
      const message = { topic, body: Buffer.from(key), messageGroup: lane }
      return (await call({ f: 'send', key }, () => producer.send(message))) !== undefined
    },
    findings: (events) => ({ bad: describeCases('messages out of turn', outOfTurn(events)) }),
  },
  {
    ...LIGHT_LOAD,
    name: 'official-delay',
    about: 'the official Node client with delayed messages',
    messageType: 3,
    async send({ producer, call }, topic, key) {
      const delayMs = oneOf(DELAYS_MS, key)
      const due = performance.now() + delayMs
      const message = { topic, body: Buffer.from(key), deliveryTimestamp: new Date(Date.now() + delayMs) }
      return (await call({ f: 'send', key, due }, () => producer.send(message))) !== undefined
    },
    findings: delayFindings,
  },
  {
    ...LIGHT_LOAD,
    name: 'official-transactions',
    about: 'the official Node client with transactions',
    messageType: 4,
    async send({ producer, call }, topic, key) {
      const fate = fateOf(key)
      const transaction = producer.beginTransaction()
      const message = { topic, body: Buffer.from(key) }
      const half = await call({ f: 'half', key, fate }, () => producer.send(message, transaction))
      if (half === undefined || fate.startsWith('check')) return half !== undefined && fate === 'check-commit'
      const commit = fate === 'commit'
      const ended = await call({ f: 'end', key, commit }, async () => {
        await (commit ? transaction.commit() : transaction.rollback())
        return true
      })
      return commit && ended === true
    },
    findings: transactionFindings,
    asSends,
  },
]

/** The planned resolution of a message's transaction. */
export function fateOf(key: string): Fate {
  return oneOf(FATES, key)
}

/** Rotates through the list by the message's number in its lane. */
function oneOf<T>(list: readonly T[], key: string): T {
  return list[Number(key.split(':')[1]) % list.length] as T
}
