/** Prepares the readers of the lines that a resend is about to store, and keeps the list of those that it cannot serve. */
import { batchesOf } from '../../backup/export-batches.ts'
import type { ExportedMessage } from '../../backup/exported-line.ts'
import { messageIdOf } from '../../broker/api/messages.ts'
import type { OwedReader } from '../../broker/api/resend.ts'
import type { RunningCluster } from './running-cluster.ts'
import type { Numbered } from './sorted-file.ts'

const LISTED_MESSAGES_MAX = 100

export interface UnservedReader extends Omit<OwedReader, 'settings' | 'dueMs'> {
  /** False if the reader only waits, because the messages are held back for another one. */
  readonly isAbsent: boolean
  /** The messages are delayed ones that the cluster has itself, so they are not held back. */
  readonly isShared?: true
  count: number
  /** The first ones. The field `owedTo` of the file's lines names all. */
  readonly messages: { readonly line: number; readonly topic: string; readonly messageId: string }[]
}

export class ReaderCheck {
  readonly createdGroups = new Set<string>()
  readonly unserved = new Map<string, UnservedReader>()
  readonly #cluster: RunningCluster
  readonly #isReady = new Map<string, boolean>()

  constructor(cluster: RunningCluster) {
    this.#cluster = cluster
  }

  async prepare(lines: readonly ExportedMessage[]): Promise<void> {
    const unknown = new Map<string, OwedReader>()
    for (const { owedTo = [] } of lines)
      for (const reader of owedTo) {
        const key = keyOf(reader)
        if (reader.otherGroups) this.#isReady.set(key, this.#cluster.continues(reader.otherGroups))
        else if (!this.#isReady.has(key)) unknown.set(key, reader)
      }
    for await (const batch of batchesOf(unknown, ([key]) => key.length)) {
      const { isReady, createdGroups } = await this.#cluster.prepare(batch.map(([, reader]) => reader))
      for (const [at, [key]] of batch.entries()) this.#isReady.set(key, isReady[at] === true)
      for (const name of createdGroups) this.createdGroups.add(name)
    }
  }

  absentOf({ owedTo = [] }: ExportedMessage): OwedReader[] {
    return owedTo.filter((reader) => this.#isReady.get(keyOf(reader)) !== true)
  }

  noteUnserved(line: Numbered<ExportedMessage>, readers: readonly OwedReader[]): void {
    for (const { settings: _, dueMs, ...reader } of readers) {
      const isShared = line.shared === true
      const key = `${keyOf(reader)}/${isShared}`
      const known = this.unserved.get(key) ?? {
        ...reader,
        isAbsent: this.#isReady.get(keyOf({ ...reader, dueMs })) !== true,
        ...(isShared && { isShared }),
        count: 0,
        messages: [],
      }
      this.unserved.set(key, known)
      if (known.count++ < LISTED_MESSAGES_MAX)
        known.messages.push({
          line: line.firstLine,
          topic: line.topic,
          messageId: messageIdOf(line.stored) ?? '',
        })
    }
  }
}

function keyOf({ group, topic, clientId, filter, dueMs, otherGroups }: OwedReader): string {
  return JSON.stringify([group, topic, clientId, filter, dueMs, otherGroups])
}
