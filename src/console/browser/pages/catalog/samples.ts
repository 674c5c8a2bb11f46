/**
 * The history of the topics and consumer groups whose pages were open last. The browser keeps it, so that a member's
 * memory does not depend on the number of topics. Pure.
 */
import type { Sample } from '../../charts/series.ts'
import { mergePoints } from '../overview/history.ts'

export const SUBJECTS_MAX = 16
/** A history has at most one point in each slot of this length, however often its page reloads. */
export const SLOT_MS = 2_500

/** An absent figure is a gap. */
export interface Figures {
  readonly perSecond?: number | undefined
  readonly lag?: number | undefined
  /** Distinguishes a topic or a group from an earlier one of its name. */
  readonly createdMs?: number | undefined
}

export type Point = Sample & Figures

export class Samples {
  /** The most recently sampled subject is last. */
  readonly #bySubject = new Map<string, readonly Point[]>()

  /** Returns the history of the subject with the new point, oldest first. */
  add(subject: string, nowMs: number, figures: Figures): readonly Point[] {
    const known = this.#bySubject.get(subject) ?? []
    const createdMs = known.findLast((point) => point.createdMs !== undefined)?.createdMs
    const isRecreated = (figures.createdMs ?? createdMs) !== (createdMs ?? figures.createdMs)
    const points = mergePoints(isRecreated ? [] : known, [{ ...figures, timeMs: nowMs - (nowMs % SLOT_MS) }])
    this.#bySubject.delete(subject)
    this.#bySubject.set(subject, points)
    for (const old of [...this.#bySubject.keys()].slice(0, -SUBJECTS_MAX)) this.#bySubject.delete(old)
    return points
  }
}
