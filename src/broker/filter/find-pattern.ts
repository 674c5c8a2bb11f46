/**
 * Substring search for LIKE and CONTAINS by the shift-and algorithm (Baeza-Yates and Gonnet, 1992), which compares 32
 * characters of the pattern at once. `RegExp` and `indexOf` can take the product of the two lengths. Pure.
 */

/** In a pattern, matches any one code point. */
export const ANY = -1
const WORD_BITS = 32

/** The worst case of a search for a pattern of this length, in passes over the text. */
export function searchPasses(length: number): number {
  return Math.ceil(length / WORD_BITS)
}

/** The end of the first occurrence of the code points at or after `start`; -1 if there is none. */
export function findPattern(text: string, pattern: readonly number[], start: number): number {
  if (pattern.length === 0) return start
  if (pattern.length > text.length - start) return -1
  const { masks, wildcards } = masksOf(pattern)
  // Bit n is set if the text so far ends with the first n + 1 code points of the pattern.
  const state = wildcards.map(() => 0)
  const lastBit = 1 << ((pattern.length - 1) % WORD_BITS)
  for (let at = start; at < text.length;) {
    const point = text.codePointAt(at) ?? 0
    at += point > 0xffff ? 2 : 1
    const mask = masks.get(point) ?? wildcards
    for (let word = 0, carry = 1; word < state.length; word++) {
      const bits = state[word] ?? 0
      state[word] = ((bits << 1) | carry) & (mask[word] ?? 0)
      carry = bits >>> (WORD_BITS - 1)
    }
    if (((state[state.length - 1] ?? 0) & lastBit) !== 0) return at
  }
  return -1
}

/** The places at which each code point fits. The masks are not kept, because they can be far larger than the pattern. */
function masksOf(pattern: readonly number[]): { masks: Map<number, number[]>; wildcards: number[] } {
  const wildcards = Array<number>(searchPasses(pattern.length)).fill(0)
  const masks = new Map<number, number[]>()
  pattern.forEach((point, at) => point === ANY && setBit(wildcards, at))
  pattern.forEach((point, at) => masks.set(point, setBit(masks.get(point) ?? wildcards.slice(), at)))
  return { masks, wildcards }
}

function setBit(words: number[], at: number): number[] {
  const word = Math.floor(at / WORD_BITS)
  words[word] = (words[word] ?? 0) | (1 << (at % WORD_BITS))
  return words
}
