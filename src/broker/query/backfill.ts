/**
 * Reads messages that the index could not take from memory: after a restart or a rebuild, and behind late pointers.
 *
 * The log is read and verified in whole records, and one record has messages of many queues, so a round reads in log
 * order. A busy member completes one read per turn of its event loop, as it does one entry, so reads are concurrent.
 */
import type { QueueOffset } from '../../base/brand.ts'
import { QUEUE_PAGE_POINTERS } from '../../base/limits.ts'
import type { Pointer } from '../machine/commands.ts'
import type { QueueView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import { messageWords } from './message-words.ts'
import type { RetainedOffsets } from './retained-offsets.ts'

const ROUND_MESSAGES_MAX = 16_384
const ROUND_BYTES_MAX = 32 * 1024 * 1024
const READS_MAX = 4

export interface BackfilledMessage {
  readonly queue: QueueView
  readonly offset: QueueOffset
  readonly pointer: Pointer
  /** `undefined` if the message could not be read. Empty if retention has deleted it. */
  words: readonly number[] | undefined
}

export interface BackfillOptions {
  readonly reader: MessageReader
  readonly retained: RetainedOffsets
  /** The first offset that is not indexed. */
  readonly nextOf: (queue: QueueView) => number
  /** A page or a message of the queue could not be read. */
  readonly failed: (queue: QueueView, error: unknown) => void
}

interface Read extends BackfilledMessage {
  /** The highest position up to this message in its queue, so that late pointers keep their place when sorted. */
  order: number
}

/** Consecutive offsets within one page of a queue. */
interface Block {
  readonly queue: QueueView
  readonly start: number
  readonly end: number
  readonly reads: Read[]
}

/** Reads the next messages of as many of the queues as fit a round, from the first. Each queue's are in offset order. */
export async function backfillRound(
  queues: readonly QueueView[],
  options: BackfillOptions,
): Promise<readonly BackfilledMessage[]> {
  const failed = new Set<QueueView>()
  const fail = (queue: QueueView, error: unknown): void => {
    if (!failed.has(queue)) options.failed(queue, error)
    failed.add(queue)
  }
  const blocks = blocksOf(queues, options)
  await inStripes(blocks, async (stripe) => {
    for (const block of stripe) await locate(options, block).catch((error) => fail(block.queue, error))
  })
  const reads = inLogOrder(blocks)
  await inStripes(reads, async (stripe) => {
    for (const read of stripe) {
      const { queue, offset, pointer } = read
      if (failed.has(queue)) continue
      try {
        const { reader } = options
        const stored = reader.cachedNoCopy(pointer) ?? (await reader.readNoCopy(queue.queue, offset, pointer))
        read.words = stored === undefined ? [] : messageWords(stored, queue.topicId)
      } catch (error) {
        fail(queue, error)
      }
    }
  })
  return reads
}

function blocksOf(queues: readonly QueueView[], { nextOf, retained }: BackfillOptions): Block[] {
  const share = Math.max(QUEUE_PAGE_POINTERS, Math.floor(ROUND_MESSAGES_MAX / queues.length))
  const blocks: Block[] = []
  let room = ROUND_MESSAGES_MAX
  for (const queue of queues) {
    let start = nextOf(queue)
    const roomAfter = Math.max(0, room - share)
    while (start < queue.nextOffset && room > roomAfter) {
      const length = start < queue.minOffset ? 1 : QUEUE_PAGE_POINTERS - (start % QUEUE_PAGE_POINTERS)
      const end = Math.min(queue.nextOffset, start + Math.min(length, room - roomAfter))
      blocks.push({ queue, start, end, reads: [] })
      room -= end - start
      start = retained.firstFrom(queue.queue, end)
    }
  }
  return blocks
}

/** Fills in the block's pointers, except those that retention has deleted. */
async function locate(
  { reader, retained }: BackfillOptions,
  { queue, start, end, reads }: Block,
): Promise<void> {
  let pointerOf = reader.cachedPointers()
  for (let at = start; at < end; at++) {
    const offset = at as QueueOffset
    if (!retained.has(queue.queue, offset)) continue
    let pointer = pointerOf(queue.queue, offset)
    if (pointer === undefined) {
      pointer = await reader.pointer(queue.queue, offset)
      pointerOf = reader.cachedPointers()
    }
    if (pointer !== undefined)
      reads.push({ queue, offset, pointer, words: undefined, order: pointer.position })
  }
}

/** The oldest reads that fit a round, at least one. */
function inLogOrder(blocks: readonly Block[]): Read[] {
  const reads = blocks.flatMap((block) => block.reads)
  let previous: Read | undefined
  for (const read of reads) {
    if (read.queue === previous?.queue) read.order = Math.max(read.order, previous.order)
    previous = read
  }
  reads.sort((a, b) => a.order - b.order)
  let bytes = 0
  const last = reads.findIndex(({ pointer }) => (bytes += pointer.size) >= ROUND_BYTES_MAX)
  return last < 0 ? reads : reads.slice(0, last + 1)
}

/** Works on `READS_MAX` consecutive parts of the items concurrently. */
async function inStripes<T>(
  items: readonly T[],
  work: (stripe: readonly T[]) => Promise<void>,
): Promise<void> {
  const length = Math.ceil(items.length / READS_MAX)
  await Promise.all(
    Array.from({ length: READS_MAX }, (_, n) => work(items.slice(n * length, (n + 1) * length))),
  )
}
