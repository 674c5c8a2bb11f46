/**
 * Measures how far each standby is behind: the age of the oldest committed command that it has not made durable. The time of
 * its last entry would not do, because that grows on an idle group and jumps at the first send after a pause.
 *
 * Raft forgets a peer's position at each election, and an absent standby cannot report it again. So the voters exchange the
 * positions with the leader and keep them in memory. A position that no voter remembers is unknown.
 */
import { z } from 'zod'
import { logIndex } from '../../../base/brand.ts'
import { asBrokerError } from '../../../base/health/defects.ts'
import type { Clock } from '../../../base/ports.ts'
import { NOTHING_DUE, repeat, type Repeater } from '../../../base/tasks/repeat.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import { timesOf } from '../../../broker/api/state.ts'
import type { LogStore } from '../../../dledger/log/log-store.ts'
import { isStandby, type KnownMembers } from '../../../dledger/membership/known-members.ts'
import type { Call } from '../../../routing/calls/call.ts'
import type { Calls } from '../../../routing/calls/calls.ts'
import { json } from '../../../routing/calls/codecs.ts'
import { FIELDS_TO_FIELDS } from '../../../routing/calls/sizes.ts'

const ROUND_EVERY_MS = 500
/** Bounds the search for a command among the empty entries of elections. The next round continues it. */
const READS_PER_ROUND_MAX = 64

interface Position {
  readonly id: number
  /** The standby has every command up to this committed entry. */
  readonly index: number
  /** The log time of the next entry plus all steps back. It is kept because retention may delete that entry. */
  readonly nextMs?: number | undefined
}

const POSITIONS = json(
  z.array(z.object({ id: z.int(), index: z.int().min(0), nextMs: z.number().optional() })),
)

const EXCHANGE: Call<Position[], Position[]> = {
  name: 'exchangeStandbyPositions',
  address: { envelope: 'link', id: 119 },
  bytesMax: FIELDS_TO_FIELDS,
  request: POSITIONS,
  reply: POSITIONS,
  target: 'member',
  permission: 'peer',
  repeatable: true,
  timeoutMs: 1_000,
}

export interface RecoveryPointOptions {
  readonly group: string
  readonly ownId: number
  readonly members: Pick<KnownMembers, 'members'>
  readonly broker: Pick<Broker, 'log' | 'time'>
  readonly store: Pick<LogStore, 'base' | 'readBody'>
  readonly calls: Pick<Calls, 'serve' | 'toMember'>
  readonly clock: Clock
}

export class RecoveryPoint {
  /** A group without standbys has no rounds. Call `wake` when the members have changed. */
  readonly rounds: Repeater
  readonly #options: RecoveryPointOptions
  readonly #positions = new Map<number, Position>()
  #behindMs = new Map<number, number | undefined>()

  constructor(options: RecoveryPointOptions) {
    this.#options = options
    this.rounds = repeat(
      options.clock,
      () => this.#pauseMs(),
      () => this.#round(),
    )
    options.calls.serve(EXCHANGE, (positions, _signal, from) => {
      if (from.group !== options.group) return []
      for (const position of positions) this.#merge(position)
      this.rounds.wake()
      return [...this.#positions.values()]
    })
  }

  /** The latest measurement of a standby; `undefined` if its position is unknown or this member does not lead. */
  behindMs(id: number): number | undefined {
    return this.#options.broker.log.leading ? this.#behindMs.get(id) : undefined
  }

  #pauseMs(): number | typeof NOTHING_DUE {
    const hasRecords = this.#positions.size > 0 || this.#behindMs.size > 0
    return hasRecords || this.#options.members.members.some(isStandby) ? ROUND_EVERY_MS : NOTHING_DUE
  }

  async #round(): Promise<void> {
    const { members, broker, ownId, calls } = this.#options
    const standbys: number[] = members.members.filter(isStandby).map(({ id }) => id)
    for (const id of this.#positions.keys()) if (!standbys.includes(id)) this.#positions.delete(id)
    const measured = new Map<number, number | undefined>()
    const { leader } = broker.log.role
    if (broker.log.leading) {
      for (const id of standbys) measured.set(id, await this.#measure(id).catch(unknown))
    } else if (standbys.length > 0 && leader !== 0 && !standbys.includes(ownId)) {
      const known = await calls.toMember(EXCHANGE, leader, [...this.#positions.values()]).catch(unknown)
      for (const position of known ?? []) this.#merge(position)
    }
    this.#behindMs = measured
  }

  async #measure(id: number): Promise<number | undefined> {
    const { broker, store } = this.#options
    const { peers, commitIndex } = broker.log.status
    const nowMs = broker.time.now() + broker.time.setBackMs
    const matchIndex = peers.find(({ peer }) => peer === id)?.matchIndex ?? 0
    if (matchIndex > 0) this.#merge({ id, index: Math.min(matchIndex, commitIndex) })
    for (let reads = 0; reads < READS_PER_ROUND_MAX; reads++) {
      const { index, nextMs } = this.#positions.get(id) ?? {}
      if (nextMs !== undefined) return Math.max(0, Math.round(nowMs - nextMs))
      if (index === undefined || index < store.base.index) return undefined
      if (index >= commitIndex) return 0
      const times = timesOf(await store.readBody(logIndex(index + 1)))
      this.#merge(times ? { id, index, nextMs: times.stampMs + times.setBackMs } : { id, index: index + 1 })
    }
    return undefined
  }

  #merge(position: Position): void {
    const { index = -1, nextMs } = this.#positions.get(position.id) ?? {}
    if (position.index > index || (position.index === index && nextMs === undefined))
      this.#positions.set(position.id, position)
  }
}

/** The next round repeats a failed read or call. Only a defect is reported. */
function unknown(error: unknown): undefined {
  asBrokerError(error)
  return undefined
}
