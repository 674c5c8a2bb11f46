/** Checks the names in a request before they enter the log, which keeps even an operation that `apply` refuses. */
import { NAME_BYTES_MAX, REASON_BYTES_MAX, SELECTOR_BYTES_MAX } from '../../base/amqp/amqp-limits.ts'
import { checkText } from '../../base/text/request-rules.ts'
import type { Refused, Request } from '../machine/amqp/operations.ts'
import { refusalOf } from './refusals.ts'

/** Refuses a request with an invalid name or selector. The addresses of sends do not enter the log, and `Destinations` checks them. */
export function textRefusal(request: Request): Refused | undefined {
  try {
    if (request.type === 'open') checkText('a container id', request.containerId, NAME_BYTES_MAX)
    if (request.type === 'lookup') checkText('a subscription name', request.subscription.name, NAME_BYTES_MAX)
    if (request.type === 'explain') checkText('a reason', request.reason, REASON_BYTES_MAX)
    if (request.type === 'inspect') checkText('an address', request.address, NAME_BYTES_MAX)
    if (request.type === 'attach') {
      const { address, subscription, selector } = request.source
      checkText('an address', address, NAME_BYTES_MAX)
      checkText('a subscription name', subscription?.name ?? '', NAME_BYTES_MAX)
      checkText('a selector', selector, SELECTOR_BYTES_MAX)
    }
    return undefined
  } catch (error) {
    return refusalOf(error)
  }
}
