/** Durations as a person writes them: 500ms, 1s, 10m, 72h, 1h30m. */
import { InvalidArgumentError } from 'commander'
import { parseDurationMs } from '../../base/text/human-input.ts'

/** Milliseconds, more than 0. Throws commander's `InvalidArgumentError` with `help`. */
export function durationMs(text: string, help = 'give a duration such as 500ms, 10s, 2h or 3d.'): number {
  const ms = parseDurationMs(text)
  if (ms !== undefined && ms > 0) return ms
  throw new InvalidArgumentError(help)
}

/** A commander parser for whole seconds in a range, written as `90` or as a duration such as `1m30s`. */
export function wholeSeconds(min: number, max: number): (text: string) => number {
  return (text) => {
    const seconds = (parseDurationMs(text, 1_000) ?? Number(text) * 1_000) / 1_000
    if (Number.isInteger(seconds) && seconds >= min && seconds <= max) return seconds
    throw new InvalidArgumentError(`give whole seconds from ${min} to ${max}, or a duration such as 5m.`)
  }
}
