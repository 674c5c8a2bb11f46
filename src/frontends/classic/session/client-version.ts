/** Names the version that a classic client reports in each request. */

/** The ordinals of 4.0.0-SNAPSHOT and 5.9.9 in Apache's `MQVersion.Version`. Between them the numbering is regular. */
const ORDINAL_FIRST = 212
const ORDINAL_LAST = 611

/**
 * The release of a Java client, such as `5.5.0`, or else `protocol N`. Libraries in other languages send a fixed ordinal
 * that is unrelated to their own release.
 */
export function clientVersion(language: string, ordinal: number): string {
  const isRegular = Number.isInteger(ordinal) && ordinal >= ORDINAL_FIRST && ordinal <= ORDINAL_LAST
  if (language !== 'JAVA' || !isRegular) return `protocol ${ordinal}`
  // Each release follows its snapshot, and each part of its number is one digit.
  const steps = ordinal - ORDINAL_FIRST
  const release = String(400 + Math.floor(steps / 2))
    .split('')
    .join('.')
  return steps % 2 === 0 ? `${release}-SNAPSHOT` : release
}
