/** Converts between the text of form fields and request values. Invalid text throws an `ApiError` that names the field. */
import { parseDurationMs } from '../../../../base/text/human-input.ts'
import { ApiError } from '../../kit/index.ts'
import { shared } from './strings.ts'

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
] as const

/** A duration in milliseconds. Empty text is 0, which requests use for the default. */
export function durationIn(field: string, text: string): number {
  if (text.trim() === '') return 0
  const ms = parseDurationMs(text)
  if (ms === undefined) throw new ApiError('BAD_REQUEST', shared.badDuration(field))
  return ms
}

/** The exact inverse of `durationIn`. */
export function durationText(ms: number): string {
  if (ms === 0) return ''
  const [unit, unitMs] = UNITS.find(([, size]) => ms % size === 0) ?? ['ms', 1]
  return `${ms / unitMs}${unit}`
}

/** A whole number from 0. */
export function wholeIn(field: string, text: string): number {
  const value = Number(text)
  if (text.trim() !== '' && Number.isSafeInteger(value) && value >= 0) return value
  throw new ApiError('BAD_REQUEST', shared.badNumber(field))
}

/** The value of a `datetime-local` field in milliseconds since 1970. */
export function timeIn(field: string, text: string): number {
  const ms = new Date(text).getTime()
  if (ms >= 0) return ms
  throw new ApiError('BAD_REQUEST', shared.badTime(field))
}
