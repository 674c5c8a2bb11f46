/** The filter of a receive, a pull or a subscription, as its client wrote it. */
import { utf8, utf8Text } from '../../base/bytes.ts'
import { BYTES, choice, converted, struct } from '../../base/encoding/layout.ts'
import { BrokerError } from '../../base/errors.ts'
import { type MessageFilter, parseFilter } from '../../broker/api/messages.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import { refuse } from '../refusal.ts'

export interface WrittenFilter {
  readonly language: 'tag' | 'sql'
  readonly expression: string
}

export const WRITTEN_FILTER = struct<WrittenFilter>({
  language: choice(['tag', 'sql']),
  expression: converted(BYTES, utf8, utf8Text),
})

/** Throws `Refusal` ILLEGAL_FILTER_EXPRESSION. */
export function compileFilter({ language, expression }: WrittenFilter): MessageFilter {
  try {
    return parseFilter(language, expression)
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return refuse(Code.ILLEGAL_FILTER_EXPRESSION, error.message)
  }
}
