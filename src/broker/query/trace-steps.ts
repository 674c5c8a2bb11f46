/** Collects the steps in the log that concern one location of a message. */
import type { QueueOffset } from '../../base/brand.ts'
import type { Batch } from '../machine/amqp/operations.ts'
import type { GroupId, QueueNumber, TopicId } from '../machine/commands.ts'
import type { RepeatedIdentity } from '../machine/dedupe/note-repeats.ts'
import type { EntryTimes } from '../machine/primitives.ts'
import type { Tracer, TraceStep } from '../machine/tracer.ts'
import type { MessageLocation } from './message-location.ts'

/** A step with the times of its entry. `order` counts the commands of the scan. */
export type TimedStep = TraceStep & ScanClock

type ScanClock = Readonly<Record<keyof EntryTimes | 'order', number>>

/** Recognizes the traced message in the steps that name no location. */
export interface TracedMessage {
  readonly isCopy: (stored: Uint8Array) => boolean
  readonly identity: RepeatedIdentity | undefined
  readonly topic: { readonly id: TopicId; readonly name: string } | undefined
}

export class StepCollector implements Tracer {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  readonly steps: TimedStep[] = []
  isBrowsed = false
  readonly #clock: ScanClock
  readonly #message: TracedMessage | undefined
  /** The request keys, client hashes and connections that have held the message. */
  readonly #receivers = new Set<string | number>()
  /** The requests that have sent the message back. */
  readonly #requests = new Set<string>()
  /** The groups whose stored offset is past this location. */
  readonly #committed = new Set<GroupId>()
  /** The last batch number of each holder. */
  readonly #sequences = new Map<string, number>()

  /** The scan advances `clock`. `message` is `undefined` for a redriven or retried copy. */
  constructor({ queue, offset }: MessageLocation, clock: ScanClock, message: TracedMessage | undefined) {
    this.queue = queue
    this.offset = offset
    this.#clock = clock
    this.#message = message
  }

  isAt({ queue, offset }: { readonly queue: number; readonly offset: number }): boolean {
    return queue === this.queue && offset === this.offset
  }

  isRepeat({ member, incarnation, sequence }: Batch<unknown>): boolean {
    const holder = `${member} ${incarnation}`
    if (sequence <= (this.#sequences.get(holder) ?? -1)) return true
    this.#sequences.set(holder, sequence)
    return false
  }

  add(step: TraceStep): void {
    if (step.type === 'browsed') this.isBrowsed ||= step.topic === this.#message?.topic?.name
    // The byte arrays of a step are views of the log's read buffer.
    else if (this.#concerns(step)) this.steps.push({ ...detached(step), ...this.#clock })
    if (step.type === 'claimed') this.#receivers.add(hex(step.request)).add(hex(step.client))
    if (step.type === 'granted') this.#receivers.add(step.connection)
    if (step.type === 'offsetStored' && step.isPast) this.#committed.add(step.groupId)
    else if (step.type === 'offsetStored' || step.type === 'reset') this.#committed.delete(step.groupId)
  }

  #concerns(step: TraceStep): boolean {
    if (step.type === 'repeated') return this.#receivers.has(hex(step.request))
    if (step.type === 'clientLeft') return this.#receivers.has(hex(step.client))
    if (step.type === 'disconnected') return this.#receivers.has(step.connection)
    if (step.type === 'offsetStored') return step.isPast && !this.#committed.has(step.groupId)
    if (step.type === 'handedOver') return step.topicId === null || step.topicId === this.#message?.topic?.id
    if (step.type === 'requeued')
      return this.#message?.isCopy(step.stored) === true && this.#isFirst(step.sentBackBy)
    if (step.type !== 'deduplicated') return true
    const identity = this.#message?.identity
    const { identityA = identity?.identityA, identityB } = step.original
    return identityA === identity?.identityA && identityB === identity?.identityB
  }

  /** `apply` ignores a repeated request. */
  #isFirst(request: Uint8Array | null): boolean {
    if (request === null) return true
    const isFirst = !this.#requests.has(hex(request))
    this.#requests.add(hex(request))
    return isFirst
  }
}

function detached(step: TraceStep): TraceStep {
  return {
    ...step,
    ...('request' in step && { request: new Uint8Array(step.request) }),
    ...('client' in step && { client: new Uint8Array(step.client) }),
    ...('sentBackBy' in step && { sentBackBy: step.sentBackBy && new Uint8Array(step.sentBackBy) }),
    ...('stored' in step && { stored: new Uint8Array(step.stored) }),
  }
}

export function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex')
}
