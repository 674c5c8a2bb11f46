/** The handlers of a server by request code. Pure. */
import { assert } from '../../../base/assert.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { EntryHandler, Handler, LeaderHandler, MemberHandler, ServiceHandler } from '../api.ts'

export class HandlerTable {
  readonly service = new Map<number, ServiceHandler>()
  readonly entry = new Map<number, EntryHandler>()
  readonly leader = new Map<number, LeaderHandler>()
  readonly member = new Map<number, MemberHandler>()

  add(handlers: readonly Handler[]): this {
    for (const handler of handlers) {
      assert(!this[handler.at].has(handler.code), 'a request code has one handler of each kind')
      if (handler.at === 'service') this.service.set(handler.code, handler)
      else if (handler.at === 'entry') this.entry.set(handler.code, handler)
      else if (handler.at === 'leader') this.leader.set(handler.code, handler)
      else this.member.set(handler.code, handler)
    }
    return this
  }
}

/** The error for a code without a handler, in Apache's words. */
export function unsupported(code: number): BrokerError {
  return new BrokerError('NOT_IMPLEMENTED', `request type ${code} not supported`)
}
