/**
 * The room on the disks of the whole group, as its leader knows it. What is committed needs the disks of a majority, so
 * sends are refused before a majority is without its reserve. A member that is nearly at the end of its disk gets no more
 * of the log while the others suffice: it lives on, and goes on where it stopped when it has room again. When they do not,
 * the last part of the reserve is kept for what frees room: a follower without it takes no entries (`disk-guard.ts`), and
 * then not even retention could go on.
 */
import { rethrowInvariant } from '../../base/assert.ts'
import type { NodeId } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import type { DiskGuard } from './disk-guard.ts'
import { freesSpace } from '../machine/index.ts'

const ASK_EVERY_MS = 1_000
/** A member with less of its reserve left is spared. */
const SPARED_SHARE = 1 / 4
/** While a majority has less of its reserve left, the log takes only what frees room. */
const KEPT_SHARE = 1 / 8
const MIB = 1024 * 1024

/** The disk of a member's data folder. */
export interface DiskSpace {
  readonly freeBytes: number
  /** Sends are refused while less is free. */
  readonly reserveBytes: number
}

/** The disks of the others. */
export interface PeerSpaces {
  /** Who is in the group beside this member, as it is now. */
  peers(): readonly NodeId[]
  /** Rejects when the member does not answer, with NOT_IMPLEMENTED when its program is too old to say. */
  ask(peer: NodeId): Promise<DiskSpace>
}

export interface GroupDiskSpaceOptions {
  readonly ownId: NodeId
  readonly own: DiskGuard
  readonly spaces: PeerSpaces
  readonly voters: () => readonly NodeId[]
  readonly clock: Clock
}

const UNTOLD: DiskSpace = { freeBytes: Number.POSITIVE_INFINITY, reserveBytes: 0 }

export class GroupDiskSpace {
  readonly #options: GroupDiskSpaceOptions
  #refusal: string | null = null
  /** Rule: only with a refusal. */
  #isAtEnd = false
  #spared: ReadonlySet<NodeId> = new Set()
  /** Counts the times that this member began or ceased to lead: a round of another time changes nothing. */
  #life = 0
  #cancelTimer: () => void = () => undefined

  constructor(options: GroupDiskSpaceOptions) {
    this.#options = options
  }

  /** Why sends are refused for the sake of other members' disks; `null` when they are not. */
  get refusal(): string | null {
    return this.#refusal
  }

  /** Is what is left kept for what frees room? Whoever proposes anything else by itself waits until it is not. */
  get isAtEnd(): boolean {
    return this.#isAtEnd
  }

  /** Why a command, an encoded one, may not stand in the log now; `null` when it may. */
  refusalOf(command: { readonly chunks: readonly Uint8Array[] }): BrokerError | null {
    if (!this.#isAtEnd || freesSpace(command)) return null
    return new BrokerError('DISK_FULL', `${this.#refusal}; what is left is kept for retention`)
  }

  /** Who gets nothing more for now; never the leader itself. */
  get spared(): ReadonlySet<NodeId> {
    return this.#spared
  }

  /** Is this member one of them? */
  spares(peer: NodeId): boolean {
    return this.#spared.has(peer)
  }

  /** Throws DISK_FULL when the leader or a majority has less than its reserve. */
  requireSpace(): void {
    this.#options.own.requireSpace()
    if (this.#refusal !== null) throw new BrokerError('DISK_FULL', this.#refusal)
  }

  /** This member leads: it asks the others now and every second. */
  start(): void {
    void this.#round(++this.#life)
  }

  stop(): void {
    this.#life++
    this.#cancelTimer()
    this.#refusal = null
    this.#isAtEnd = false
    this.#spared = new Set()
  }

  async #round(life: number): Promise<void> {
    const { spaces, ownId, own, clock } = this.#options
    const known = new Map<NodeId, DiskSpace>([[ownId, own.space]])
    const ask = async (peer: NodeId): Promise<void> => {
      const space = await spaces.ask(peer).catch(untold)
      if (space !== undefined) known.set(peer, space)
    }
    await Promise.all(spaces.peers().map(ask))
    if (life !== this.#life) return
    this.#judge(known)
    this.#cancelTimer = clock.timer(ASK_EVERY_MS, () => void this.#round(life))
  }

  /** Who does not answer is counted on for nothing. */
  #judge(known: ReadonlyMap<NodeId, DiskSpace>): void {
    const { ownId, spaces } = this.#options
    const voters = this.#options.voters()
    const suffice = (share: number): boolean =>
      voters.filter((voter) => hasShare(known.get(voter), share)).length > voters.length / 2
    const without = (share: number): NodeId[] =>
      [...known].flatMap(([id, space]) => (hasShare(space, share) ? [] : [id]))
    const lowVoters = (share: number): NodeId[] => without(share).filter((id) => voters.includes(id))
    const low = lowVoters(1)
    this.#refusal = low.length === 0 || suffice(1) ? null : noRoom(low, known)
    this.#isAtEnd = lowVoters(KEPT_SHARE).length > 0 && !suffice(KEPT_SHARE)
    // Who starts again and does not answer yet would get all at once that it has no room for.
    const silent = spaces.peers().filter((id) => this.#spared.has(id) && !known.has(id))
    const spared = suffice(SPARED_SHARE) ? [...without(SPARED_SHARE), ...silent] : []
    this.#spared = new Set(spared.filter((id) => id !== ownId))
  }
}

function untold(error: unknown): DiskSpace | undefined {
  rethrowInvariant(error)
  return error instanceof BrokerError && error.code === 'NOT_IMPLEMENTED' ? UNTOLD : undefined
}

function hasShare(space: DiskSpace | undefined, share: number): boolean {
  return space !== undefined && space.freeBytes >= share * space.reserveBytes
}

function noRoom(low: readonly NodeId[], known: ReadonlyMap<NodeId, DiskSpace>): string {
  const disks = low.map((id) => {
    const { freeBytes, reserveBytes } = known.get(id) ?? UNTOLD
    return `the disk of member ${id} has ${Math.floor(freeBytes / MIB)} MiB left and keeps ${Math.floor(reserveBytes / MIB)} MiB`
  })
  return `no majority of the members has room: ${disks.join(', ')}`
}
