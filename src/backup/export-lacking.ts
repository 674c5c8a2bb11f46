/**
 * Exports the messages of a stopped member's state that a running cluster lacks. Messages are compared by fingerprint, so
 * the two histories need not be related.
 *
 * A retry, a dead letter and an entry of an MQTT feed are not messages of their own: each marks its original as unconsumed.
 * Only if the topic no longer has the original is the message exported from there, under the topic that it was sent to.
 *
 * A dead letter or redriven message with a time to live outlives its original, so it is exported under its group's dead letter topic.
 */
import { createHash } from 'node:crypto'
import { z } from 'zod'
import { logPosition } from '../base/brand.ts'
import { utf8, utf8Text } from '../base/bytes.ts'
import type { Kv } from '../base/ports.ts'
import {
  DEAD_LETTER_PREFIX,
  holdsOldMessages,
  isDeadLetterTopic,
  MESSAGE_TYPE_NORMAL,
  retryTopicName,
} from '../broker/api/catalog.ts'
import { expiryInTopic, wasSentWithTimeToLive } from '../broker/api/delivery.ts'
import { messageIdOf, topicOf } from '../broker/api/messages.ts'
import { fingerprintOf, headerOf } from '../broker/api/queries.ts'
import type { TopicView } from '../broker/api/state.ts'
import { type Consumption, consumptionOf, owedToMqtt, readersOf, UNCONSUMED } from './consumed-messages.ts'
import type { DirectoryState, Extent } from './directory-state.ts'
import { creationOf, exportedLine, type Origin } from './exported-message.ts'
import { savedPointers } from './saved-topic.ts'

/** The keys of the scratch store, which no row of the tables has. */
const [OWED_START, OWED_END] = ['~owed/', '~owed0']
const DELETED_TOPIC: Origin['creation'] = { messageType: MESSAGE_TYPE_NORMAL, queueCount: 1, destination: 0 }

/** A message that a consumer had not finished, although its own queue does not say so. */
const OWED = z.object({
  position: z.number().transform(logPosition),
  size: z.number(),
  /** The retry and dead letter topics that hold the message. */
  holders: z.array(z.string()),
  hasOriginal: z.boolean(),
})
type Owed = z.output<typeof OWED>

export interface LackingExport {
  /** The broker group that the lines name. */
  readonly group: string
  /** Whether the cluster's topic has a message with this fingerprint. Each of its messages matches only once. */
  readonly takeMatch: (topic: string, fingerprint: string) => Promise<boolean>
  /** Holds a row for each retry, dead letter and undelivered MQTT message, because they may not fit in memory. */
  readonly scratch: Kv
  readonly nowMs: number
  readonly write: (line: Uint8Array) => Promise<void>
}

export interface TopicCounts {
  readonly topic: string
  /** The number of lines. The next four are parts of it. */
  missing: number
  consumed: number
  delayed: number
  undecided: number
  deadLetters: number
  present: number
  /** The messages that the cluster lacks, but whose time to live has ended. */
  expired: number
  /** The messages whose bytes are damaged or missing in the directory. */
  unreadable: number
}

/** Returns the counts of each topic that has messages in the directory. */
export async function exportLacking(state: DirectoryState, target: LackingExport): Promise<TopicCounts[]> {
  const exporter = new Exporter(state, target)
  const topics = [...state.view.topics()]
  for (const topic of topics.filter(({ name }) => holdsOldMessages(name))) await exporter.visitHolder(topic)
  for await (const pointer of owedToMqtt(state)) await exporter.noteOwed(pointer, undefined)
  for (const topic of topics.filter(({ name }) => !holdsOldMessages(name))) await exporter.exportTopic(topic)
  await exporter.exportOwed()
  await exporter.exportOpenTransactions()
  return [...exporter.counts.values()]
}

interface Found extends Consumption {
  readonly topic: string
  readonly queueId: number
  readonly stored: Uint8Array
  readonly kind: 'queued' | 'delayed' | 'undecided'
  readonly holders: readonly string[]
}

class Exporter {
  readonly counts = new Map<string, TopicCounts>()
  readonly #state: DirectoryState
  readonly #target: LackingExport
  #hasOwed = false

  constructor(state: DirectoryState, target: LackingExport) {
    this.#state = state
    this.#target = target
  }

  async visitHolder(topic: TopicView): Promise<void> {
    const readers = readersOf(this.#state, topic)
    for await (const { pointer, place } of savedPointers(this.#state, topic)) {
      // The cluster has an original that precedes a cut, but not a dead letter that was made of it after the cut.
      const precedesCut = pointer.position < this.#state.startPosition
      const stored = await (precedesCut ? this.#state.read(pointer) : this.#read(pointer, topic.name))
      if (stored === undefined) continue
      // A dead letter that every reader has acknowledged can still be redriven.
      if (!isDeadLetterTopic(topic.name) && consumptionOf(this.#state, readers, place, stored).consumed)
        continue
      if (wasSentWithTimeToLive(stored) && expiryInTopic(topic.name, stored) === Number.POSITIVE_INFINITY)
        await this.#exportAsDeadLetter(stored, topic.name)
      else await this.noteOwed(pointer, topic.name)
    }
  }

  async noteOwed({ position, size }: Extent, holder: string | undefined): Promise<void> {
    const stored = await this.#read({ position, size }, undefined)
    if (stored === undefined) return
    const owed = (await this.#owedOf(stored)) ?? { position, size, holders: [], hasOriginal: false }
    const holders = holder === undefined ? owed.holders : [...new Set([...owed.holders, holder])]
    await this.#saveOwed(stored, { ...owed, holders })
  }

  async exportTopic(topic: TopicView): Promise<void> {
    const readers = readersOf(this.#state, topic)
    for await (const { pointer, queueId, place } of savedPointers(this.#state, topic)) {
      const stored = await this.#read(pointer, topic.name)
      if (stored === undefined) continue
      const owed = await this.#owedOf(stored)
      if (owed !== undefined) await this.#saveOwed(stored, { ...owed, hasOriginal: true })
      if (await this.#isPresent(stored, topic.name)) continue
      const holders = owed?.holders ?? []
      const { consumed, consumedBy } = consumptionOf(this.#state, readers, place, stored)
      await this.#export({
        topic: topic.name,
        queueId,
        stored,
        kind: place === undefined ? 'delayed' : 'queued',
        holders,
        consumed: consumed && owed === undefined,
        consumedBy: consumedBy.filter((group) => !holders.some((holder) => ownerOf(holder) === group)),
      })
    }
  }

  async exportOwed(): Promise<void> {
    for await (const rows of this.#target.scratch.scan(utf8(OWED_START), utf8(OWED_END))) {
      for (const [, value] of rows) {
        const { holders, hasOriginal, ...pointer } = OWED.parse(JSON.parse(utf8Text(value)))
        const stored = hasOriginal ? undefined : await this.#read(pointer, undefined)
        const topic = stored && (topicOf(stored) ?? holders[0])
        if (stored === undefined || topic === undefined || (await this.#isPresent(stored, topic, holders)))
          continue
        await this.#export({ topic, queueId: 0, stored, kind: 'queued', holders, ...UNCONSUMED })
      }
    }
  }

  async exportOpenTransactions(): Promise<void> {
    const { view } = this.#state
    for (const { topicId, queueId = 0, position, size } of view.transactions()) {
      const topic = view.topicById(topicId)?.name
      const stored = topic === undefined ? undefined : await this.#read({ position, size }, topic)
      if (topic === undefined || stored === undefined || (await this.#isPresent(stored, topic))) continue
      await this.#export({ topic, queueId, stored, kind: 'undecided', holders: [], ...UNCONSUMED })
    }
  }

  async #exportAsDeadLetter(stored: Uint8Array, holder: string): Promise<void> {
    const owner = ownerOf(holder)
    const topic = DEAD_LETTER_PREFIX + owner
    if (await this.#isPresent(stored, topic, [holder, retryTopicName(owner, topicOf(stored) ?? '')])) return
    await this.#export({ topic, queueId: 0, stored, kind: 'queued', holders: [topic], ...UNCONSUMED })
  }

  /** Reads a stored message. An unreadable one is added to the counts of `topic`. */
  async #read(pointer: Extent, topic: string | undefined): Promise<Uint8Array | undefined> {
    if (pointer.position < this.#state.startPosition) return undefined
    const stored = await this.#state.read(pointer)
    if (stored === undefined && topic !== undefined) this.#countsOf(topic).unreadable++
    return stored
  }

  async #isPresent(stored: Uint8Array, topic: string, holders: readonly string[] = []): Promise<boolean> {
    const fingerprint = fingerprintOf(stored)
    for (const name of [topic, ...holders]) {
      if (!(await this.#target.takeMatch(name, fingerprint))) continue
      this.#countsOf(topic).present++
      return true
    }
    return false
  }

  async #export({ topic, queueId, stored, kind, holders, consumed, consumedBy }: Found): Promise<void> {
    const { group, nowMs, write } = this.#target
    const counts = this.#countsOf(topic)
    if (expiryInTopic(topic, stored) <= nowMs) {
      counts.expired++
      return
    }
    const saved = this.#state.view.topic(topic)
    const creation = saved === undefined ? DELETED_TOPIC : creationOf(saved)
    const deadLetterOf = holders.filter(isDeadLetterTopic).map(ownerOf)
    const origin = { group, topic, queueId, undecided: kind === 'undecided', creation }
    const marks = { consumed, consumedBy, ...(deadLetterOf.length > 0 && { deadLetterOf }) }
    await write(exportedLine({ ...origin, ...marks }, Buffer.from(stored)))
    counts.missing++
    if (kind !== 'queued') counts[kind]++
    if (consumed) counts.consumed++
    if (deadLetterOf.length > 0) counts.deadLetters++
  }

  async #owedOf(stored: Uint8Array): Promise<Owed | undefined> {
    const value = this.#hasOwed ? await this.#target.scratch.get(owedKey(stored)) : undefined
    return value && OWED.parse(JSON.parse(utf8Text(value)))
  }

  async #saveOwed(stored: Uint8Array, owed: Owed): Promise<void> {
    this.#hasOwed = true
    await this.#target.scratch.batch([{ key: owedKey(stored), value: utf8(JSON.stringify(owed)) }])
  }

  #countsOf(topic: string): TopicCounts {
    const counts = this.counts.get(topic) ?? {
      topic,
      missing: 0,
      consumed: 0,
      delayed: 0,
      undecided: 0,
      deadLetters: 0,
      present: 0,
      expired: 0,
      unreadable: 0,
    }
    this.counts.set(topic, counts)
    return counts
  }
}

/** A classic consumer's retry has other bytes than its original, but the same topic, id and body. Producers can reuse an id. */
function owedKey(stored: Uint8Array): Uint8Array {
  const { headerBytes, bodyStart, bodyLength } = headerOf(stored)
  const body = stored.subarray(headerBytes + bodyStart, headerBytes + bodyStart + bodyLength)
  const bodyHash = createHash('sha256').update(body).digest('base64')
  return utf8(`${OWED_START}${topicOf(stored)}/${messageIdOf(stored) || fingerprintOf(stored)}/${bodyHash}`)
}

/** The consumer group of `%DLQ%group`, `%RETRY%group` or `%RETRY%group+topic`. */
function ownerOf(holder: string): string {
  return holder.replace(/^%\w+%|\+.*$/g, '')
}
