/** How configuration entries are filtered and their values explained. */
import type { ConfigEntry } from '../../../../rpc/generated/admin-types.ts'
import { formatBytes, formatDuration } from '../../core/format.ts'
import { matches } from '../../core/text.ts'

/** A key that waits for a restart counts as changed, even if the value in use is the default. */
export function selectEntries(
  entries: readonly ConfigEntry[],
  search: string,
  isChangedOnly: boolean,
): ConfigEntry[] {
  return entries.filter(
    (entry) =>
      (!isChangedOnly || !entry.isDefault || entry.needsRestart) &&
      matches(search, entry.key, entry.value, entry.description),
  )
}

/** A large size or duration in a readable unit; `undefined` for any other value. */
export function readableValue({ type, value }: Pick<ConfigEntry, 'type' | 'value'>): string | undefined {
  const number = Number(value)
  if (type === 'size' && number >= 1024) return formatBytes(number)
  if (type === 'duration (ms)' && number >= 1000) return formatDuration(number)
  return undefined
}

/** Splits Markdown into plain text, at even indexes, and code spans. A link becomes its text. */
export function codeSpans(markdown: string): string[] {
  return markdown.replace(/\[([^\]]+)\]\([^)]+\)/g, '$1').split('`')
}
