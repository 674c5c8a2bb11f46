/** Parses the address forms of ActiveMQ and Artemis. Permissions, quotas and the store see only the result. */
import { addressOfTopic, isTemporaryAddress, topicOfAddress } from './names.ts'

export type Kind = 'queue' | 'topic'

export interface Address {
  /** The destination, or a pattern with wildcards. */
  readonly name: string
  /** `undefined` if neither the address nor the client states a kind. */
  readonly kind: Kind | undefined
  /** The queue that the address names within its destination. */
  readonly queue?: string | undefined
  /** Why the broker does not serve the address. */
  readonly fault?: string | undefined
}

/** Rule: every address that is not plain matches. The test spares the anonymous relay a parse for each message. */
const MAYBE_FORM = /[:,?*#>$]|^(Consumer|ActiveMQ|activemq)\./
const SCHEME = /^(queue|topic):\/\//
const VIRTUAL_QUEUE = /^Consumer\.([^.]+)\.(VirtualTopic\..+)$/s
const QUALIFIED = /^(.+?)::(.+)$/s
const WILDCARD = /(?:^|\.)[*#>](?:\.|$)/
const UNSERVED: readonly (readonly [RegExp, string])[] = [
  [/^temp-(queue|topic):\/\//, 'a temporary destination with a name of the client'],
  [/,/, 'a composite destination (A,B)'],
  [/\?[\w.-]+=/, 'a destination option (?NAME=VALUE)'],
  [/^ActiveMQ\.Advisory\./, 'an advisory topic'],
  [/^(\$management|activemq\.management|activemq\.notifications)$/, 'a management address'],
  [/^(queue|topic):\/\/|::|^\$temporary\/|^$/, 'an empty or nested address'],
]

/** `stated` is the kind in the client's capabilities. A prefix overrides it. */
export function parseAddress(address: string, stated?: Kind): Address {
  if (address === '' || isTemporaryAddress(address)) return { name: address, kind: stated }
  const scheme = SCHEME.exec(address)?.[1]
  const kind = scheme === 'queue' || scheme === 'topic' ? scheme : stated
  const rest = address.replace(SCHEME, '')
  const [virtual, qualified] = [VIRTUAL_QUEUE.exec(rest), QUALIFIED.exec(rest)]
  const name = qualified?.[1] ?? virtual?.[2] ?? rest
  const queue = qualified?.[2] ?? virtual?.[1]
  const form = UNSERVED.find(([pattern]) => pattern.test(name) || pattern.test(queue ?? name))?.[1]
  return { name, kind: virtual === null ? kind : 'topic', queue, fault: form && `${form} is not supported` }
}

/** Whether the address is only the name of a destination. */
export function isPlainAddress(address: string): boolean {
  if (!MAYBE_FORM.test(address)) return true
  const { name, fault } = parseAddress(address)
  return name === address && fault === undefined && !hasWildcard(name)
}

export function hasWildcard(name: string): boolean {
  return WILDCARD.test(name)
}

/** Completes an address with the kind that the catalog records. A `queue` remains only if it subscribes to a topic. */
export function resolveAddress(
  address: Address,
  recorded: Kind | undefined,
  role: 'sender' | 'receiver',
): Address {
  const { name, queue } = address
  const isPattern = hasWildcard(name)
  const implied = isPattern || (queue ?? name) !== name ? 'topic' : undefined
  // JMS clients of Artemis open the queue of a topic as a JMS queue.
  const kind = queue !== undefined && recorded === 'topic' ? recorded : (address.kind ?? recorded ?? implied)
  const resolved = { name, kind, queue: kind === 'topic' ? queue : undefined }
  return { ...resolved, fault: address.fault ?? useFault(resolved, role) }
}

function useFault({ name, kind, queue }: Address, role: 'sender' | 'receiver'): string | undefined {
  if (role === 'sender' && queue !== undefined) return 'sending to one queue of a topic is not supported'
  if (!hasWildcard(name)) return undefined
  if (role === 'sender') return 'sending to a wildcard address is not supported'
  if (kind === 'queue') return 'wildcards are supported for topics, not for queues'
  return addressOfTopic(topicOfAddress(name)) === name ? undefined : 'the wildcard address is too long'
}

/** The name of the subscription behind the queue of a topic. No other subscription name has a vertical bar. */
export function topicQueueName(topic: string, queue: string): string {
  return `${queue}|${topic}`
}

export function isTopicQueue(subscription: { readonly name: string } | undefined): boolean {
  return subscription?.name.includes('|') === true
}
