/** A count with its noun. */

/** `1 queue`, `2 queues`. Give `plural` if it is not `what` with an `s`: `1 entry is`, `2 entries are`. */
export function countText(count: number, what: string, plural: string = `${what}s`): string {
  return `${count} ${count === 1 ? what : plural}`
}
