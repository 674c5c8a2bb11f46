/** Turns time into events of the history: it reports what has aged, expired or become absent before a broker may treat it so. */
import { HOUR_MS } from '../settings.ts'
import type { Scene, Topic } from './scene.ts'

/** More than the clocks advance between two skips, and than a broker's time for a message differs from ours. */
const MARGIN_MS = HOUR_MS
/** Under a size limit, a reader may be absent after an hour. A whole run takes half an hour without its skips. */
const CROWDED_ABSENCE_MS = HOUR_MS / 3

interface Dated {
  readonly key: string
  readonly brokerGroup: string
  readonly sentMs: number
  readonly timeToLiveMs: number | undefined
}

interface Reader {
  readonly topic: string
  readonly group: string
  readonly brokerGroup: string
}

export class Calendar {
  readonly #scene: Scene
  /** The time for which the log has every message, unless its size limit is reached. */
  readonly #logRetentionMs: number
  readonly #sent = new Map<Topic, Dated[]>()
  readonly #lastAcknowledgedMs = new Map<Topic, number>()
  /** The broker groups whose log may be at its size limit. */
  readonly #crowded = new Set<string>()
  /** `retention.hoursMax`, by broker group. */
  readonly #hardLimitsMs = new Map<string, number>()
  /** When each reader last acknowledged a message, until it is reported as absent. */
  readonly #progress = new Map<string, Reader & { readonly atMs: number }>()

  constructor(scene: Scene, logRetentionMs: number) {
    this.#scene = scene
    this.#logRetentionMs = logRetentionMs
  }

  add(topic: Topic, messages: readonly Dated[]): void {
    this.#sent.getOrInsert(topic, []).push(...messages)
    this.#lastAcknowledgedMs.set(topic, this.#scene.wallMs)
    this.#advanceIn(topic, 0)
  }

  progressed(reader: Reader): void {
    this.#progress.set(JSON.stringify(reader), { ...reader, atMs: this.#scene.wallMs })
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
    for (const [name, { atMs, ...reader }] of this.#progress) {
      const isCrowded = this.#crowded.has(reader.brokerGroup)
      const absentAtMs = atMs + (isCrowded ? CROWDED_ABSENCE_MS : this.#logRetentionMs - MARGIN_MS)
      if (this.#scene.wallMs + ms < absentAtMs) continue
      this.#progress.delete(name)
      this.#scene.record({ type: 'absent', ...reader })
    }
  }

  /** Call it before `retention.hoursMax` is set, and after it is removed. */
  limit(brokerGroup: string, ms: number): void {
    this.#hardLimitsMs.set(brokerGroup, ms)
    this.advance(0)
  }

  /** Call it before large sends. Until `relieve`, the size limit may delete any message without a retention time of its own. */
  crowd(brokerGroup: string): void {
    this.#crowded.add(brokerGroup)
    this.#scene.record({ type: 'space', brokerGroup, isShort: true })
    this.advance(0)
  }

  relieve(brokerGroup: string): void {
    this.#crowded.delete(brokerGroup)
    this.#scene.record({ type: 'space', brokerGroup, isShort: false })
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
    const limitMsIn = (brokerGroup: string): number =>
      topic.retentionMs ?? this.#hardLimitsMs.get(brokerGroup) ?? Infinity
    const limited = (this.#sent.get(topic) ?? [])
      .filter(({ sentMs, brokerGroup }) => sentMs + limitMsIn(brokerGroup) <= timeMs)
      .flatMap(({ key }) => (topic.model.messages.get(key)?.isLimited === false ? key : []))
    if (limited.length > 0) scene.record({ type: 'limited', topic: topic.name, keys: limited })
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
