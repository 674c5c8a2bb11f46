/**
 * The leader's view of free disk space across the group. A commit needs the disks of a majority, so sends are refused
 * unless a majority has its reserve. While the others form a majority, a member with a nearly full disk is spared: it
 * gets no more entries, stays up, and catches up when it has space again. Otherwise the last part of the reserve is
 * kept for commands that free space. A leader without its reserve hands over to a member that has space.
 */
import { assert, rethrowInvariant } from '../../../base/assert.ts'
import type { NodeId } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { Clock } from '../../../base/ports.ts'
import { repeat, type Repeater } from '../../../base/tasks/repeat.ts'
import { MIB } from '../../../base/units.ts'
import { type DiskGuard, LAST_SHARE, roomOf, SPARED_SHARE } from './disk-guard.ts'
import type { EncodedCommand } from '../../../dledger/replication/proposals.ts'
import { freesSpace, isCopy } from '../../machine/index.ts'
import { sharedPauseMs, SLOW_ROUND_MS } from '../../shared-rounds.ts'

/** While entries are appended or a limit is near. Otherwise the slow round asks. */
const ASK_EVERY_MS = 1_000
/** The polls after an entry. The first can begin at once, so with fewer each entry of a slow writer would start its own. */
const ACTIVE_POLLS = 2
/** Unless a majority has this share of its reserve free, the log accepts only commands that free space. */
const CRITICAL_SHARE = 1 / 8
/** A member needs this share of its reserve to be handed the leadership. The surplus prevents repeated handovers. */
const SUCCESSOR_SHARE = 9 / 8
/** The same if the leader's disk is scarce, where it could not store the copies that free space. */
const RESCUER_SHARE = 1 / 2
/** Below this share of the reserve, retention stops waiting for standbys, so it frees space before sends are refused. */
const SURPLUS_SHARE = 2
/** A disk is short if it has less than this share of its size free above the reserve, or less than the reserve again. */
const HEADROOM_SHARE = 1 / 32
/** Between polls, the members' space is estimated again whenever the log has grown by this share of the reserve. */
const ESTIMATE_SHARE = 1 / 64

/** The disk of a member's data directory. */
export interface DiskSpace {
  readonly freeBytes: number
  /** Sends are refused while less is free. */
  readonly reserveBytes: number
  /** The member would refuse a handover, which blocks proposals until it times out. */
  readonly isStopping?: boolean
  /** The floor that the member has applied, the start of its log, and that start plus the size of the log. */
  readonly log?: { readonly floor: number; readonly start: number; readonly end: number }
}

/** The copies that the leader and a majority can store, and the member that limits them. */
export interface DiskRoom {
  readonly member: NodeId
  readonly bytes: number
}

/** The disk space of the other members. */
export interface PeerSpaces {
  /** The other current members. */
  peers(): readonly NodeId[]
  /** Rejects if the member does not answer. */
  ask(peer: NodeId): Promise<DiskSpace>
}

export interface GroupDiskSpaceOptions {
  readonly ownId: NodeId
  readonly own: DiskGuard
  readonly spaces: PeerSpaces
  readonly voters: () => readonly NodeId[]
  readonly isStandby?: ((peer: NodeId) => boolean) | undefined
  readonly clock: Clock
}

/** What status and metrics read of a `GroupDiskSpace`. */
export type GroupDiskSpaceState = Pick<
  GroupDiskSpace,
  'refusal' | 'isReserveExhausted' | 'spared' | 'spareBytes' | 'poll'
>

const UNREPORTED: DiskSpace = { freeBytes: Number.POSITIVE_INFINITY, reserveBytes: 0 }

export class GroupDiskSpace {
  readonly health = null
  readonly #options: GroupDiskSpaceOptions
  /** The members that answered the latest poll, and the growth of the log that their figures do not include. */
  #known: ReadonlyMap<NodeId, DiskSpace> = new Map()
  #appendedBytes = 0
  /** The latest answer of each standby. No poll waits for one. */
  readonly #standbySpaces = new Map<NodeId, DiskSpace | undefined>()
  #refusal: string | null = null
  /** Rule: only with a refusal. */
  #isReserveExhausted = false
  #spared: ReadonlySet<NodeId> = new Set()
  /** `undefined` until this leader has polled the members. */
  #unfitToLead: ReadonlySet<NodeId> | undefined
  /** Incremented at each leadership change, so that the result of a stale round is discarded. */
  #epoch = 0
  readonly #polls: Repeater
  /** The polls that still come at the full rate because an entry was appended. */
  #activePolls = 0
  /** The next poll is that of the slow round. */
  #isResting = false

  constructor(options: GroupDiskSpaceOptions) {
    this.#options = options
    const pauseMs = (): number => {
      this.#isResting = !this.#isWatchful()
      return sharedPauseMs(options.clock, this.#isResting ? SLOW_ROUND_MS : ASK_EVERY_MS)
    }
    options.own.onChecked(() => {
      if (this.#isResting && this.#isWatchful()) this.#polls.poke()
    })
    this.#polls = repeat(options.clock, pauseMs, async (isCurrent) => {
      this.#isResting = false
      this.#activePolls = Math.max(0, this.#activePolls - 1)
      const known = await this.poll()
      if (isCurrent()) this.#evaluate(known)
    })
  }

  /** Why sends are refused because of the group's disks; `null` if they are not. */
  get refusal(): string | null {
    return this.#refusal
  }

  /** Whether only commands that free space are accepted. Other background jobs pause meanwhile. */
  get isReserveExhausted(): boolean {
    return this.#isReserveExhausted
  }

  /** The error for a command that must not enter the log now; otherwise `null`. */
  refusalOf(command: EncodedCommand): BrokerError | null {
    const { own } = this.#options
    if (this.#isReserveExhausted && !freesSpace(command))
      return new BrokerError('DISK_FULL', `${this.#refusal}; the remaining space is reserved for retention`)
    const isInLastReserve = own.low && !hasShare(own.space, LAST_SHARE)
    if (isInLastReserve && (!freesSpace(command) || command.size > roomOf(own.space))) {
      const message = `the leader's disk has ${Math.floor(own.space.freeBytes / MIB)} MiB left; the remaining space is reserved for retention`
      return new BrokerError('DISK_FULL', message)
    }
    if (!isCopy(command)) return null
    // A step has checked its room, but other entries and other files can take that room meanwhile.
    const { member, bytes } = this.#roomIn(this.#estimate())
    if (command.size <= bytes) return null
    return new BrokerError('DISK_FULL', `the disk of member ${member} has no room for copies of old messages`)
  }

  /** Called for each entry that this leader appends. */
  appended(bytes: number): void {
    const { own } = this.#options
    own.appended(bytes)
    this.#appendedBytes += bytes
    this.#activePolls = ACTIVE_POLLS
    if (this.#isResting) this.#polls.poke()
    const { reserveBytes } = own.space
    if (this.#known.size > 0 && reserveBytes > 0 && this.#appendedBytes > ESTIMATE_SHARE * reserveBytes)
      this.#evaluate(this.#estimate())
  }

  /** The members that currently get no entries. Never includes the leader. */
  get spared(): ReadonlySet<NodeId> {
    return this.#spared
  }

  /**
   * The leader if it lacks its reserve, and the other members unless they are known to have space and to stay up. A
   * follower leaves the choice to its leader.
   */
  get unfitToLead(): ReadonlySet<NodeId> {
    return this.#unfitToLead ?? new Set(this.#options.spaces.peers())
  }

  spares(peer: NodeId): boolean {
    return this.#spared.has(peer)
  }

  /** DISK_FULL when the leader or a majority has less than its reserve; otherwise `null`. */
  writeRefusal(): BrokerError | null {
    const own = this.#options.own.writeRefusal()
    return own ?? (this.#refusal === null ? null : new BrokerError('DISK_FULL', this.#refusal))
  }

  /** Whether there is no `writeRefusal`. */
  get hasSpace(): boolean {
    return !this.#options.own.low && this.#refusal === null
  }

  /** Whether this member and the voters that answer are well above their reserves. */
  get hasSurplus(): boolean {
    return this.#voterSpaces.every((space) => hasShare(space, SURPLUS_SHARE))
  }

  /** What the fullest of these disks can take before it is short; negative if it is. The segments below a peer's floor count as free. */
  get spareBytes(): number {
    const headroomBytes = HEADROOM_SHARE * this.#options.own.space.totalBytes
    const spare = this.#voterSpaces.map(({ freeBytes, reserveBytes, log }) => {
      const undeletedBytes = Math.max(0, (log?.floor ?? 0) - (log?.start ?? 0))
      return freeBytes + undeletedBytes - reserveBytes - Math.max(reserveBytes, headroomBytes)
    })
    return Math.min(...spare)
  }

  get #voterSpaces(): DiskSpace[] {
    const { own, ownId, voters } = this.#options
    return [own.space, ...voters().flatMap((id) => (id === ownId ? [] : (this.#known.get(id) ?? [])))]
  }

  /** Asks the members now. */
  async room(): Promise<DiskRoom> {
    const epoch = this.#epoch
    await this.#options.own.currentSpace()
    const known = await this.poll()
    if (epoch === this.#epoch && this.#known.size > 0) this.#evaluate(known)
    return this.#roomIn(known)
  }

  /** A minority without room does not hold the group back: it stops replicating, and learns the floor from its peers. */
  #roomIn(known: ReadonlyMap<NodeId, DiskSpace>): DiskRoom {
    const { ownId, own } = this.#options
    const voters = this.#options.voters()
    const leader = { member: ownId, bytes: roomOf(own.space) }
    return [...known]
      .filter(([member]) => voters.includes(member) && !this.#spared.has(member))
      .map(([member, space]) => ({ member, bytes: roomOf(space) }))
      .sort((one, other) => other.bytes - one.bytes)
      .slice(0, Math.floor(voters.length / 2) + 1)
      .reduce((least, room) => (room.bytes < least.bytes ? room : least), leader)
  }

  /** Whether entries are appended, or any member is silent, stopping or near its reserve. */
  #isWatchful(): boolean {
    const { own, spaces } = this.#options
    const isCalm = (space: DiskSpace | undefined): boolean =>
      hasShare(space, SURPLUS_SHARE) && space?.isStopping !== true
    return (
      this.#activePolls > 0 ||
      !isCalm(own.space) ||
      !spaces.peers().every((id) => isCalm(this.#known.get(id)))
    )
  }

  #estimate(): Map<NodeId, DiskSpace> {
    const { ownId, own } = this.#options
    const spaces = new Map<NodeId, DiskSpace>()
    for (const [id, space] of this.#known) {
      const writtenBytes = this.#spared.has(id) ? 0 : this.#appendedBytes
      spaces.set(id, { ...space, freeBytes: Math.max(0, space.freeBytes - writtenBytes) })
    }
    return spaces.set(ownId, own.space)
  }

  /** Called when this member becomes the leader. Polls the other members now, and then periodically. */
  start(): void {
    this.#epoch++
    this.#polls.startNow()
  }

  stop(): void {
    this.#epoch++
    this.#polls.stop()
    this.#isResting = false
    this.#known = new Map()
    this.#standbySpaces.clear()
    this.#refusal = null
    this.#isReserveExhausted = false
    this.#spared = new Set()
    this.#unfitToLead = undefined
  }

  /** Asks the members now. Those that do not answer are left out. */
  async poll(): Promise<Map<NodeId, DiskSpace>> {
    const { spaces, ownId, own, isStandby } = this.#options
    const known = new Map<NodeId, DiskSpace>([[ownId, own.space]])
    const ask = async (peer: NodeId): Promise<void> => {
      const answer = spaces.ask(peer).catch((error: unknown) => void rethrowInvariant(error))
      const isAwaited = isStandby?.(peer) !== true
      if (!isAwaited) void answer.then((space) => this.#standbySpaces.set(peer, space))
      const space = isAwaited ? await answer : this.#standbySpaces.get(peer)
      if (space !== undefined) known.set(peer, space)
    }
    await Promise.all(spaces.peers().map(ask))
    return known.set(ownId, own.space)
  }

  /** A member that did not answer does not count toward a majority. */
  #evaluate(known: ReadonlyMap<NodeId, DiskSpace>): void {
    const { ownId, spaces } = this.#options
    const voters = this.#options.voters()
    assert(known.has(ownId), 'the leader knows its own space')
    this.#known = known
    this.#appendedBytes = 0
    const suffice = (share: number): boolean =>
      voters.filter((voter) => hasShare(known.get(voter), share)).length > voters.length / 2
    const without = (share: number): NodeId[] =>
      [...known].flatMap(([id, space]) => (hasShare(space, share) ? [] : [id]))
    const lowVoters = (share: number): NodeId[] => without(share).filter((id) => voters.includes(id))
    const low = lowVoters(1)
    this.#refusal = low.length === 0 || suffice(1) ? null : noRoom(low, known)
    this.#isReserveExhausted = lowVoters(CRITICAL_SHARE).length > 0 && !suffice(CRITICAL_SHARE)
    assert(!this.#isReserveExhausted || this.#refusal !== null, 'sends stop before the reserve is exhausted')
    // A silent member stays spared, or after a restart it would get a backlog that it has no space for.
    const silent = spaces.peers().filter((id) => this.#spared.has(id) && !known.has(id))
    const spared = suffice(SPARED_SHARE) ? [...without(SPARED_SHARE), ...silent] : []
    this.#spared = new Set(spared.filter((id) => id !== ownId))
    const successorShare = hasShare(known.get(ownId), SPARED_SHARE) ? SUCCESSOR_SHARE : RESCUER_SHARE
    const isUnfit = (id: NodeId): boolean =>
      known.get(id)?.isStopping === true || !hasShare(known.get(id), id === ownId ? 1 : successorShare)
    this.#unfitToLead = new Set([ownId, ...spaces.peers()].filter(isUnfit))
  }
}

function hasShare(space: DiskSpace | undefined, share: number): boolean {
  return space !== undefined && space.freeBytes >= share * space.reserveBytes
}

function noRoom(low: readonly NodeId[], known: ReadonlyMap<NodeId, DiskSpace>): string {
  const disks = low.map((id) => {
    const { freeBytes, reserveBytes } = known.get(id) ?? UNREPORTED
    return `the disk of member ${id} has ${Math.floor(freeBytes / MIB)} MiB left and keeps ${Math.floor(reserveBytes / MIB)} MiB`
  })
  return `no majority of the members has room: ${disks.join(', ')}`
}

/** The rejection handler for a write that its caller can do without. */
export function ignoreDiskFull(error: unknown): void {
  if (!(error instanceof BrokerError) || error.code !== 'DISK_FULL') throw error
}
