/** JMS selectors over the stored messages of every protocol. */
import { selectorFieldsOf } from '../../message/amqp-fields.ts'
import type { MessageFilter } from '../message-filter.ts'
import { ParsedMessage } from '../parsed-message.ts'
import { compileSelector } from './compile.ts'
import type { Value } from './values.ts'

export type Selector = Pick<MessageFilter, 'matches'>

/** A blank selector matches every message. Throws BAD_REQUEST with the position and the reason. */
export function parseSelector(text: string): Selector {
  const program = compileSelector(text)
  if (program === undefined) return { matches: () => true }
  return {
    matches(stored, parsed = new ParsedMessage()) {
      const fields = parsed.fields ?? parseFields(stored, parsed)
      let longest = 0
      const result = program.evaluate((name) => {
        const value = fields.get(name) ?? null
        if (typeof value === 'string') longest = Math.max(longest, value.length)
        return value
      })
      parsed.evaluated(program.passes, longest)
      return result === true
    },
  }
}

function parseFields(stored: Uint8Array, into: ParsedMessage): ReadonlyMap<string, Value> {
  into.fields = selectorFieldsOf(stored)
  for (const [name, value] of into.fields) into.added(name, value)
  return into.fields
}
