/**
 * Converts the steps of a trace into events. The log holds commands, not their results, so the conversion repeats the rules
 * of `apply` as far as one message allows: a message is delivered if it is new to the group or visible again, and acks,
 * changes and renewals count only for its current delivery.
 */
import { unreachable } from '../../base/assert.ts'
import { reconsumeTimesOf } from '../classic/retry-message.ts'
import type { Settlement } from '../machine/amqp/operations.ts'
import type { GroupId } from '../machine/commands.ts'
import { attemptOf } from '../machine/consume/claims/delivery-number.ts'
import { hex, type TimedStep } from './trace-steps.ts'

/** The events in the history of a message. */
export type TraceEventType =
  | 'delivered'
  /** A retried receive got it again, as the same delivery. */
  | 'repeated'
  | 'acked'
  | 'changed'
  | 'renewed'
  | 'released'
  /** A JMS consumer returned the message and used an attempt, as in a rollback. */
  | 'failed'
  /** A JMS consumer refused the message, which then becomes a dead letter. */
  | 'rejected'
  /** Its time to live expired before it was sent to a client. */
  | 'expired'
  | 'dead'
  /** The group's offset in the queue was reset, so it may get the message again. */
  | 'reset'
  /** A classic or pulling group stored an offset past the message, or past its retry. */
  | 'committed'
  /** A classic consumer sent it back, and gets it again through `%RETRY%group`. */
  | 'sentBack'
  /** Its sender repeated it, and the repeat was not stored. The event belongs to no group. */
  | 'deduplicated'

/** One event, in log time. */
export interface TraceEvent {
  readonly type: TraceEventType
  readonly atMs: number
  /** Negative for an AMQP link whose group is unknown. */
  readonly groupId: GroupId
  readonly attempt: number
  /** A hash of the client id or the id of an AMQP connection, as 16 hexadecimal digits. Empty if no client is involved. */
  readonly client: string
  /** When the message becomes visible again after this event; 0 if not applicable. */
  readonly visibleAtMs: number
}

type Step<Type extends TimedStep['type']> = TimedStep & { readonly type: Type }

/** A delivery, as reconstructed from the log. */
interface Held {
  attempt: number
  /** When the message becomes visible, on the `timeWithLeader` clock; infinite while an AMQP connection holds the message. */
  visibleAtMs: number
  readonly client: string
  readonly request: string
  /** The event of a JMS transaction or an expired lease. If the delivery continues, `apply` has refused that command. */
  unconfirmed?: TraceEvent | undefined
  /** The delivery has lost its holder, so no late acknowledgement or change applies to it. */
  isReleased?: boolean
  /** The event of a first claim that no later command has confirmed. `apply` refuses an early claim whose prediction was wrong. */
  doubtful?: TraceEvent | undefined
}

const EVENTS_OF_OUTCOMES: Readonly<Record<Settlement['outcome'], TraceEventType>> = {
  accept: 'acked',
  release: 'released',
  excuse: 'released',
  fail: 'failed',
  reject: 'rejected',
}

interface HistoryOptions {
  readonly isRedriven: boolean
  /** 0 without a time to live. */
  readonly expiresAtMs: number
  readonly groupsOfLinks: ReadonlyMap<number, GroupId> | undefined
}

/** Replays the steps of one location, and appends to the events that all locations of the message share. */
export class LocationHistory {
  readonly #events: TraceEvent[]
  readonly #options: HistoryOptions
  readonly #held = new Map<GroupId, Held>()
  /** The attempt that was acked last. */
  readonly #acked = new Map<GroupId, number>()
  /** The groups that have claimed the message in order. */
  readonly #ordered = new Set<GroupId>()
  #nowMs = 0
  #timeWithLeader = 0

  constructor(events: TraceEvent[], options: HistoryOptions) {
    this.#events = events
    this.#options = options
  }

  replay(step: TimedStep): void {
    this.#nowMs = step.stampMs
    this.#timeWithLeader = step.stampMs + step.setBackMs - step.pausedMs
    switch (step.type) {
      case 'claimed':
        return this.#claimed(step)
      case 'acked':
      case 'expired':
      case 'forwardedDead':
      case 'changed':
      case 'renewed':
      case 'released':
        return this.#actOnDelivery(step)
      case 'repeated':
        for (const [groupId, held] of this.#inFlight())
          if (held.request === hex(step.request)) this.#hide('repeated', groupId, held, step.invisibleMs)
        return
      case 'clientLeft':
        for (const [groupId, held] of this.#inFlight())
          if (held.client === hex(step.client) && (step.groupId ?? groupId) === groupId)
            this.#release('released', groupId, held, true)
        return
      case 'dead':
        return this.#end('dead', step.groupId)
      case 'reset':
        return this.#reset(step.groupId)
      case 'handedOver':
        return this.#handedOver(step)
      case 'offsetStored':
        return this.#event('committed', step.groupId)
      case 'requeued':
        return this.#sentBack(step)
      case 'deduplicated':
        return this.#event('deduplicated', 0)
      case 'granted':
      case 'dropped':
        return this.#taken(step)
      case 'settled':
        return this.#settled(step)
      case 'disconnected':
        for (const [groupId, held] of this.#inFlight()) {
          if (held.client !== clientOf(step)) continue
          this.#release('released', groupId, held, step.isLost)
          if (step.isLost) held.unconfirmed = this.#events.at(-1)
        }
        return
      case 'browsed':
        return
      default:
        return unreachable(step)
    }
  }

  /** Removes the first claims of the groups for which the message is still new after the last step. */
  retractRefused(isNew: (groupId: GroupId) => boolean): void {
    for (const [groupId, { doubtful }] of this.#held)
      if (doubtful !== undefined && isNew(groupId)) this.#retract(doubtful)
  }

  #claimed({ groupId, request, client, invisibleMs, isNew }: Step<'claimed'>): void {
    if (isNew === null) this.#ordered.add(groupId)
    if (isNew === true) {
      // The leader plans a first claim only while the group's cursor has not passed the message.
      this.retractRefused((one) => one === groupId)
      this.#held.delete(groupId)
      this.#acked.delete(groupId)
    }
    const last = this.#held.get(groupId)
    if (last === undefined ? isNew === false : last.visibleAtMs > this.#timeWithLeader) return
    const attempt = (last?.attempt ?? this.#acked.get(groupId) ?? 0) + 1
    const held: Held = { attempt, visibleAtMs: 0, client: hex(client), request: hex(request) }
    this.#held.set(groupId, held)
    this.#hide('delivered', groupId, held, invisibleMs)
    if (isNew === true) held.doubtful = this.#events.at(-1)
  }

  /** A FIFO group that begins to pull restarts at its oldest unacknowledged message. Other groups keep their claims. */
  #handedOver({ groupId, isToPulls }: Step<'handedOver'>): void {
    if (!isToPulls) return
    const held = this.#held.get(groupId)
    if (held !== undefined) held.doubtful = undefined
    if (!this.#ordered.has(groupId)) return
    this.#held.delete(groupId)
    this.#acked.delete(groupId)
  }

  #actOnDelivery(
    step: Step<'acked' | 'expired' | 'forwardedDead' | 'changed' | 'renewed' | 'released'>,
  ): void {
    const { groupId, attempt } = step
    const held = this.#held.get(groupId)
    if (held?.attempt !== attemptOf(attempt)) return
    held.doubtful = undefined
    const mayBeLate = step.acceptsLate === true && held.isReleased !== true
    if (held.visibleAtMs <= this.#timeWithLeader && !mayBeLate) return
    if (step.type === 'changed' || step.type === 'renewed')
      return this.#hide(step.type, groupId, held, step.invisibleMs)
    if (step.type === 'released') {
      // A retried receive or a `changeInvisible` may have moved the deadline since.
      if ((step.deadline ?? held.visibleAtMs) === held.visibleAtMs)
        this.#release('released', groupId, held, step.isCounted)
      return
    }
    if (step.type === 'acked') this.#acked.set(groupId, held.attempt)
    // The claim before an expiry was not a delivery: the message was never sent.
    const last = this.#events.findLast((event) => event.groupId === groupId)
    if (step.type === 'expired' && last?.type === 'delivered') this.#retract(last)
    this.#end(step.type === 'forwardedDead' ? 'dead' : step.type, groupId)
  }

  #taken(step: Step<'granted' | 'dropped'>): void {
    const { groupsOfLinks, expiresAtMs } = this.#options
    const groupId = groupsOfLinks?.get(step.link) ?? -step.link
    const last = this.#held.get(groupId)
    if (step.isNew && last !== undefined) return
    if (last?.unconfirmed?.type === 'acked') this.#retract(last.unconfirmed)
    if (step.type === 'granted') {
      const attempt = (last?.attempt ?? 0) + 1
      this.#held.set(groupId, { attempt, visibleAtMs: Infinity, client: clientOf(step), request: '' })
      this.#event('delivered', groupId)
    } else if (expiresAtMs > 0 && expiresAtMs <= this.#nowMs) this.#end('expired', groupId)
  }

  #settled(step: Step<'settled'>): void {
    const { groupId, outcome } = step
    const held = this.#held.get(groupId)
    if (held?.client !== clientOf(step) || attemptOf(step.attempt) < held.attempt) return
    if (held.unconfirmed !== undefined) this.#retract(held.unconfirmed)
    else if (held.visibleAtMs !== Infinity) return
    // The receipt also counts the deliveries to links whose group is unknown.
    held.attempt = attemptOf(step.attempt)
    const at = this.#events.findLastIndex((event) => event.groupId === groupId)
    const delivered = this.#events[at]
    if (delivered?.type === 'delivered') this.#events[at] = { ...delivered, attempt: held.attempt }
    this.#release(EVENTS_OF_OUTCOMES[outcome], groupId, held, outcome !== 'release')
    held.unconfirmed = step.isTransacted ? this.#events.at(-1) : undefined
  }

  /** The copy counts the attempts that have failed. */
  #sentBack({ groupId, sentBackBy, isDead, dueMs, stored }: Step<'requeued'>): void {
    if (sentBackBy === null) return
    const type = isDead ? 'dead' : 'sentBack'
    const attempt = reconsumeTimesOf(stored)
    this.#events.push({ type, atMs: this.#nowMs, groupId, attempt, client: '', visibleAtMs: dueMs })
  }

  /** A reset to an earlier offset makes the message new to the group; a reset to a later one skips it. */
  #reset(groupId: GroupId): void {
    // A retry topic may have been reset long before the message entered it.
    const isKnown = !this.#options.isRedriven || this.#held.has(groupId) || this.#acked.has(groupId)
    // One command may reset several locations of the message.
    const last = this.#events.at(-1)
    const isReported = last?.type === 'reset' && last.groupId === groupId && last.atMs === this.#nowMs
    if (isKnown && !isReported) this.#event('reset', groupId)
    this.#held.delete(groupId)
    this.#acked.delete(groupId)
  }

  #inFlight(): [GroupId, Held][] {
    return [...this.#held].filter(([, held]) => held.visibleAtMs > this.#timeWithLeader)
  }

  #hide(type: TraceEventType, groupId: GroupId, held: Held, invisibleMs: number): void {
    held.visibleAtMs = this.#timeWithLeader + invisibleMs
    this.#event(type, groupId, this.#nowMs + invisibleMs)
  }

  #release(type: TraceEventType, groupId: GroupId, held: Held, isCounted: boolean): void {
    held.visibleAtMs = this.#timeWithLeader
    held.isReleased = true
    this.#event(type, groupId)
    if (!isCounted) held.attempt -= 1
  }

  #end(type: TraceEventType, groupId: GroupId): void {
    this.#event(type, groupId)
    this.#held.delete(groupId)
  }

  #event(type: TraceEventType, groupId: GroupId, visibleAtMs = 0): void {
    const { attempt = 0, client = '' } = this.#held.get(groupId) ?? {}
    this.#events.push({ type, atMs: this.#nowMs, groupId, attempt, client, visibleAtMs })
  }

  #retract(event: TraceEvent): void {
    const at = this.#events.indexOf(event)
    if (at >= 0) this.#events.splice(at, 1)
  }
}

/** The client hash of a connection's claims (`held-claims.ts`). */
function clientOf({ connection }: { readonly connection: number }): string {
  return connection.toString(16).padStart(16, '0')
}
