/** Checks the promises of ledger elections against the committed log and the clients' own clocks. */
import { assert } from '../../../../src/base/assert.ts'
import { LEDGER_LEASE_MS_MAX } from '../../../../src/base/limits.ts'
import type { LedgerReply } from '../../../../src/broker/machine/ledger/commands.ts'
import type { WritersView } from '../../../../src/broker/machine/ledger/writers.ts'
import { ELECTED_LEDGERS, type Tenure, type WriterCall } from './ledger-writer-client.ts'

class Queue {
  /** The end of each candidate's lease, in the order of joining. */
  readonly leases = new Map<string, number>()
  writer: { readonly id: string; readonly token: number } | undefined
  /** Until then, a deletion, a deposal or a fork excuses a vacancy. */
  mayBeVacantUntil = 0
  /** Until then, a deposed writer may rely on its lease. */
  mustBeVacantUntil = 0

  remove(id: string): void {
    this.leases.delete(id)
    if (this.writer?.id === id) this.writer = undefined
  }
}

export class WriterOracle {
  readonly counts = {
    writersElected: 0,
    writersExpired: 0,
    writesFenced: 0,
    writerForks: 0,
    writersDeposed: 0,
  }
  readonly #queues = new Map(ELECTED_LEDGERS.map((name) => [name, new Queue()]))
  readonly #highestTokens = new Map<string, number>()
  #clusterId = ''

  /**
   * Checks the writers after a committed entry, and its reply if the entry is a candidate's call. Only time with a leader
   * counts against a lease, so a broker's election deposes no writer.
   */
  observe(writers: WritersView, timeWithLeader: number, call?: WriterCall, reply?: LedgerReply): void {
    for (const queue of this.#queues.values()) {
      for (const [id, end] of queue.leases) {
        if (end > timeWithLeader) continue
        if (queue.writer?.id === id) this.counts.writersExpired++
        queue.remove(id)
      }
    }
    if (call !== undefined && reply?.type !== 'refused') this.#accepted(call, timeWithLeader)
    for (const [name, queue] of this.#queues) this.#checkWriter(name, queue, writers, timeWithLeader)
    if (call !== undefined && reply !== undefined) this.#checkFencing(call, reply)
  }

  finish(tenures: readonly Tenure[]): void {
    for (const name of ELECTED_LEDGERS) {
      const held = tenures.filter((one) => one.name === name && one.startMono < one.endMono)
      let latest: Tenure | undefined
      for (const next of held.sort((one, other) => one.startMono - other.startMono)) {
        const isAlone =
          latest === undefined || latest.token === next.token || latest.endMono <= next.startMono
        assert(isAlone, 'no two clients are the writer by their own clocks', { latest, next })
        if (next.endMono > (latest?.endMono ?? 0)) latest = next
      }
    }
  }

  #accepted(call: WriterCall, time: number): void {
    const isFork = call.type === 'deposeWriters' && call.clusterId !== this.#clusterId
    if (isFork) {
      this.#clusterId = call.clusterId
      this.counts.writerForks++
    }
    for (const [name, queue] of this.#queues) {
      if (isFork || (call.type === 'deleteLedger' && call.name === name)) {
        const ends = isFork ? [time + LEDGER_LEASE_MS_MAX] : queue.leases.values()
        queue.mayBeVacantUntil = Math.max(queue.mayBeVacantUntil, ...ends)
        for (const id of queue.leases.keys()) queue.remove(id)
      } else if (call.type === 'deposeWriter' && call.name === name && call.token === queue.writer?.token) {
        queue.mustBeVacantUntil = queue.leases.get(queue.writer.id) ?? 0
        queue.mayBeVacantUntil = Math.max(queue.mayBeVacantUntil, queue.mustBeVacantUntil)
        queue.remove(queue.writer.id)
        this.counts.writersDeposed++
      } else if (call.type === 'resign' && call.name === name) {
        queue.remove(call.candidateId)
      } else if (call.type === 'campaign' && call.name === name) {
        queue.leases.set(
          call.candidateId,
          Math.max(queue.leases.get(call.candidateId) ?? 0, time + call.leaseMs),
        )
      }
    }
  }

  #checkWriter(name: string, queue: Queue, writers: WritersView, time: number): void {
    const token = writers.tokenOf(name)
    const id = writers.of(name)?.candidates[0]?.id
    const [first] = queue.leases.keys()
    const facts = { name, token, id, first, writer: queue.writer }
    if (queue.writer !== undefined) {
      assert(
        id === queue.writer.id && token === queue.writer.token,
        'a writer stays for its whole lease',
        facts,
      )
    } else if (token === 0) {
      assert(first === undefined || time < queue.mayBeVacantUntil, 'a vacancy is filled at once', facts)
    } else {
      assert(time >= queue.mustBeVacantUntil, 'no candidate wins within the lease of a deposed writer', facts)
      assert(id === first, 'candidates with a lease win in the order of joining', facts)
      assert(token > (this.#highestTokens.get(name) ?? 0), 'tokens rise', facts)
      this.#highestTokens.set(name, token)
      queue.writer = { id, token }
      this.counts.writersElected++
    }
  }

  #checkFencing(call: WriterCall, reply: LedgerReply): void {
    if (call.type !== 'append' && call.type !== 'trimLedger' && call.type !== 'campaign') return
    const code = reply.type === 'refused' ? reply.code : undefined
    if (code === 'LEDGER_NOT_FOUND') return
    const current = this.#queues.get(call.name)?.writer?.token ?? 0
    if (call.token === current || (call.token === 0 && call.type !== 'append')) {
      assert(code === undefined, 'only a stale token is fenced', { call, code })
    } else {
      assert(code === 'WRITER_FENCED', 'a write with a stale token is refused', { call, current })
      this.counts.writesFenced++
    }
  }
}
