/** Which stored messages a link receives, by its selector, `noLocal` and its user's permissions. */
import { isTopicQueue } from '../../base/amqp/address.ts'
import type { Selection } from '../delivery/verdict.ts'
import { parseSelector, type Selector } from '../filter/jms/selector.ts'
import type { Matcher } from '../filter/matcher.ts'
import type { Link } from '../machine/amqp/amqp-rows.ts'
import { senderOf } from '../message/amqp-part.ts'
import { COMMON_DEAD_LETTER_QUEUES } from '../../base/amqp/names.ts'
import { deliveryRefusal, isReadable } from '../catalog/topic-rules.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { May } from './destinations.ts'

const selectors = new WeakMap<Link, Selector>()

/** The link's selection. Parsing cannot fail here, because the leader checked the selector before it proposed the link. */
export function selectionOf(matcher: Matcher, link: Link): Selection {
  const { selector: text, noLocal, mode, subscription } = link.fields.source
  const skipsOwn = noLocal && (mode === 'topic' || mode === 'subscription')
  if (text !== '' && !selectors.has(link)) selectors.set(link, parseSelector(text))
  const selector = selectors.get(link)
  return {
    matches(stored, pointer) {
      if (skipsOwn && senderOf(stored) === link.connection.fields.containerId) return false
      return selector === undefined || matcher.matches(selector, stored, pointer)
    },
    mismatch:
      (mode === 'queue' || isTopicQueue(subscription)) && selector !== undefined ? 'leave' : 'filtered',
  }
}

/** A link to a wildcard or a common dead letter queue reads only the topics to which its user could attach directly. */
export function mayRead(
  { view, may }: { readonly view: MachineView; readonly may: May },
  { fields, connection, wildcard }: Link,
  topicId: number,
): boolean {
  if (wildcard !== undefined) {
    // The name of a retry topic ends in a `+` and its source topic.
    const name = view.topicById(topicId)?.name ?? ''
    const source = view.topic(name.slice(name.indexOf('+') + 1))
    if (source === undefined || deliveryRefusal(view.groupById(fields.groupId), source) !== undefined)
      return false
    return connection.fields.user === '' || may(connection.fields, 'Sub', source.name)
  }
  if (topicId === fields.topicId || fields.subscription !== 0) return true
  if (!COMMON_DEAD_LETTER_QUEUES.includes(view.topicById(fields.topicId)?.name ?? '')) return true
  if (topicId === view.retryTopic(fields.groupId, fields.topicId)?.id) return true
  const topic = view.topicById(topicId)
  if (topic === undefined || !isReadable(topic)) return false
  return connection.fields.user === '' || may(connection.fields, 'Sub', topic.name)
}
