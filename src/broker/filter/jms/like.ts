/**
 * The patterns of LIKE. Each part between two `%` has a fixed length, and its first occurrence is always the best, so
 * matching never returns to earlier text. Pure.
 */
import { ANY, findPattern } from '../find-pattern.ts'

/** `undefined` if the pattern ends with the escape character. */
export function likeMatcher(pattern: string, escape?: string): ((text: string) => boolean) | undefined {
  const first: number[] = []
  const middle: number[][] = []
  let last = first
  let isEscaped = false
  for (const character of pattern) {
    if (!isEscaped && character === escape) isEscaped = true
    else if (!isEscaped && character === '%') {
      if (last !== first && last.length > 0) middle.push(last)
      last = []
    } else {
      last.push(!isEscaped && character === '_' ? ANY : (character.codePointAt(0) ?? 0))
      isEscaped = false
    }
  }
  if (isEscaped) return undefined
  if (last === first) return (text) => matchAt(text, first, 0) === text.length
  return (text) => {
    let at = matchAt(text, first, 0)
    for (const part of middle) {
      if (at === -1) break
      at = findPattern(text, part, at)
    }
    const lastStart = suffixStart(text, last.length)
    return at !== -1 && lastStart >= at && matchAt(text, last, lastStart) !== -1
  }
}

/** The end of the part if the text has it at `start`; otherwise -1. */
function matchAt(text: string, part: readonly number[], start: number): number {
  let at = start
  for (const wanted of part) {
    const point = text.codePointAt(at)
    if (point === undefined || (wanted !== ANY && wanted !== point)) return -1
    at += point > 0xffff ? 2 : 1
  }
  return at
}

/** Where the last `count` code points begin; negative if the text has fewer. */
function suffixStart(text: string, count: number): number {
  let at = text.length
  for (let left = count; left > 0 && at >= 0; left--) at -= (text.codePointAt(at - 2) ?? 0) > 0xffff ? 2 : 1
  return at
}
