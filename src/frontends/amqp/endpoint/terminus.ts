/** Translates between the termini of an `attach` and the sources of the store, by the conventions of Qpid JMS. */
import { type Address, type Kind, topicQueueName } from '../../../base/amqp/address.ts'
import { DESCRIPTOR } from '../../../base/amqp/descriptors.ts'
import type { Source, SubscriptionKey } from '../../../broker/api/amqp.ts'
import type { Attach, Filter, Source as WireSource } from '../codec/performatives.ts'

/** The terminus durability `unsettled-state`. */
const DURABLE = 2

export function kindOf({ capabilities = [] }: Pick<WireSource, 'capabilities'>): 'queue' | 'topic' {
  return capabilities.includes('topic') || capabilities.includes('temporary-topic') ? 'topic' : 'queue'
}

/** The kind that a terminus asks for, if any. */
export function statedKindOf(wire: Pick<WireSource, 'capabilities' | 'distributionMode'>): Kind | undefined {
  if (kindOf(wire) === 'topic') return 'topic'
  return wire.capabilities?.includes('queue') === true || wire.distributionMode === 'move'
    ? 'queue'
    : undefined
}

/** What a source asks for that the broker does not serve. */
export function unservedOf(wire: WireSource, { queue }: Address): string | undefined {
  if (queue !== undefined && kindOf(wire) === 'queue' && wire.distributionMode === 'copy')
    return 'browsing the queue of a topic'
  const served = [...selectorsOf(wire).slice(0, 1), ...noLocalsOf(wire)]
  const other = wire.filters?.find((filter) => !served.includes(filter))
  return other && `the filter ${other.name}`
}

export function sourceOf(
  linkName: string,
  wire: WireSource,
  { name: address, kind, queue }: Address,
): Source {
  const { capabilities = [], durable = 0 } = wire
  const [selector] = selectorsOf(wire)
  const plain = {
    address,
    subscription: undefined,
    isShared: false,
    selector: selector?.value.type === 'string' ? selector.value.value : '',
    noLocal: false,
  }
  if (queue !== undefined) {
    const subscription = { name: topicQueueName(address, queue), isGlobal: true, isDurable: true }
    return { ...plain, mode: 'subscription', subscription, isShared: true }
  }
  if (kind !== 'topic') return { ...plain, mode: wire.distributionMode === 'copy' ? 'browser' : 'queue' }
  const noLocal = noLocalsOf(wire).length > 0
  const isShared = capabilities.includes('shared')
  const isDurable = durable > 0 && wire.expiryPolicy === 'never'
  if (!isShared && !isDurable) return { ...plain, mode: 'topic', noLocal }
  const subscription = { name: nameOf(linkName), isGlobal: capabilities.includes('global'), isDurable }
  return { ...plain, mode: 'subscription', subscription, isShared, noLocal }
}

/** The durable subscription that an `attach` without a source asks for. */
export function subscriptionOf({ name, desiredCapabilities = [] }: Attach): SubscriptionKey {
  const isGlobal = desiredCapabilities.includes('global') || name.endsWith('|global')
  return { name: nameOf(name), isGlobal, isDurable: true }
}

/** The client's source with only the filters that are applied. */
export function echoOf(wire: WireSource, { address, noLocal }: Source): WireSource {
  const filters = [...selectorsOf(wire).slice(0, 1), ...(noLocal ? noLocalsOf(wire) : [])]
  return { ...wire, address: wire.dynamic === true ? address : wire.address, filters }
}

/** The source of a durable subscription. */
export function wireSourceOf({ address, subscription, isShared, selector, noLocal }: Source): WireSource {
  const capabilities = [
    'topic',
    ...(isShared ? ['shared'] : []),
    ...(subscription?.isGlobal ? ['global'] : []),
  ]
  const filters: Filter[] = []
  if (selector !== '')
    filters.push({
      name: 'jms-selector',
      descriptor: DESCRIPTOR.selectorFilter,
      value: { type: 'string', value: selector },
    })
  if (noLocal)
    filters.push({
      name: 'no-local',
      descriptor: DESCRIPTOR.noLocalFilter,
      value: { type: 'string', value: 'NoLocalFilter{}' },
    })
  return { address, durable: DURABLE, expiryPolicy: 'never', distributionMode: 'copy', capabilities, filters }
}

/** The subscription name within a link name. Link names must be unique, so Qpid JMS appends a suffix after a vertical bar. */
function nameOf(linkName: string): string {
  return linkName.split('|', 1)[0] ?? ''
}

function selectorsOf({ filters = [] }: WireSource): Filter[] {
  return filters.filter(
    ({ descriptor, value }) => descriptor === DESCRIPTOR.selectorFilter && value.type === 'string',
  )
}

function noLocalsOf({ filters = [] }: WireSource): Filter[] {
  return filters.filter(({ descriptor }) => descriptor === DESCRIPTOR.noLocalFilter)
}
