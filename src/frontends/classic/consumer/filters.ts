/** The tag and SQL92 filters of classic subscriptions. */
import { onGroup, onTopic } from '../../../auth/permission.ts'
import { BrokerError } from '../../../base/errors.ts'
import { type MessageFilter, parseFilter } from '../../../broker/api/messages.ts'
import type { Handler } from '../api.ts'
import { RemotingError } from '../codec/command.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { filterCheckOf } from '../session/bodies.ts'

/** Throws `RemotingError` SUBSCRIPTION_PARSE_FAILED with the reason. */
export function classicFilter(expressionType: string, expression: string): MessageFilter {
  if (expressionType !== 'TAG' && expressionType !== 'SQL92') {
    const remark = `the expression type "${expressionType.slice(0, 64)}" is neither TAG nor SQL92`
    throw new RemotingError(ResponseCode.SUBSCRIPTION_PARSE_FAILED, remark)
  }
  try {
    return parseFilter(expressionType === 'TAG' ? 'tag' : 'sql', expression)
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    throw new RemotingError(ResponseCode.SUBSCRIPTION_PARSE_FAILED, error.message)
  }
}

/** CHECK_CLIENT_CONFIG. A refusal makes the consumer's `start()` throw. */
export function filterCheckHandler(): Handler {
  return {
    code: RequestCode.CHECK_CLIENT_CONFIG,
    at: 'entry',
    permissions: (command) => {
      const { group, subscriptionData } = filterCheckOf(command)
      return [onGroup(group, 'Sub'), onTopic(subscriptionData.topic, 'Sub')]
    },
    handle: (_, command) => {
      const { expressionType, subString } = filterCheckOf(command).subscriptionData
      classicFilter(expressionType, subString)
      return { code: ResponseCode.SUCCESS }
    },
  }
}
