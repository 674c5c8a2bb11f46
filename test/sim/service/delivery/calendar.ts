/** Turns time into events of the history: it reports each message as aged or expired before a broker may treat it so. */
import { HOUR_MS } from '../settings.ts'
import type { Scene, Topic } from './scene.ts'

/** More than the clocks advance between two skips, and than a broker's time for a message differs from ours. */
const MARGIN_MS = HOUR_MS

interface Dated {
  readonly key: string
  readonly brokerGroup: string
  readonly sentMs: number
  readonly timeToLiveMs: number | undefined
}

export class Calendar {
  readonly #scene: Scene
  /** The time for which the log has every message, unless its size limit is reached. */
  readonly #logRetentionMs: number
  readonly #sent = new Map<Topic, Dated[]>()
  readonly #lastAcknowledgedMs = new Map<Topic, number>()
  /** The broker groups whose log may be at its size limit. */
  readonly #crowded = new Set<string>()

  constructor(scene: Scene, logRetentionMs: number) {
    this.#scene = scene
    this.#logRetentionMs = logRetentionMs
  }

  add(topic: Topic, messages: readonly Dated[]): void {
    this.#sent.getOrInsert(topic, []).push(...messages)
    this.#lastAcknowledgedMs.set(topic, this.#scene.wallMs)
    this.#advanceIn(topic, 0)
  }

  /** No message of the topic was stored later. */
  lastSentMs(topic: Topic): number {
    return this.#lastAcknowledgedMs.get(topic) ?? 0
  }

  /** The first key of a topic that was sent at or after a time. */
  keyAt(topic: Topic, timeMs: number): string {
    return this.#sent.get(topic)?.find(({ sentMs }) => sentMs >= timeMs)?.key ?? this.#scene.nextKey()
  }

  /** Call it before the clocks step forward. */
  advance(ms: number): void {
    for (const topic of this.#sent.keys()) this.#advanceIn(topic, ms)
  }

  /** Call it before large sends. Until `relieve`, the size limit may delete any message without a retention time of its own. */
  crowd(brokerGroup: string): void {
    this.#crowded.add(brokerGroup)
    this.advance(0)
  }

  relieve(brokerGroup: string): void {
    this.#crowded.delete(brokerGroup)
  }

  /** Call it when a topic has a new retention time. Its preview must have counted the messages that are certainly older. */
  retentionChanged(topic: Topic, announced: number): void {
    const keys = this.#newlyAged(topic, this.#scene.wallMs - MARGIN_MS)
    this.#scene.record({ type: 'aged', topic: topic.name, keys, announced })
    this.#advanceIn(topic, 0)
  }

  #advanceIn(topic: Topic, ms: number): void {
    const scene = this.#scene
    const timeMs = scene.wallMs + ms + MARGIN_MS
    const aged = this.#newlyAged(topic, timeMs)
    const expired = (this.#sent.get(topic) ?? [])
      .filter(({ sentMs, timeToLiveMs = Infinity }) => sentMs + timeToLiveMs <= timeMs)
      .flatMap(({ key }) => (topic.model.messages.get(key)?.isExpired === false ? key : []))
    if (aged.length > 0) scene.record({ type: 'aged', topic: topic.name, keys: aged })
    if (expired.length > 0) scene.record({ type: 'expired', topic: topic.name, keys: expired })
  }

  #newlyAged(topic: Topic, timeMs: number): string[] {
    const retentionMsIn = (brokerGroup: string): number =>
      topic.retentionMs ?? (this.#crowded.has(brokerGroup) ? 0 : this.#logRetentionMs)
    return (this.#sent.get(topic) ?? [])
      .filter(({ sentMs, brokerGroup }) => sentMs + retentionMsIn(brokerGroup) <= timeMs)
      .flatMap(({ key }) => (topic.model.messages.get(key)?.isAged === false ? key : []))
  }
}
