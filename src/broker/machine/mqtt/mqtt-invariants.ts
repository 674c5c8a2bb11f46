/** The invariants of MQTT (`../invariants.ts`). */
import { isLightQueue } from '../queue/light-queues.ts'
import type { MachineState } from '../state.ts'
import type { Filter, Share } from './mqtt-rows.ts'
import type { MqttState } from './mqtt-state.ts'
import { hasRoom } from './shares.ts'

type Rule = (holds: boolean, sentence: string) => void

/** The violated invariants, as sentences. */
export function mqttFaults({ amqp, mqtt, topics }: MachineState): string[] {
  const faults = new Set<string>()
  const rule: Rule = (holds, sentence) => {
    if (!holds) faults.add(sentence)
  }
  checkTotals(mqtt, rule)
  checkSessions(mqtt, rule)
  checkHoldings(mqtt, rule)
  for (const message of mqtt.held.values()) {
    const { isWill, name } = message.fields
    rule(isWill || mqtt.retained.get(name) === message, 'a retained message is found by its name')
  }
  const lightQueues = [...topics.queues.values()].filter(
    (queue) => isLightQueue(queue) && !amqp.byQueue.has(queue.queue),
  )
  const isOwned = lightQueues.every((queue) => queue === mqtt.relayQueue || mqtt.byQueue.has(queue.queue))
  rule(isOwned, 'a light queue is that of a filter or a temporary, or the relay queue')
  rule((mqtt.relayQueue?.queue ?? 0) === mqtt.cluster.fields.relayQueue, 'the relay queue is recorded')
  for (const filter of mqtt.filters.values()) {
    const { text, queue } = filter.fields
    rule(topics.queues.get(queue) === filter.queue, 'the queue of a filter is found by its number')
    rule(mqtt.byQueue.get(queue) === filter, 'a filter is found by its queue')
    rule(mqtt.filterTree.get(text) === filter, 'a filter is found by its text')
    checkFilter(filter, rule)
  }
  return [...faults]
}

function checkTotals(mqtt: MqttState, rule: Rule): void {
  const sum = <Item>(items: readonly Item[], of: (item: Item) => number): number =>
    items.reduce((total, item) => total + of(item), 0)
  const sessions = [...mqtt.sessions.values()]
  const filters = [...mqtt.filters.values()]
  const held = [...mqtt.held.values()]
  const shares = filters.flatMap((filter) => filter.shares)
  const rows = [...mqtt.holders.values(), ...sessions, ...filters, ...shares, ...held]
  const ids = [...rows, ...mqtt.subscriptions.values()]
    .map(({ id }) => id)
    .concat([...mqtt.byConnection.keys()])
  rule(new Set(ids).size === ids.length, 'no MQTT id is used twice')
  rule(
    ids.every((id) => id <= mqtt.counters.fields.lastId),
    'each MQTT id was allocated',
  )
  rule(!rows.some(({ gone }) => gone), 'no deleted MQTT row is listed')
  rule(sum(sessions, ({ fields }) => fields.receipts.size) === mqtt.receipts, 'receipts are counted')
  rule(sum(sessions, ({ fields }) => fields.deliveries.size) === mqtt.deliveries, 'deliveries are counted')
  rule(sum(held, ({ fields }) => fields.size) === mqtt.heldBytes, 'held bytes are counted')
  const wills = sum(sessions, ({ fields }) => Number(fields.will !== 0))
  rule(wills + mqtt.retained.size === held.length, 'a held message is retained or the will of one session')
  const ofSessions = sum(sessions, ({ subscriptions }) => subscriptions.size)
  const ofFilters =
    sum(filters, ({ subscriptions }) => subscriptions.size) + sum(shares, ({ members }) => members.length)
  rule(ofSessions === mqtt.subscriptions.size, 'each subscription has a session')
  rule(ofFilters === mqtt.subscriptions.size, 'each subscription has a filter')
  const connected = sum(sessions, ({ fields }) => Number(fields.connection !== 0))
  const ofHolders = sum([...mqtt.holders.values()], (holder) => holder.sessions.size)
  rule(connected === mqtt.byConnection.size && connected === ofHolders, 'only open connections are listed')
}

function checkHoldings({ holdings, sessions, subscriptions, filters, held }: MqttState, rule: Rule): void {
  const clients = Array.from(sessions.values(), ({ fields }) => fields)
  const owners = [
    [holdings.sessions, clients],
    [holdings.receipts, clients.flatMap((fields) => Array.from(fields.receipts, () => fields))],
    [holdings.subscriptions, Array.from(subscriptions.values(), ({ session }) => session.fields)],
    [holdings.filters, [...filters.values()].flatMap(({ charged }) => charged?.session.fields ?? [])],
    [holdings.retained, [...held.values()].flatMap(({ fields }) => (fields.isWill ? [] : fields))],
  ] as const
  for (const [table, all] of owners) rule(table.counts(all), 'the holdings of MQTT follow from its rows')
}

function checkSessions(mqtt: MqttState, rule: Rule): void {
  for (const session of mqtt.sessions.values()) {
    const { clientId, connection, holder, eviction, will } = session.fields
    rule(
      (mqtt.byClientId.get(clientId) === session) !== session.isEnded,
      'a session is found by its client id',
    )
    rule(!session.isEnded || session.members.length + will === 0, 'an ended session has no share and no will')
    rule(will === 0 || mqtt.held.get(will)?.fields.isWill === true, 'the will of a session is held')
    if (connection === 0) rule(holder === 0 && eviction === 'none', 'an offline session has no holder')
    else rule(mqtt.holders.get(holder)?.sessions.has(session) === true, 'a connection has a holder')
    for (const [text, subscription] of session.subscriptions) {
      const isListed = mqtt.subscriptions.get(subscription.id) === subscription && !subscription.gone
      rule(isListed && subscription.text === text, 'a subscription is found by its id and its text')
    }
  }
}

function checkFilter({ queue, subscriptions, shares }: Filter, rule: Rule): void {
  rule(subscriptions.size + shares.length > 0, 'a filter has a subscription or a share')
  for (const { fields } of subscriptions) {
    const isInside = fields.offset >= queue.minOffset && fields.offset <= queue.nextOffset
    rule(isInside, 'the cursor of a subscription is in its queue')
  }
  for (const share of shares) checkShare(share, rule)
}

function checkShare({ fields: { cursor, returned }, filter: { queue }, members }: Share, rule: Rule): void {
  rule(members.length > 0, 'a share has a member')
  rule(cursor >= queue.minOffset && cursor <= queue.nextOffset, 'the cursor of a share is in its queue')
  rule(
    returned.every((offset, at) => offset > (returned[at - 1] ?? queue.minOffset - 1)),
    'returned messages are in their queue, in order',
  )
  const taken = [...returned, ...members.flatMap(({ fields }) => fields.assigned)]
  const isOnce = new Set(taken).size === taken.length && taken.every((offset) => offset < cursor)
  rule(isOnce, 'a share gives a message to one member at a time')
  const isWaiting = returned.length > 0 || cursor < queue.nextOffset
  rule(!isWaiting || !members.some(hasRoom), 'a share has waiting messages only while no member has room')
  for (const { fields, session, feedEnd } of members) {
    rule(
      fields.offset >= fields.assignedStart && fields.offset <= feedEnd,
      'the cursor of a member is in its feed',
    )
    rule(session.fields.connection !== 0 || fields.assigned.length === 0, 'an offline member holds nothing')
    rule(!fields.isSuspended || fields.assigned.length === 0, 'a suspended member holds nothing')
  }
}
