/**
 * Tracks the leader of one other broker group. Every connection holds a long poll for its member's report, so a new
 * leader announces itself. All members are dialed while no leader is known; otherwise only the leader stays connected.
 */
import { nodeId } from '../../base/brand.ts'
import { BytesError } from '../../base/bytes.ts'
import type { KnownGroup } from '../../base/cluster/broker-groups.ts'
import { BrokerError } from '../../base/errors.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { splitEndpoint } from '../../config/config.ts'
import { supersedes } from '../../dledger/membership/cluster-lineage.ts'
import type {
  CallOptions,
  ClusterChannel,
  GroupConnection,
  GroupConnectionEvent,
} from '../../dledger/peers/index.ts'
import { frameKindOf, LINK_TO_LEADER } from '../calls/envelope.ts'
import { ChangeSignal } from '../change-signal.ts'
import type { LeaderPlace } from '../cluster.ts'
import type { GroupReachability } from './api.ts'
import { type GroupReport, type MemberAddress, WATCH_CALL } from './link-calls.ts'

/** A connection to a member that does not lead is closed after this time without a call. */
export const IDLE_MS = 10_000
const WATCH_RETRY_MS = 250
const HINTS_MAX = 16

export interface RemoteGroupOptions {
  readonly channel: Pick<ClusterChannel, 'dial'>
  readonly self: () => MemberAddress
  /** How long a group may be without a reachable leader before calls to it fail immediately. */
  readonly graceMs: number
  /** A new connection to a group was made: to its leader, or from any of its members. Calls may have been lost before it. */
  readonly connected?: (group: string, isToLeader: boolean) => void
  readonly clock: Clock
  readonly logger: Logger
}

interface MemberLink extends MemberAddress {
  readonly connection: GroupConnection
  state: 'dialing' | GroupConnectionEvent['type']
  failure: string
  /** Whether the member leads, and refused the last dial because its group does not record this one. */
  reportsRemoval: boolean
  report: GroupReport | undefined
  /** Counts the connection's events, so that a watch notices that its connection has ended. */
  epoch: number
  calls: number
  usedMono: number
}

export class RemoteGroup {
  readonly name: string
  /** Notified when the leader, the place or a connection changes. */
  readonly changes = new ChangeSignal()
  readonly #options: RemoteGroupOptions
  #known: KnownGroup
  #links: MemberLink[] = []
  /** Addresses from sources other than the log, newest last. The greeting verifies the identity of the peer. */
  #hints: readonly MemberAddress[] = []
  #leader: MemberLink | undefined
  #lastLeader: MemberLink | undefined
  #leaderlessMono: number
  #cancelGrace: (() => void) | undefined
  #place: LeaderPlace = 'nobody'
  #isOutageLogged = false
  #closedReason: string | undefined

  constructor(known: KnownGroup, options: RemoteGroupOptions) {
    this.name = known.name
    this.#known = known
    this.#options = options
    this.#leaderlessMono = options.clock.mono()
    this.#startGrace()
    this.#update()
  }

  /** `nobody` while a leader can be expected soon, and `never` after that. */
  get place(): LeaderPlace {
    return this.#place
  }

  get leaderReport(): GroupReport | undefined {
    return this.#leader?.report
  }

  /** The error text of a call that finds no leader. */
  get outage(): string {
    return `broker group "${this.name}" is unavailable: ${this.#cause()}`
  }

  get reachability(): GroupReachability {
    const leader = this.#leader
    return {
      group: this.name,
      isAvailable: this.#place !== 'never',
      leaderId: leader?.id ?? 0,
      term: Math.max(0, ...this.#links.map(({ report }) => report?.term ?? 0)),
      leaderlessMs: leader === undefined ? Math.round(this.#options.clock.mono() - this.#leaderlessMono) : 0,
      cause: leader === undefined ? this.#cause() : '',
      reportsRemoval:
        leader === undefined &&
        this.#closedReason === undefined &&
        this.#failedLink()?.reportsRemoval === true,
      usesTls: leader?.connection.isTls === true,
    }
  }

  /** Follows the log. Rule: the cluster id is the same or a successor, which the open connections may have reached. */
  setKnown(known: KnownGroup): void {
    const isRecovered = known.clusterId !== this.#known.clusterId
    this.#known = known
    if (isRecovered)
      this.#drop((link) => link.report?.clusterId !== known.clusterId, 'its group was recovered')
    this.#update()
  }

  /** Adds addresses to try while no leader is known. */
  hint(members: readonly MemberAddress[]): void {
    const older = this.#hints.filter((hint) => members.every(({ id }) => id !== hint.id))
    this.#hints = [...older, ...members].slice(-HINTS_MAX)
    this.#update()
  }

  /** A member of the group has connected to this one, so the group may be back: calls wait for it again. */
  heardFrom(): void {
    this.#options.connected?.(this.name, false)
    if (this.#leader !== undefined || this.#closedReason !== undefined) return
    this.#startGrace()
    for (const link of this.#links) {
      if (link.state === 'unreached') link.state = 'dialing'
      link.connection.kick()
    }
    this.#update()
  }

  /** Calls the leader. Throws NO_LEADER, outcome `none`, if none is connected. */
  callLeader(kind: number, body: readonly Uint8Array[], options: CallOptions): Promise<Uint8Array> {
    return this.#call(this.#leader, kind, body, options)
  }

  /** Calls member `id`; without one, the leader or else any member. Throws NO_LEADER, outcome `none`, if not connected. */
  callMember(
    id: number | undefined,
    kind: number,
    body: readonly Uint8Array[],
    options: CallOptions,
  ): Promise<Uint8Array> {
    const link =
      id === undefined
        ? (this.#leader ?? this.#links.find(isUp))
        : this.#links.find((one) => one.id === id && isUp(one))
    if (link !== undefined || id === undefined) return this.#call(link, kind, body, options)
    return Promise.reject(
      new BrokerError('NO_LEADER', `member ${id} of broker group "${this.name}" is not reachable`),
    )
  }

  /** Dials member `id` if necessary. True until the outcome of the first attempt is known. */
  isDialing(id: number): boolean {
    for (const address of this.#addresses()) if (address.id === id) this.#dial(address)
    const links = this.#links.filter((link) => link.id === id)
    for (const link of links) link.usedMono = this.#options.clock.mono()
    return !links.some(isUp) && links.some(({ state }) => state === 'dialing')
  }

  /** Closes the connections that are no longer needed. Call it periodically. */
  prune(): void {
    const idleMono = this.#options.clock.mono() - IDLE_MS
    const leader = this.#leader
    const needed = leader === undefined ? this.#addresses() : [leader]
    const isIdle = (link: MemberLink): boolean => link.calls === 0 && link.usedMono <= idleMono
    this.#drop((link) => isIdle(link) && !needed.some((one) => isSame(one, link)), 'it is idle')
  }

  /** Calls in flight end with outcome `unknown`, and later ones with `none`. */
  close(reason: string): void {
    this.#closedReason = reason
    this.#cancelGrace?.()
    this.#drop(() => true, reason)
    this.#leader = undefined
    this.#place = 'never'
    this.changes.notify()
  }

  async #call(
    link: MemberLink | undefined,
    kind: number,
    body: readonly Uint8Array[],
    options: CallOptions,
  ): Promise<Uint8Array> {
    if (link === undefined)
      throw new BrokerError('NO_LEADER', this.outage, { detail: 'other-group-unavailable' })
    link.calls++
    try {
      return await link.connection.call(kind, body, options)
    } finally {
      link.calls--
    }
  }

  #addresses(): MemberAddress[] {
    if (this.#closedReason !== undefined) return []
    return [
      ...this.#known.members,
      ...this.#hints,
      ...this.#links.flatMap(({ report }) => report?.members ?? []),
    ]
  }

  #dial({ id, peer }: MemberAddress): void {
    const address = splitEndpoint(peer)
    if (address === undefined || id === 0 || this.#links.some((link) => link.id === id && link.peer === peer))
      return
    const { channel, clock } = this.#options
    const connection = channel.dial(this.#known, { id: nodeId(id), ...address }, (event) =>
      this.#connectionChanged(link, event),
    )
    const link: MemberLink = {
      id,
      peer,
      connection,
      state: 'dialing',
      failure: '',
      reportsRemoval: false,
      report: undefined,
      epoch: 0,
      calls: 0,
      usedMono: clock.mono(),
    }
    this.#links.push(link)
  }

  #drop(isDropped: (link: MemberLink) => boolean, reason: string): void {
    const dropped = this.#links.filter(isDropped)
    this.#links = this.#links.filter((link) => !dropped.includes(link))
    for (const link of dropped) {
      link.epoch++
      link.connection.close(reason)
    }
  }

  #connectionChanged(link: MemberLink, event: GroupConnectionEvent): void {
    link.state = event.type
    link.failure = event.type === 'up' ? '' : event.reason
    link.reportsRemoval = event.type === 'refused' && event.code === 'group-removed'
    link.report = undefined
    link.epoch++
    if (event.type === 'up') void this.#watch(link)
    this.#update()
    this.changes.notify()
  }

  async #watch(link: MemberLink): Promise<void> {
    const { epoch } = link
    for (let seen = 0; link.epoch === epoch;) {
      try {
        const request = WATCH_CALL.request.encode({ version: seen, from: this.#options.self() })
        const kind = frameKindOf(WATCH_CALL.address, false)
        const reply = await link.connection.call(kind, request, { timeoutMs: WATCH_CALL.timeoutMs })
        if (link.epoch !== epoch) return
        const { version, report } = WATCH_CALL.reply.decode(reply)
        seen = version
        link.report = report
        this.#update()
      } catch (error) {
        if (!(error instanceof BrokerError || error instanceof BytesError)) throw error
        if (link.epoch !== epoch) return
        await new Promise<void>((resolve) => void this.#options.clock.timer(WATCH_RETRY_MS, resolve))
      }
    }
  }

  /** The member that claims leadership, unless another one leads a later term or belongs to a successor cluster. */
  #findLeader(): MemberLink | undefined {
    const isOutdated = (report: GroupReport): boolean =>
      supersedes(this.#known.clusterId, report.clusterId) ||
      this.#links.some(({ report: other }) => other !== undefined && isLater(other, report))
    const leaders = this.#links.filter(({ report }) => report?.isLeading === true && !isOutdated(report))
    // Two addresses can lead to the same member.
    return leaders.find((link) => link === this.#leader) ?? leaders[0]
  }

  #update(): void {
    if (this.#closedReason !== undefined) return
    const previous = this.#leader
    const leader = this.#findLeader()
    this.#leader = leader
    if (leader === undefined) {
      if (previous !== undefined) {
        this.#leaderlessMono = this.#options.clock.mono()
        this.#startGrace()
      }
      for (const address of this.#addresses()) this.#dial(address)
    } else if (leader !== previous) this.#follow(leader)
    const isDown = this.#cancelGrace === undefined || this.#links.every(({ state }) => state === 'unreached')
    const place = leader !== undefined ? 'elsewhere' : isDown ? 'never' : 'nobody'
    if (place === this.#place && leader === previous) return
    this.#place = place
    this.#logOutage()
    this.changes.notify()
  }

  /** A leader that steps down still answers its calls, so they are abandoned only when another one is known. */
  #follow(leader: MemberLink): void {
    this.#cancelGrace?.()
    this.#cancelGrace = undefined
    const deposed = this.#lastLeader
    this.#lastLeader = leader
    this.#options.connected?.(this.name, true)
    if (deposed === undefined || deposed.id === leader.id) return
    const reason = `member ${deposed.id} no longer leads broker group "${this.name}"`
    deposed.connection.abandonCalls(LINK_TO_LEADER, reason)
  }

  #startGrace(): void {
    this.#cancelGrace?.()
    this.#cancelGrace = this.#options.clock.timer(this.#options.graceMs, () => {
      this.#cancelGrace = undefined
      this.#update()
    })
  }

  #logOutage(): void {
    const { logger } = this.#options
    if (this.#place === 'never' && !this.#isOutageLogged) {
      logger.warn({ brokerGroup: this.name, cause: this.#cause() }, PHRASES.groupUnavailable)
    } else if (this.#place === 'elsewhere' && this.#isOutageLogged) {
      logger.info({ brokerGroup: this.name }, PHRASES.groupAvailable)
    }
    if (this.#place !== 'nobody') this.#isOutageLogged = this.#place === 'never'
  }

  #failedLink(): MemberLink | undefined {
    return (
      this.#links.find(({ reportsRemoval }) => reportsRemoval) ??
      this.#links.find(({ state }) => state === 'refused') ??
      this.#links.find(({ failure }) => failure !== '')
    )
  }

  #cause(): string {
    if (this.#closedReason !== undefined) return this.#closedReason
    const failed = this.#failedLink()
    const detail = failed === undefined ? '' : ` (member ${failed.id} at ${failed.peer}: ${failed.failure})`
    return `${this.#links.some(isUp) ? 'no reachable member leads' : 'no member is connected'}${detail}`
  }
}

function isUp({ state }: MemberLink): boolean {
  return state === 'up'
}

function isSame(one: MemberAddress, other: MemberAddress): boolean {
  return one.id === other.id && one.peer === other.peer
}

function isLater(one: GroupReport, other: GroupReport): boolean {
  if (one.clusterId !== other.clusterId) return supersedes(one.clusterId, other.clusterId)
  // A candidate that is cut off from its group can have a later term than the leader.
  return one.isLeading && one.term > other.term
}
