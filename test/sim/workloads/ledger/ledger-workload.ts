/** The real ledgers on the simulated log, as a part of the broker machine, with clients that use them. */
import { assert } from '../../../../src/base/assert.ts'
import type { LogIndex } from '../../../../src/base/brand.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Reply } from '../../../../src/broker/machine/commands.ts'
import { BrokerMachine } from '../../../../src/broker/machine/index.ts'
import { LedgerMachine } from '../../../../src/broker/machine/ledger/index.ts'
import { type LedgerCall, LedgerClient, ledgerCommandOf } from './ledger-client.ts'
import { LedgerOracle } from './ledger-oracle.ts'
import { ledgerReplyOf, WriterWorkload } from './ledger-writer-workload.ts'
import { entryOf, type LogTime, LogTimes } from '../log-times.ts'
import type { Row } from '../../core/tables.ts'
import type { Action, ContactedMember, Workload } from '../workload.ts'

const KEYS_MAX = 1 << 13

export class LedgerWorkload implements Workload<Reply, BrokerMachine> {
  readonly #clients: readonly LedgerClient[]
  readonly #oracle = new LedgerOracle()
  readonly #times = new LogTimes()
  /** The ledger part of each state machine. */
  readonly #parts = new WeakMap<BrokerMachine, LedgerMachine>()
  /** The call in each proposed entry, keyed by the identity of its buffer. */
  readonly #calls = new WeakMap<Uint8Array, { readonly call: LedgerCall; readonly time: LogTime }>()
  readonly #writers = new WriterWorkload(this.#times, this.start([]), (machine) => this.#partOf(machine))

  constructor(settings: { readonly clientCount: number }) {
    this.#clients = Array.from({ length: settings.clientCount }, (_, at) => new LedgerClient(at + 1))
  }

  get counts(): Readonly<Record<string, number>> {
    return { ...this.#oracle.counts, ...this.#writers.oracle.counts }
  }

  start(rows: readonly Row[]): BrokerMachine {
    const parts: LedgerMachine[] = []
    const loader = BrokerMachine.loader(
      { dedupeIdsMax: 16, requestsMax: 16, endedTransactionsMax: 16 },
      (shared) => {
        const part = new LedgerMachine(shared, KEYS_MAX)
        parts.push(part)
        return part
      },
    )
    for (const [key, value] of rows) loader.add(key, value)
    const { machine, problems } = loader.finish()
    assert(problems.length === 0, 'the rows are those that were written', { problems })
    this.#parts.set(machine, parts[0] as LedgerMachine)
    return machine
  }

  act(number: number, asked: ContactedMember<BrokerMachine>, prng: Prng): Action<Reply> {
    const ofCandidate = this.#writers.act(asked, prng)
    if (ofCandidate !== undefined) return ofCandidate
    const client = this.#clients[number]
    assert(client !== undefined, 'the client exists', { number })
    const time = this.#times.at(asked)
    const call = client.next(this.#partOf(asked.machine), prng)
    const data = entryOf(time, ledgerCommandOf(call))
    this.#calls.set(data, { call, time })
    return {
      data,
      done: (outcome) => {
        if (outcome.type === 'applied') client.answered(call, ledgerReplyOf(outcome.replies))
        else client.failed(call, outcome.type)
      },
    }
  }

  observe(index: LogIndex, data: Uint8Array, replies: readonly Reply[]): void {
    if (data.byteLength === 0 || this.#writers.observe(data, replies)) return
    const known = this.#calls.get(data)
    assert(known !== undefined, 'an entry is somebody’s call', { index })
    this.#times.pass(known.time)
    this.#oracle.observe(known.call, ledgerReplyOf(replies), this.#times.time.now)
  }

  finish(machine: BrokerMachine): void {
    const faults = machine.faults()
    assert(faults.length === 0, 'the machine’s invariants hold', { faults })
    this.#writers.finish()
    const acknowledged = this.#clients.flatMap((client) => client.acknowledged)
    const refused = this.#clients.flatMap((client) => client.refused)
    this.#oracle.finish(this.#partOf(machine), acknowledged, refused)
  }

  #partOf(machine: BrokerMachine): LedgerMachine {
    const part = this.#parts.get(machine)
    assert(part !== undefined, 'each machine was made here')
    return part
  }
}
