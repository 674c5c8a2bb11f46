/** The real broker machine on the simulated log, with clients that use it and an oracle that follows the log. */
import { assert } from '../../../../src/base/assert.ts'
import type { LogIndex } from '../../../../src/base/brand.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { BrokerMachine, encodeCommand } from '../../../../src/broker/machine/index.ts'
import type { Reply, Timer } from '../../../../src/broker/machine/commands.ts'
import { ALERT_TOPIC } from './alert-client.ts'
import { AlertOracle } from './alert-oracle.ts'
import { BrokerClient, TOPIC, type Call } from './broker-client.ts'
import { BrokerOracle } from './broker-oracle.ts'
import { LiteOracle } from './lite-oracle.ts'
import { entryOf, type LogTime, LogTimes } from '../log-times.ts'
import { ORDER_TOPIC } from './order-client.ts'
import { OrderOracle } from './order-oracle.ts'
import type { Row } from '../../core/tables.ts'
import type { Action, ContactedMember, Workload } from '../workload.ts'

/** Large enough that a run evicts no live item, and cheaper to allocate at each start than the production sizes. */
const WINDOWS = { dedupeIdsMax: 1 << 14, requestsMax: 1 << 13, endedTransactionsMax: 1 << 12 }

/** Creates one broker machine per member, and owns the clients. */
export class BrokerWorkload implements Workload<Reply, BrokerMachine> {
  readonly #clients: readonly BrokerClient[]
  readonly #oracle = new BrokerOracle()
  readonly #order = new OrderOracle()
  readonly #alert = new AlertOracle()
  readonly #lite = new LiteOracle()
  /** Collected from every contacted member, so it contains duplicates. */
  readonly #timers: Timer[] = []
  readonly #times = new LogTimes()
  /** The call in each proposed entry, keyed by the identity of its buffer. */
  readonly #calls = new WeakMap<Uint8Array, { readonly call: Call; readonly time: LogTime }>()

  constructor(settings: { readonly clientCount: number }) {
    this.#clients = Array.from({ length: settings.clientCount }, (_, at) => new BrokerClient(at + 1))
  }

  get counts(): Readonly<Record<string, number>> {
    return {
      ...this.#oracle.counts,
      ...this.#alert.counts,
      inOrder: this.#order.delivered,
      inOrderOfAdded: this.#order.deliveredOfAdded,
      lite: this.#lite.delivered,
    }
  }

  start(rows: readonly Row[]): BrokerMachine {
    const loader = BrokerMachine.loader(WINDOWS)
    for (const [key, value] of rows) loader.add(key, value)
    const { machine, problems } = loader.finish()
    assert(problems.length === 0, 'the rows are those that were written', { problems })
    return machine
  }

  act(number: number, asked: ContactedMember<BrokerMachine>, prng: Prng): Action<Reply> | null {
    const client = this.#clients[number]
    assert(client !== undefined, 'the client exists', { number })
    const time = this.#times.at(asked)
    this.#timers.push(...asked.machine.takeEffects().timersAdded)
    this.#alert.queues = asked.machine.topic(ALERT_TOPIC)?.queues ?? this.#alert.queues
    this.#order.learn(asked.machine.topic(ORDER_TOPIC)?.queues ?? [])
    const sent = this.#order.entryOf.bind(this.#order)
    const call = client.next(asked.machine, { timers: this.#timers, sent }, time.now, prng)
    const data = entryOf(time, encodeCommand(call.command))
    this.#calls.set(data, { call, time })
    return {
      data,
      done: (outcome) => {
        if (outcome.type === 'applied') client.answered(call, outcome.replies[0])
      },
    }
  }

  observe(index: LogIndex, data: Uint8Array, replies: readonly Reply[]): void {
    if (data.byteLength === 0) return
    const known = this.#calls.get(data)
    const reply = replies[0]
    assert(known !== undefined && reply !== undefined, 'an entry is somebody’s call', { index })
    const { command, ids, part } = known.call
    this.#times.pass(known.time)
    const { now, pausedMs } = this.#times.time
    const ledMs = now - pausedMs
    if (part === undefined) this.#oracle.observe(command, reply, now, ledMs, ids)
    this.#order.observe(command, reply, ledMs, part === 'order' ? ids : null)
    this.#alert.observe(command, reply, ledMs, part === 'alert' ? ids : null)
    this.#lite.observe(command, reply, ledMs, part === 'lite' ? ids : null)
  }

  finish(machine: BrokerMachine): void {
    const faults = machine.faults()
    assert(faults.length === 0, 'the machine’s invariants hold', { faults })
    for (const client of this.#clients) {
      for (const id of client.acknowledged) {
        assert(this.#oracle.storedAt(id) !== undefined, 'an acknowledged record is in the log', { id })
      }
      for (const id of client.order.acknowledged) {
        assert(this.#order.hasStored(id), 'an acknowledged record is in the log', { id })
      }
      for (const id of client.alert.acknowledged) {
        assert(this.#alert.hasStored(id), 'an acknowledged record is in the log', { id })
      }
      for (const id of client.lite.acknowledged) {
        assert(this.#lite.hasStored(id), 'an acknowledged record is in the log', { id })
      }
    }
    this.#alert.finish(machine)
    assert(machine.timers.count === this.#oracle.waiting, 'what waits is known')
    const { open } = machine.transactionCounts
    assert(open === this.#oracle.transactions.open, 'what is open is known', { open })
    const topic = machine.topic(TOPIC)
    topic?.queues.forEach((queue, queueId) => {
      const stored = machine.queue(queue)?.nextOffset
      assert(stored === this.#oracle.lengthOf(queueId), 'each message stands once', { queueId, stored })
    })
  }
}
