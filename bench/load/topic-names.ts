/** The topics of a load. */

/** A single topic has the name itself. Several have numbered names of one length. */
export function topicNames(name: string, count: number): string[] {
  if (count === 1) return [name]
  return Array.from({ length: count }, (_, n) => `${name}-${String(n).padStart(4, '0')}`)
}
