/** Appends the saved messages that a running topic lacks. The topic itself is the only record of progress. */
import { randomUUID } from 'node:crypto'
import { utf8, utf8Text } from '../../base/bytes.ts'
import { BATCH_MESSAGES_MAX, ENTRY_BYTES_TARGET } from '../../base/limits.ts'
import type { Kv } from '../../base/ports.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_PRIORITY } from '../../broker/api/catalog.ts'
import { expiryInTopic } from '../../broker/api/delivery.ts'
import { fingerprintOf, headerOf, type ScanPosition, type TopicRestore } from '../../broker/api/queries.ts'
import type { SavedMessage } from '../../backup/saved-topic.ts'
import { countText } from '../format.ts'

export interface Copying {
  readonly name: string
  readonly leader: Pick<TopicRestore, 'scan' | 'append'>
  /** The running topic. Only a dry run can lack it. */
  readonly target: TargetQueues | undefined
  /** Counts the messages of the running topic by fingerprint, because they may not fit in memory. */
  readonly scratch: Kv
  readonly savedAtMs: number
  readonly dryRun: boolean
  readonly onProgress: (text: string) => void
}

export interface TargetQueues {
  /** The queues that can be chosen, and those over which message groups are spread. */
  readonly count: number
  readonly writableCount: number
  /** The topic has the type PRIORITY, so its last queue takes all higher priorities. */
  readonly isPriority: boolean
}

export interface CopyCounts {
  restored: number
  /** The part of `restored` that was still delayed in the backup. */
  delayed: number
  present: number
  expired: number
}

interface Batch extends Omit<SavedMessage, 'stored'> {
  readonly messages: Uint8Array[]
}

export async function copyMissing(saved: AsyncIterable<SavedMessage>, copying: Copying): Promise<CopyCounts> {
  const { name, leader, target, scratch, savedAtMs, dryRun, onProgress } = copying
  const session = randomUUID()
  const heldCount = target === undefined ? 0 : await countHeld(copying, session)
  const counts = { restored: 0, delayed: 0, present: 0, expired: 0 }
  const batches = new Map<string, Batch>()
  let [sequence, bytes] = [0, 0]
  const flush = async (): Promise<void> => {
    for (const batch of batches.values())
      await leader.append({ name, session, sequence: ++sequence, ...batch })
    batches.clear()
    bytes = 0
  }
  for await (const message of saved) {
    const { stored, liteTopic, isPending, heldIn = name } = message
    onProgress(`${counts.restored} restored, ${counts.present} present`)
    if (counts.present < heldCount && (await addCount(scratch, session + fingerprintOf(stored), -1)))
      counts.present++
    else if (expiryInTopic(heldIn, stored) <= savedAtMs) counts.expired++
    else {
      counts.restored++
      if (isPending) counts.delayed++
      if (dryRun || target === undefined) continue
      if (bytes + stored.length > ENTRY_BYTES_TARGET) await flush()
      const queueId = queueIdOf(message, target)
      const key = `${queueId}/${isPending}/${liteTopic}`
      const batch = batches.get(key) ?? { queueId, liteTopic, isPending, messages: [] }
      batches.set(key, batch)
      bytes += stored.length
      if (batch.messages.push(stored) === BATCH_MESSAGES_MAX) await flush()
    }
  }
  await flush()
  return counts
}

/** Counts each message of the running topic under `session` and its fingerprint, and returns their number. */
async function countHeld(
  { name, leader, scratch, dryRun, onProgress }: Omit<Copying, 'target' | 'savedAtMs'>,
  session: string,
): Promise<number> {
  let count = 0
  let start: ScanPosition | undefined
  do {
    const { fingerprints, next } = await leader.scan({ name, session: dryRun ? '' : session, start })
    for (const fingerprint of fingerprints) await addCount(scratch, session + fingerprint, 1)
    count += fingerprints.length
    onProgress(`${countText(count, 'message')} of the running topic read`)
    start = next
  } while (start !== undefined)
  return count
}

/** Returns false, and changes nothing, if the count would become negative. */
async function addCount(scratch: Kv, name: string, change: number): Promise<boolean> {
  // The prefix keeps the key apart from the rows of the replayed backup.
  const key = utf8(`~${name}`)
  const count = Number(utf8Text((await scratch.get(key)) ?? utf8('0'))) + change
  if (count >= 0) await scratch.batch([{ key, value: utf8(String(count)) }])
  return count >= 0
}

/** A message group goes where its new messages go. A classic producer has chosen the queue itself. */
export function queueIdOf(
  { stored, queueId }: Pick<SavedMessage, 'stored' | 'queueId'>,
  { count, writableCount, isPriority }: TargetQueues,
): number {
  const { messageType, isClassic, hash, value } = headerOf(stored)
  if (isPriority) return Math.min(messageType === MESSAGE_TYPE_PRIORITY ? value : queueId, count - 1)
  if (messageType !== MESSAGE_TYPE_FIFO || isClassic === true) return queueId % count
  return Number(BigInt.asUintN(32, hash)) % writableCount
}
