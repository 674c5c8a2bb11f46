/** What the filters of the simulated clients select. The model shares neither a parser nor a decoder with the broker's filters. */
import { assert } from '../../../../src/base/assert.ts'
import type { MessageFilter } from '../../../../src/broker/filter/message-filter.ts'
import { parseFilter } from '../../../../src/broker/filter/parse-filter.ts'
import { readStoredHeader } from '../../../../src/broker/machine/queue/stored-message.ts'
import type { Message } from '../../../../src/rpc/generated/apache-definition.ts'
import { codecOf } from '../../../../src/rpc/protos.ts'

export interface Expression {
  readonly language: 'tag' | 'sql'
  readonly text: string
}

/** This tag has the hash of `odd`, so the leader claims odd messages for it, and rejects them only when it reads them. */
export const COLLIDING_TAG = 'twin2906akdg'

const MESSAGES = codecOf<Message>('apache.rocketmq.v2.Message')
const COMPARISON = /^(\w+) (=|<>) '([^']*)'$/
const expressions = new WeakMap<MessageFilter, Expression>()

/** The broker's filter for an expression, which `expressionBehind` returns. */
export function modeledFilter(language: Expression['language'], text: string): MessageFilter {
  const filter = parseFilter(language, text)
  expressions.set(filter, { language, text })
  return filter
}

/** A filter that is not from `modeledFilter` may reject nothing. */
export function expressionBehind(filter: MessageFilter): Expression {
  return expressions.get(filter) ?? { language: 'tag', text: '*' }
}

export function selects({ language, text }: Expression, stored: Uint8Array): boolean {
  if (text === '*') return true
  const header = readStoredHeader(stored)
  assert(header !== undefined, 'a filtered message has a valid header')
  const message = MESSAGES.decode(
    Buffer.from(stored.subarray(header.headerBytes, header.headerBytes + header.rawLength)),
  )
  if (language === 'tag') return text.split('||').some((tag) => tag.trim() === message.systemProperties?.tag)
  const [, name, operator, literal] = COMPARISON.exec(text) ?? []
  assert(name !== undefined, 'the model knows the form of an SQL filter', { text })
  const value = message.userProperties[name]
  // A comparison with a missing property is unknown, which selects nothing.
  return value !== undefined && (value === literal) === (operator === '=')
}
