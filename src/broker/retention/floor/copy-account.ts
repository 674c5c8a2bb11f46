/**
 * The log that this member's moves have written, by segment. A move writes more than its messages: the command, and a page
 * of each queue. For small messages in many queues that is a multiple of their size, and no formula predicts it.
 */

interface Copies {
  bytes: number
  /** The largest size of all live data while these copies were written. */
  liveBytes: number
}

export class CopyAccount {
  /** The copies in each segment, by the segment's start position. */
  readonly #bySegment = new Map<number, Copies>()

  add(segmentStart: number, bytes: number, liveBytes: number): void {
    const copies = this.#bySegment.get(segmentStart) ?? { bytes: 0, liveBytes: 0 }
    copies.bytes += bytes
    copies.liveBytes = Math.max(copies.liveBytes, liveBytes)
    this.#bySegment.set(segmentStart, copies)
  }

  /** Forgets the segments below the floor. */
  dropBelow(floor: number): void {
    for (const start of this.#bySegment.keys()) if (start < floor) this.#bySegment.delete(start)
  }

  /** An estimate of the copies that are still needed: they are assumed to have shrunk as all live data has. */
  neededBytes(liveBytes: number): number {
    let bytes = 0
    for (const copies of this.#bySegment.values())
      bytes += copies.bytes * Math.min(1, liveBytes / Math.max(1, copies.liveBytes))
    return bytes
  }
}
