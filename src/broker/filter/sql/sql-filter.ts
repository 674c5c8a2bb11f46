/** Filters by an SQL92 expression over a message's properties (RocketMQ: FilterType SQL). */
import { SQL_FILTERS_CACHED_MAX } from '../../../base/limits.ts'
import type { MessageFilter } from '../message-filter.ts'
import { compileSql, type SqlProgram } from './evaluate.ts'
import { MessageProperties } from './message-properties.ts'
import { parseSql } from './parse.ts'

/** A message matches when the expression is true for it: not when it is unknown or cannot be evaluated. */
export class SqlFilter implements MessageFilter {
  readonly readsMessage = true
  readonly #program: SqlProgram
  readonly #properties: MessageProperties

  /** Throws `SqlFault`. */
  constructor(expression: string) {
    this.#program = compileSql(parseSql(expression))
    this.#properties = new MessageProperties(this.#program.names)
  }

  /** A tag hash cannot rule out an SQL match. */
  mayMatch(): boolean {
    return true
  }

  matches(stored: Uint8Array): boolean {
    const texts = this.#properties.read(stored)
    return texts !== undefined && this.#program.evaluate(texts) === true
  }
}

/** An LRU cache of filters by expression, least recently used first. */
const cache = new Map<string, SqlFilter>()

/** The filter of an expression: the same object for the same text while it is cached. Throws `SqlFault`. */
export function sqlFilterOf(expression: string): SqlFilter {
  const filter = cache.get(expression) ?? new SqlFilter(expression)
  cache.delete(expression)
  cache.set(expression, filter)
  const [oldest] = cache.keys()
  if (cache.size > SQL_FILTERS_CACHED_MAX && oldest !== undefined) cache.delete(oldest)
  return filter
}
