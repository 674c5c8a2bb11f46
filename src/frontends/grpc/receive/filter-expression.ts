/** Parses the filter expression of a receive, a pull or a subscription. */
import { BrokerError } from '../../../base/errors.ts'
import { type MessageFilter, parseFilter } from '../../../broker/api/messages.ts'
import type { FilterExpression } from '../../../rpc/generated/apache-definition.ts'
import { Code, FilterType } from '../../../rpc/generated/apache-enums.ts'
import { refuse } from '../../../messaging/refusal.ts'

/** An absent expression matches everything. Throws `Refusal` ILLEGAL_FILTER_EXPRESSION. */
export function filterOf(expression: FilterExpression | null): MessageFilter {
  try {
    return parseFilter(expression?.type === FilterType.SQL ? 'sql' : 'tag', expression?.expression ?? '')
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return refuse(Code.ILLEGAL_FILTER_EXPRESSION, error.message)
  }
}
