/** The sorts of messages that the official client sends: how one is sent, and what is judged beside the queue. */
import type { Producer } from 'rocketmq-client-nodejs'
import { outOfTurn } from '../../src/cli/verify/checkers/order.ts'
import { asSends } from '../checkers/transactions.ts'
import type { Fate, HistoryEvent, Operation } from '../history.ts'
import { DELAYS_MS, delayFindings } from './delay.ts'
import { type MoreFindings, story } from './judges.ts'
import { FATES, transactionFindings } from './transactions.ts'

/** One loop that sends. */
export interface Sender {
  readonly producer: Producer
  /** Of the messages of one lane each was acknowledged before the next was sent. */
  readonly lane: string
  /** One call of the library, written down; `undefined` when nobody knows what became of it. */
  readonly call: <T>(operation: Operation, attempt: () => Promise<T>) => Promise<T | undefined>
}

export interface Sort {
  readonly name: string
  readonly about: string
  /** As in apache.rocketmq.v2.MessageType. */
  readonly messageType: number
  /** Loops at each member, and which part of the rate of the run they all send. */
  readonly loopsEach: number
  readonly share: number
  readonly acknowledgedMin: number
  /** Sends one message with the key for body. Returns whether it must come now. */
  send(sender: Sender, topic: string, key: string): Promise<boolean>
  /** What is judged beside the queue, of the history as it is. */
  readonly findings: (events: readonly HistoryEvent[], wasBusy: boolean) => MoreFindings
  /** The history as one of sends, if it is not. */
  readonly asSends?: (events: readonly HistoryEvent[]) => readonly HistoryEvent[]
}

const FEW = { loopsEach: 2, share: 0.1, acknowledgedMin: 30 } as const

export const SORTS: readonly Sort[] = [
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
    ...FEW,
    name: 'official-fifo',
    about: 'the official Node client with message groups',
    messageType: 2,
    async send({ producer, lane, call }, topic, key) {
      const message = { topic, body: Buffer.from(key), messageGroup: lane }
      return (await call({ f: 'send', key }, () => producer.send(message))) !== undefined
    },
    findings: (events) => ({ bad: story('messages out of turn', outOfTurn(events)) }),
  },
  {
    ...FEW,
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
    ...FEW,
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

/** How the transaction of a message is to end. */
export function fateOf(key: string): Fate {
  return oneOf(FATES, key)
}

/** One of the list after the other, by the number of the message in its lane. */
function oneOf<T>(list: readonly T[], key: string): T {
  return list[Number(key.split(':')[1]) % list.length] as T
}
