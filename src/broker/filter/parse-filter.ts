/** Parses a filter expression of either language, for every protocol. */
import { BrokerError } from '../../base/errors.ts'
import type { MessageFilter } from './message-filter.ts'
import { sqlFilterOf } from './sql/sql-filter.ts'
import { SqlFault } from './sql/tree.ts'
import { ALL_MESSAGES, parseTagFilter } from './tag-filter.ts'
import type { ClassicSubscription } from '../machine/classic/classic-commands.ts'
import type { FilterText } from '../machine/subscription/subscription-commands.ts'

const TAGS_CHARACTERS_MAX = 65_536

/** An empty tag expression matches every message. Throws BAD_REQUEST with the reason for an illegal expression. */
export function parseFilter(language: 'tag' | 'sql', text: string): MessageFilter {
  if (language === 'sql') return sqlFilter(text)
  const filter = text.length > TAGS_CHARACTERS_MAX ? undefined : parseTagFilter(text)
  if (filter === undefined) throw new BrokerError('BAD_REQUEST', 'the filter expression names no tag')
  return filter
}

/** `undefined` for an illegal expression, which a heartbeat may carry and which fails only the pulls of its topic. */
export function parseSubscription({
  expressionType,
  expression,
}: ClassicSubscription): MessageFilter | undefined {
  if (expressionType !== 'TAG' && expressionType !== 'SQL92') return undefined
  return legalFilter({ language: expressionType === 'TAG' ? 'tag' : 'sql', expression })
}

/** An expression that this version cannot evaluate gets a stand-in, which matches every message. */
export function parseRecorded(text: FilterText): MessageFilter {
  return legalFilter(text) ?? { ...ALL_MESSAGES, text }
}

/** `undefined` for an illegal or opaque expression. */
export function legalFilter({ language, expression }: FilterText): MessageFilter | undefined {
  try {
    return language === 'opaque' ? undefined : parseFilter(language, expression)
  } catch (error) {
    if (error instanceof BrokerError) return undefined
    throw error
  }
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
