/** The tag and SQL92 filters of classic subscriptions. */
import { struct, TEXT } from '../../base/encoding/layout.ts'
import { BrokerError } from '../../base/errors.ts'
import { type MessageFilter, parseFilter } from '../../broker/api/messages.ts'
import { LONG_TEXT } from './layouts.ts'

export interface FilterExpression {
  readonly expressionType: string
  readonly expression: string
}

export const FILTER_EXPRESSION = struct<FilterExpression>({ expressionType: TEXT, expression: LONG_TEXT })

/** Throws `BrokerError` with the detail `illegal-filter`. */
export function classicFilter({ expressionType, expression }: FilterExpression): MessageFilter {
  if (expressionType !== 'TAG' && expressionType !== 'SQL92')
    throw illegalFilter(`the expression type "${expressionType.slice(0, 64)}" is neither TAG nor SQL92`)
  try {
    return parseFilter(expressionType === 'TAG' ? 'tag' : 'sql', expression)
  } catch (error) {
    throw error instanceof BrokerError ? illegalFilter(error.message) : error
  }
}

function illegalFilter(message: string): BrokerError {
  return new BrokerError('BAD_REQUEST', message, { detail: 'illegal-filter' })
}
