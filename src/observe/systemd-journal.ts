/** Syslog priorities for standard error. systemd files a line without a `<N>` prefix as `info` (sd-daemon(3)). */
import { fstatSync } from 'node:fs'
import type { LogLevel } from '../config/config.ts'

const PRIORITIES: Readonly<Record<LogLevel, number>> = { debug: 7, info: 6, warn: 4, error: 3 }

/** Whether standard error goes to the journal. Children inherit the variable, so its presence alone proves nothing. */
export function isJournalConnected(): boolean {
  const stream = process.env['JOURNAL_STREAM']
  if (stream === undefined) return false
  const { dev, ino } = fstatSync(2, { bigint: true })
  return stream === `${dev}:${ino}`
}

/** Prefixes every line of `text`. The journal removes the prefix. */
export function withPriority(level: LogLevel, text: string): string {
  return text.replace(/^(?=.)/gm, `<${PRIORITIES[level]}>`)
}
