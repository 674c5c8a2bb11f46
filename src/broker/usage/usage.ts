/** How much each topic stores and receives. Every member derives the same figures from its own state. */
import { queueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { isDeleted, presentRanges } from '../../base/gaps.ts'
import { JobHealth } from '../../base/health/job-health.ts'
import { QUEUE_PAGE_POINTERS } from '../../base/limits.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { Rate } from '../machine/catalog/recent-rate.ts'
import { DEAD_LETTER_PREFIX } from '../machine/catalog/topics.ts'
import { messageCountOf } from '../catalog/topic-queues.ts'
import type { TopicId } from '../machine/commands.ts'
import type { BrokerMachine } from '../machine/index.ts'
import { pageOf } from '../machine/queue/consume-queue.ts'
import type { UnmeasuredHead } from '../machine/queue/head-sizes.ts'
import type { GroupView, QueueView, TopicView } from '../machine/view.ts'
import type { ReplicatedLog } from '../replicated-log.ts'

const RETRY_MS = 1_000
/** Pages in memory are measured without a read, so the job yields to the event loop after this many queues. */
const QUEUES_PER_TURN = 256

export interface UsageOptions {
  readonly machine: BrokerMachine
  readonly log: Pick<ReplicatedLog, 'readRow'>
  readonly clock: Clock
  readonly logger: Logger
}

export class Usage {
  readonly concerns = ['hasUnmeasuredSizes'] as const
  readonly health: JobHealth
  readonly #options: UsageOptions
  /** The sizes of the whole pages in each queue's head, so that a queue that is trimmed in small steps reads each once. */
  readonly #pageSizes = new WeakMap<QueueView, ReadonlyMap<number, number>>()
  #isMeasuring = false
  #isStopped = false
  #cancelTimer: () => void = () => undefined

  constructor(options: UsageOptions) {
    this.#options = options
    const isStopped = (): boolean => this.#isStopped
    this.health = new JobHealth('usage', 'the size of a queue could not be read', { ...options, isStopped })
  }

  /**
   * The size in the log, with headers, of the messages that a topic holds in this broker group: those in its queues and
   * lite topics from the minimum offsets on, its pending delayed messages, and its open transactions. 0 for an unknown
   * topic. Takes constant time.
   *
   * A message counts once for each topic that lists it, so a dead letter also counts in its dead letter topic. Trimmed
   * messages do not count, even if they are in flight or their segment still exists.
   *
   * After a start or a trim that leaves messages, up to 8,192 of each queue count with their average size until their
   * pointers have been read, which begins at once.
   */
  storedBytes(topicId: TopicId): number {
    return this.#options.machine.storedBytes(topicId)
  }

  ofTopic({ id, sent }: TopicView): Rate & { readonly storedBytes: number } {
    return { storedBytes: this.storedBytes(id), ...sent.at(this.#now) }
  }

  ofGroup({ name, consumed }: GroupView): {
    readonly messagesPerSecond: number
    readonly deadLetters: number
  } {
    const { machine } = this.#options
    const dead = machine.topic(DEAD_LETTER_PREFIX + name)
    const { messagesPerSecond } = consumed.at(this.#now)
    return { messagesPerSecond, deadLetters: dead === undefined ? 0 : messageCountOf(machine, dead) }
  }

  /** Log time stands still while the group is idle. */
  get #now(): number {
    return Math.max(this.#options.machine.now, this.#options.clock.wall())
  }

  /** Whether no size is interpolated. */
  get isExact(): boolean {
    return this.#options.machine.headSizes.unmeasuredCount === 0
  }

  start(): void {
    this.onApplied()
  }

  /** Measures the interpolated sizes. */
  onApplied(): void {
    if (this.isExact || this.#isMeasuring || this.#isStopped) return
    this.#isMeasuring = true
    void this.#run()
  }

  stop(): void {
    this.#isStopped = true
    this.#cancelTimer()
  }

  /** Rejects only with an `InvariantError`, which ends the process. */
  async #run(): Promise<void> {
    const { machine, clock } = this.#options
    let pauseMs = 0
    try {
      for (let left = QUEUES_PER_TURN; left > 0 && !this.#isStopped; left--) {
        const head = machine.headSizes.next()
        if (head === undefined) break
        await this.#measure(head)
      }
      this.health.clear()
    } catch (error) {
      this.health.failed(error)
      pauseMs = RETRY_MS
    }
    if (this.isExact || this.#isStopped) this.#isMeasuring = false
    else this.#cancelTimer = clock.timer(pauseMs, () => void this.#run())
  }

  async #measure(head: UnmeasuredHead): Promise<void> {
    const { queue } = head
    const known = this.#pageSizes.get(queue)
    const sizes = new Map<number, number>()
    let total = 0
    for (const range of presentRanges(queue, head.start, head.end)) {
      for (let start = range.start; start < range.end;) {
        const page = pageOf(start)
        const end = Math.min(range.end, (page + 1) * QUEUE_PAGE_POINTERS)
        const isWhole = end - start === QUEUE_PAGE_POINTERS
        const bytes = (isWhole ? known?.get(page) : undefined) ?? (await this.#read(queue, start, end))
        if (bytes === undefined) return
        if (isWhole) sizes.set(page, bytes)
        total += bytes
        start = end
      }
    }
    if (sizes.size > 0) this.#pageSizes.set(queue, sizes)
    else this.#pageSizes.delete(queue)
    head.measured(total)
  }

  /** The size of the messages `[start, end)` of one page; `undefined` if they were trimmed meanwhile. */
  async #read({ queue }: QueueView, start: number, end: number): Promise<number | undefined> {
    const { machine, log } = this.#options
    const first = queueOffset(start)
    const isInMemory = machine.entryInMemory(queue, first) !== undefined
    const row = isInMemory ? null : await log.readRow(machine.pageKey(queue, first))
    if (isDeleted(machine.queue(queue), start)) return undefined
    let bytes = 0
    for (let offset = first; offset < end; offset = queueOffset(offset + 1)) {
      const entry = row === null ? machine.entryInMemory(queue, offset) : machine.entryInPage(row, offset)
      if (entry === undefined) {
        throw new BrokerError('DATA_DAMAGED', `queue ${queue} has no pointer for its message ${offset}`)
      }
      bytes += entry.size
    }
    return bytes
  }
}
