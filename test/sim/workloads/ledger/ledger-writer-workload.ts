/** The elections within the ledger workload, on ledgers of their own. */
import { assert } from '../../../../src/base/assert.ts'
import { logIndex, logPosition } from '../../../../src/base/brand.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Reply } from '../../../../src/broker/machine/commands.ts'
import { type BrokerMachine, encodeCommand } from '../../../../src/broker/machine/index.ts'
import { isLedgerReply, type LedgerReply } from '../../../../src/broker/machine/ledger/commands.ts'
import type { LedgersView } from '../../../../src/broker/machine/ledger/view.ts'
import { LEDGER_DEPOSE_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { type WriterCall, WriterClient, writerCommandOf } from './ledger-writer-client.ts'
import { WriterOracle } from './ledger-writer-oracle.ts'
import { entryOf, type LogTime, type LogTimes } from '../log-times.ts'
import type { Action, ContactedMember } from '../workload.ts'

const CLIENTS = 6
const SHARE_OF_CALLS = 0.35

export class WriterWorkload {
  readonly oracle = new WriterOracle()
  readonly #clients = Array.from({ length: CLIENTS }, (_, at) => new WriterClient(at))
  readonly #calls = new WeakMap<Uint8Array, { readonly call?: WriterCall; readonly time: LogTime }>()
  readonly #times: LogTimes
  /** Applies each committed entry, so that the oracle sees every writer. */
  readonly #witness: BrokerMachine
  readonly #partOf: (machine: BrokerMachine) => LedgersView
  #position = 0
  /** The time of the latest proposal. A tenure counts from then, which is no later than its answer. */
  #mono = 0

  constructor(times: LogTimes, witness: BrokerMachine, partOf: (machine: BrokerMachine) => LedgersView) {
    this.#times = times
    this.#witness = witness
    this.#partOf = partOf
  }

  /** Call it before every proposal. It returns a candidate's call for some of them. */
  act(asked: ContactedMember<BrokerMachine>, prng: Prng): Action<Reply> | undefined {
    const { machine, mono, wall } = asked
    this.#mono = mono
    const client = prng.pick(this.#clients)
    if (!client.isReady(mono) || !prng.chance(SHARE_OF_CALLS)) return undefined
    const ledgers = this.#partOf(machine)
    const time = this.#times.at(asked)
    if (machine.level < LEDGER_DEPOSE_LEVEL) {
      const activation = entryOf(time, encodeCommand({ type: 'activate', level: LEDGER_DEPOSE_LEVEL }))
      this.#calls.set(activation, { time })
      return { data: activation, done: () => undefined }
    }
    const call = client.next(ledgers, mono, wall, prng)
    const data = entryOf(time, writerCommandOf(call))
    this.#calls.set(data, { call, time })
    return {
      data,
      done: (outcome) => {
        const reply = outcome.type === 'applied' ? ledgerReplyOf(outcome.replies) : undefined
        client.ended(call, reply, ledgers, mono, this.#mono)
      },
    }
  }

  /** Call it for every committed entry with data. It returns whether the entry is a candidate's call. */
  observe(data: Uint8Array, replies: readonly Reply[]): boolean {
    const witness = this.#witness
    witness.apply({ index: logIndex(witness.appliedIndex + 1), position: logPosition(this.#position) }, data)
    this.#position += data.byteLength
    const known = this.#calls.get(data)
    if (known !== undefined) this.#times.pass(known.time)
    const { writers } = this.#partOf(witness)
    this.oracle.observe(writers, witness.timeWithLeader, known?.call, known?.call && ledgerReplyOf(replies))
    return known !== undefined
  }

  finish(): void {
    this.oracle.finish(this.#clients.flatMap(({ tenures }) => tenures))
  }
}

export function ledgerReplyOf([reply]: readonly Reply[]): LedgerReply {
  assert(reply?.type === 'part' && isLedgerReply(reply.reply), 'ledgers answer')
  return reply.reply
}
