/** Numbers, sizes, durations and times in the current language. An absent or non-finite value is "unknown", never 0. */
import { bytesText } from '../../../base/text/byte-text.ts'
import { locale } from './preferences.ts'
import { strings } from './strings.ts'

type Maybe = number | null | undefined

const t = strings({
  en: {
    unknown: 'unknown',
    ms: 'ms',
    s: 's',
    min: 'min',
    h: 'h',
    d: 'd',
    now: 'just now',
    ago: (span: string) => `${span} ago`,
    ahead: (span: string) => `in ${span}`,
  },
  zh: {
    unknown: '未知',
    ms: '毫秒',
    s: '秒',
    min: '分',
    h: '小时',
    d: '天',
    now: '刚刚',
    ago: (span) => `${span}前`,
    ahead: (span) => `${span}后`,
  },
})

const numberFormats = new Map<string, Intl.NumberFormat>()

/** `1,234,567`, with at most `fractionDigitsMax` decimals. */
export function formatNumber(value: Maybe, fractionDigitsMax = 0): string {
  return isKnown(value) ? numberFormat('standard', fractionDigitsMax).format(value) : t.unknown
}

/** `1.2M`, for axes and tiles. */
export function formatCompact(value: Maybe): string {
  return isKnown(value) ? numberFormat('compact', 1).format(value) : t.unknown
}

/** `12.5/s`. */
export function formatRate(perSecond: Maybe): string {
  if (!isKnown(perSecond)) return t.unknown
  return `${formatNumber(perSecond, perSecond < 1 ? 2 : perSecond < 100 ? 1 : 0)}/${t.s}`
}

/** `1.5 MiB`. */
export function formatBytes(bytes: Maybe): string {
  return isKnown(bytes) ? bytesText(bytes) : t.unknown
}

/** `250 ms`, `1.5 s`, `3 min 20 s`, `2 d 4 h`. */
export function formatDuration(ms: Maybe): string {
  if (!isKnown(ms)) return t.unknown
  if (ms < 0) return `-${formatDuration(-ms)}`
  if (ms < 999.5) return `${formatNumber(ms, ms < 10 ? 2 : 0)} ${t.ms}`
  if (ms < 59_950) return `${formatNumber(ms / 1000, 1)} ${t.s}`
  const seconds = Math.round(ms / 1000)
  if (seconds < 3600) return twoUnits(seconds, 60, t.min, t.s)
  if (seconds < 86_400) return twoUnits(Math.floor(seconds / 60), 60, t.h, t.min)
  return twoUnits(Math.floor(seconds / 3600), 24, t.d, t.h)
}

/** `2026-01-31 14:05:09` in the browser's time zone, optionally with milliseconds. */
export function formatTime(epochMs: Maybe, hasMilliseconds = false): string {
  const date = new Date(epochMs ?? Number.NaN)
  if (Number.isNaN(date.getTime())) return t.unknown
  const day = `${date.getFullYear()}-${pad(date.getMonth() + 1)}-${pad(date.getDate())}`
  const clock = `${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}`
  return `${day} ${clock}${hasMilliseconds ? `.${pad(date.getMilliseconds(), 3)}` : ''}`
}

/** `5 min ago` or `in 2 h`. */
export function formatRelative(epochMs: Maybe, nowMs: number = Date.now()): string {
  if (!isKnown(epochMs)) return t.unknown
  const spanMs = Math.floor(Math.abs(nowMs - epochMs) / 1000) * 1000
  if (spanMs === 0) return t.now
  return (epochMs < nowMs ? t.ago : t.ahead)(formatDuration(spanMs))
}

function twoUnits(count: number, perLarge: number, large: string, small: string): string {
  const rest = count % perLarge
  return `${formatNumber(Math.floor(count / perLarge))} ${large}${rest === 0 ? '' : ` ${rest} ${small}`}`
}

function numberFormat(notation: 'standard' | 'compact', maximumFractionDigits: number): Intl.NumberFormat {
  const key = `${locale()} ${notation} ${maximumFractionDigits}`
  const format =
    numberFormats.get(key) ?? new Intl.NumberFormat(locale(), { notation, maximumFractionDigits })
  numberFormats.set(key, format)
  return format
}

function isKnown(value: Maybe): value is number {
  return Number.isFinite(value)
}

function pad(value: number, width = 2): string {
  return String(value).padStart(width, '0')
}
