/** Coverage marks: counts of the rare events that a run reached. A run that reaches none proves little. */

/** Each of these must occur in a large enough set of seeds. */
export const MARKS = [
  'conflict repaired',
  'change begun',
  'change done',
  'change under fault',
  'change handed on',
  'change abandoned',
  'configuration cut',
  'leader removed',
  'transfer done',
  'transfer given up',
  'read',
  'read refused',
  'log forgotten',
  'state sent',
  'state taken',
  'state passed over',
] as const

export type Mark = (typeof MARKS)[number]

/** The marks of one run. */
export class Marks {
  readonly #counts = new Map<Mark, number>()

  hit(mark: Mark): void {
    this.#counts.set(mark, this.count(mark) + 1)
  }

  count(mark: Mark): number {
    return this.#counts.get(mark) ?? 0
  }

  /** The counts under their tally names, such as `reached: change done`. */
  get all(): Readonly<Record<string, number>> {
    return Object.fromEntries(MARKS.map((mark) => [`reached: ${mark}`, this.count(mark)]))
  }
}
