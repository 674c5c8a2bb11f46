/**
 * Checks before a resend that the running cluster will deliver each message to its readers, and lists the readers that would
 * miss messages.
 *
 * A *reader* is a consumer group or an MQTT subscription. A message is *owed* to each reader that may not have consumed it in
 * the history from which it was exported; the field `owedTo` of the message's line lists these readers. A reader is *ready* if
 * the running cluster will deliver a resent message to it, and *absent* otherwise.
 */
import { batchesOf } from '../../backup/export-batches.ts'
import type { ExportedMessage } from '../../backup/exported-line.ts'
import { messageIdOf } from '../../broker/api/messages.ts'
import type { OwedReader } from '../../broker/api/resend.ts'
import type { RunningCluster } from './running-cluster.ts'
import type { Numbered } from './sorted-file.ts'

const LISTED_MESSAGES_MAX = 100

/** A reader that does not get some of its messages from this resend. The fields are part of the `--json` output. */
export interface UnservedReader extends Omit<OwedReader, 'settings' | 'dueMs'> {
  /** False if the reader is ready, but its messages are held back because another reader is absent. */
  readonly isAbsent: boolean
  /**
   * Set for delayed messages that both the export and the running cluster have (lines with `shared`). The cluster delivers its
   * own copies when they are due, so the resend cannot hold them back for the reader.
   */
  readonly isShared?: true
  /** The number of messages that the reader does not get. */
  count: number
  /** The first `LISTED_MESSAGES_MAX` of these messages. The file has the rest, in the lines whose `owedTo` names the reader. */
  readonly messages: { readonly line: number; readonly topic: string; readonly messageId: string }[]
}

export class ReaderCheck {
  /** The consumer groups that `prepare` has created. */
  readonly createdGroups = new Set<string>()
  readonly unserved = new Map<string, UnservedReader>()
  readonly #cluster: RunningCluster
  /** By `keyOf`, the result of `prepare` for each reader. */
  readonly #isReady = new Map<string, boolean>()

  constructor(cluster: RunningCluster) {
    this.#cluster = cluster
  }

  /** Finds out which readers of the lines are ready. The cluster creates missing consumer groups, but no MQTT sessions. */
  async prepare(lines: readonly ExportedMessage[]): Promise<void> {
    const unknown = new Map<string, OwedReader>()
    for (const { owedTo = [] } of lines)
      for (const reader of owedTo) {
        const key = keyOf(reader)
        // An entry with `otherGroups` stands for the unknown readers that other broker groups had stored. These readers still
        // exist if none of those groups has since been restored, recovered, failed over or removed.
        if (reader.otherGroups) this.#isReady.set(key, this.#cluster.hasClusterIds(reader.otherGroups))
        else if (!this.#isReady.has(key)) unknown.set(key, reader)
      }
    for await (const batch of batchesOf(unknown, ([key]) => key.length)) {
      const { isReady, createdGroups } = await this.#cluster.prepare(batch.map(([, reader]) => reader))
      for (const [at, [key]] of batch.entries()) this.#isReady.set(key, isReady[at] === true)
      for (const name of createdGroups) this.createdGroups.add(name)
    }
  }

  /** The message's readers that are not ready. Call `prepare` for its line first. */
  absentOf({ owedTo = [] }: ExportedMessage): OwedReader[] {
    return owedTo.filter((reader) => this.#isReady.get(keyOf(reader)) !== true)
  }

  /** Records in `unserved` that `readers` do not get the message of this line. */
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
