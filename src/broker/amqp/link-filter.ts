/** Which stored messages a link receives, by its selector and `noLocal`. */
import type { Selection } from '../delivery/verdict.ts'
import { parseSelector, type Selector } from '../filter/jms/selector.ts'
import type { Matcher } from '../filter/matcher.ts'
import type { Link } from '../machine/amqp/amqp-rows.ts'
import { senderOf } from '../message/amqp-part.ts'

const selectors = new WeakMap<Link, Selector>()

/** The link's selection. Parsing cannot fail here, because the leader checked the selector before it proposed the link. */
export function selectionOf(matcher: Matcher, link: Link): Selection {
  const { selector: text, noLocal, mode } = link.fields.source
  const skipsOwn = noLocal && (mode === 'topic' || mode === 'subscription')
  if (text !== '' && !selectors.has(link)) selectors.set(link, parseSelector(text))
  const selector = selectors.get(link)
  return {
    matches(stored, pointer) {
      if (skipsOwn && senderOf(stored) === link.connection.fields.containerId) return false
      return selector === undefined || matcher.matches(selector, stored, pointer)
    },
    mismatch: mode === 'queue' && selector !== undefined ? 'leave' : 'filtered',
  }
}
