/** Which stored messages a link receives: by its selector, `noLocal` and their time to live. */
import { parseSelector, type Selector } from '../filter/jms/selector.ts'
import type { Link } from '../machine/amqp/amqp-rows.ts'
import { holdsOldMessages } from '../machine/catalog/topics.ts'
import type { MachineView } from '../machine/view.ts'
import { senderOf } from '../message/amqp-part.ts'
import type { Matcher } from '../filter/matcher.ts'
import type { Pointer } from '../machine/commands.ts'

const selectors = new WeakMap<Link, Selector>()

/** Rule: the leader has parsed the selector before it proposed the link. */
export function matchesLink(
  matcher: Matcher,
  link: Link,
  stored: Uint8Array,
  pointer: Pointer | undefined,
): boolean {
  const { selector: text, noLocal, mode } = link.fields.source
  const isOfTopic = mode === 'topic' || mode === 'subscription'
  if (noLocal && isOfTopic && senderOf(stored) === link.connection.fields.containerId) return false
  if (text === '') return true
  let selector = selectors.get(link)
  if (selector === undefined) {
    selector = parseSelector(text)
    selectors.set(link, selector)
  }
  return matcher.matches(selector, stored, pointer)
}

/** As for other protocols, the time to live does not apply to dead letters or to redriven messages. */
export function canExpireIn(view: MachineView, queue: number): boolean {
  return !holdsOldMessages(view.topicById(view.queue(queue)?.topicId ?? 0)?.name ?? '')
}
