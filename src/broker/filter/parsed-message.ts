/** The values that filters have read from one message, and the cost of the current evaluation. Pure. */
import type { Value } from './jms/values.ts'

/** The estimated memory of a cache entry with one empty map, and of a map entry without its characters. */
const MESSAGE_BYTES = 256
const VALUE_BYTES = 80
/** The characters that an operator examines in one unit of the scheduler. */
const CHARACTERS_PER_UNIT = 16

/** Rule: no value is a view of the message's bytes, which the log reuses. */
export class ParsedMessage {
  /** For JMS selectors: all header fields and properties. */
  fields: ReadonlyMap<string, Value> | undefined
  /** For SQL filters: the properties that any filter has named. */
  texts: Map<string, string | null> | undefined
  /** The estimated memory; 0 while nothing is parsed. */
  bytes = 0
  units = 0

  /** Accounts for a value that was added to `fields` or `texts`. */
  added(name: string, value: Value): void {
    const characters = name.length + (typeof value === 'string' ? value.length : 0)
    this.bytes = (this.bytes || MESSAGE_BYTES) + VALUE_BYTES + 2 * characters
    this.evaluated(1, characters)
  }

  /** Accounts for `passes` operations that are each linear in a text of at most `characters`. */
  evaluated(passes: number, characters: number): void {
    this.units += passes * (1 + Math.floor(characters / CHARACTERS_PER_UNIT))
  }
}
