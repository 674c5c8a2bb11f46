/** Parses a filter expression of either language, for every protocol. */
import { BrokerError } from '../../base/errors.ts'
import type { MessageFilter } from './message-filter.ts'
import { sqlFilterOf } from './sql/sql-filter.ts'
import { SqlFault } from './sql/tree.ts'
import { parseTagFilter } from './tag-filter.ts'

const TAGS_CHARACTERS_MAX = 65_536

/** An empty tag expression matches every message. Throws BAD_REQUEST with the reason for an illegal expression. */
export function parseFilter(language: 'tag' | 'sql', text: string): MessageFilter {
  if (language === 'sql') return sqlFilter(text)
  const filter = text.length > TAGS_CHARACTERS_MAX ? undefined : parseTagFilter(text)
  if (filter === undefined) throw new BrokerError('BAD_REQUEST', 'the filter expression names no tag')
  return filter
}

function sqlFilter(text: string): MessageFilter {
  try {
    return sqlFilterOf(text)
  } catch (cause) {
    if (!(cause instanceof SqlFault)) throw cause
    const message = `the SQL filter is illegal at character ${cause.at + 1}: ${cause.message}`
    throw new BrokerError('BAD_REQUEST', message, { cause })
  }
}
