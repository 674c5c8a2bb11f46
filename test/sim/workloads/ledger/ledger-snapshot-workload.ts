/** Ledgers with snapshots, changing limits and moves on the simulated log. */
import { assert } from '../../../../src/base/assert.ts'
import { type LogIndex, logPosition } from '../../../../src/base/brand.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Reply } from '../../../../src/broker/machine/commands.ts'
import { type BrokerMachine, encodeCommand } from '../../../../src/broker/machine/index.ts'
import { isLedgerReply, type LedgerReply } from '../../../../src/broker/machine/ledger/commands.ts'
import { encodeLedgerCommand } from '../../../../src/broker/machine/ledger/index.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { appendOf } from '../../../support/ledger-append.ts'
import { LedgerObserver, loadLedgers } from './ledger-observer.ts'
import { type SnapshotCall, SnapshotClient } from './ledger-snapshot-client.ts'
import { SnapshotOracle } from './ledger-snapshot-oracle.ts'
import { entryOf, type LogTime, LogTimes } from '../log-times.ts'
import type { Row } from '../../core/tables.ts'
import type { Action, ContactedMember, Workload } from '../workload.ts'

/** The clocks run fast, so that leases end within a short seed. */
const CLOCK_SPEED = 5

export class SnapshotWorkload implements Workload<Reply, BrokerMachine> {
  readonly #clients: readonly SnapshotClient[]
  readonly #observer = new LedgerObserver()
  readonly #oracle = new SnapshotOracle(this.#observer)
  readonly #times = new LogTimes()
  /** Each proposed entry, keyed by the identity of its buffer. The leader's own commands have no call. */
  readonly #proposed = new WeakMap<Uint8Array, { readonly call?: SnapshotCall; readonly time: LogTime }>()
  /** The log position of the entry that a member applied last. */
  #position = logPosition(0)

  constructor(settings: { readonly clientCount: number }) {
    this.#clients = Array.from({ length: settings.clientCount }, (_, at) => new SnapshotClient(at + 1))
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#oracle.counts
  }

  start(rows: readonly Row[]): BrokerMachine {
    const { machine } = loadLedgers(rows)
    const apply = machine.apply.bind(machine)
    machine.apply = (place, data) => {
      this.#position = place.position
      return apply(place, data)
    }
    return machine
  }

  act(number: number, asked: ContactedMember<BrokerMachine>, prng: Prng): Action<Reply> {
    const client = this.#clients[number]
    assert(client !== undefined, 'the client exists', { number })
    const time = this.#times.at({ ...asked, mono: asked.mono * CLOCK_SPEED, wall: asked.wall * CLOCK_SPEED })
    const move = prng.chance(0.1) ? this.#observer.move(prng) : undefined
    const own =
      asked.machine.level < NEWEST_LEVEL ? encodeCommand({ type: 'activate', level: NEWEST_LEVEL }) : move
    if (own !== undefined) {
      const data = entryOf(time, own)
      this.#proposed.set(data, { time })
      return { data, done: () => undefined }
    }
    const call = client.next(this.#observer.ledgers, prng)
    const data = entryOf(
      time,
      call.type === 'append' ? appendOf(call.ledgerId, call.texts) : encodeLedgerCommand(call),
    )
    this.#proposed.set(data, { call, time })
    return {
      data,
      done: (outcome) => {
        if (outcome.type === 'applied') client.answered(call, ledgerReplyOf(outcome.replies))
      },
    }
  }

  observe(index: LogIndex, data: Uint8Array, replies: readonly Reply[]): void {
    this.#observer.apply(index, this.#position, data)
    if (data.byteLength === 0) return
    const known = this.#proposed.get(data)
    assert(known !== undefined, 'an applied entry was proposed', { index })
    this.#times.pass(known.time)
    if (known.call === undefined) this.#oracle.check()
    else this.#oracle.observe(known.call, ledgerReplyOf(replies), this.#times.time)
  }

  finish(machine: BrokerMachine): void {
    const faults = machine.faults()
    assert(faults.length === 0, 'the machine’s invariants hold', { faults })
    assert(machine.digests().applied.digest === this.#observer.digest, 'the members have the checked state')
  }
}

function ledgerReplyOf([reply]: readonly Reply[]): LedgerReply {
  assert(reply?.type === 'part' && isLedgerReply(reply.reply), 'ledgers answer')
  return reply.reply
}
