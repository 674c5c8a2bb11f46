/** The invariants of AMQP (`../invariants.ts`). */
import { CLAIMS_PER_CONNECTION_MAX } from '../../../base/amqp/amqp-limits.ts'
import type { MachineState } from '../state.ts'
import { type Link, ownerOf, type Subscription, type Temporary } from './amqp-rows.ts'
import type { AmqpState } from './amqp-state.ts'
import { claimsOf, connectionOf } from './held-claims.ts'
import { temporaryRoom } from './positions.ts'
import { readsItsTopic } from './subscriptions.ts'

type Rule = (holds: boolean, sentence: string) => void

/** The violated invariants, as sentences. */
export function amqpFaults(state: MachineState): string[] {
  const { amqp } = state
  const faults = new Set<string>()
  const rule: Rule = (holds, sentence) => {
    if (!holds) faults.add(sentence)
  }
  checkIndexes(amqp, rule)
  checkHoldings(amqp, rule)
  for (const id of amqp.deadLetterOrigins.keys())
    rule(state.topics.byId.has(id), 'the origin of dead letters has a topic')
  for (const connection of amqp.connections.values()) {
    const { holder, containerId, isSole } = connection.fields
    rule(amqp.holders.get(holder) === connection.holder, 'a connection has a holder')
    rule(!isSole || amqp.byContainerId.get(containerId)?.size === 1, 'a client id has one connection')
    const isBounded =
      claimsOf(state, connection).size <= CLAIMS_PER_CONNECTION_MAX && temporaryRoom(connection) >= 0
    rule(isBounded, 'the claims of a connection are limited')
  }
  for (const batch of [...state.batches.values()].flat()) {
    for (const claim of batch.claims) {
      const id = connectionOf(claim)
      rule(id === 0 || amqp.connections.has(id), 'a claim without a deadline has a connection')
    }
  }
  for (const link of amqp.links.values()) checkLink(state, link, rule)
  for (const subscription of amqp.subscriptions.values()) checkSubscription(state, subscription, rule)
  for (const temporary of amqp.temporaries.values()) checkTemporary(state, temporary, rule)
  return [...faults]
}

function checkIndexes(amqp: AmqpState, rule: Rule): void {
  const { holders, connections, links, subscriptions, temporaries } = amqp
  const tables = [holders, connections, links, subscriptions, temporaries].map((table) => [...table.values()])
  const isAscending = tables.every((rows) => rows.every(({ id }, at) => id > (rows[at - 1]?.id ?? 0)))
  rule(isAscending, 'AMQP rows are listed in the order of their ids')
  const rows = tables.flat()
  rule(new Set(rows.map(({ id }) => id)).size === rows.length, 'no AMQP id is used twice')
  rule(
    rows.every(({ id, gone }) => id <= amqp.counters.fields.lastId && !gone),
    'a listed AMQP row was allocated and is not deleted',
  )
  const lists = <Row>(all: ReadonlyMap<number, Row>, sets: Iterable<ReadonlySet<Row>>): boolean => {
    const listed = new Set(Array.from(sets, (set) => [...set]).flat())
    return listed.size === all.size && [...all.values()].every((row) => listed.has(row))
  }
  const owners = [...connections.values()]
  rule(
    lists(
      connections,
      Array.from(holders.values(), (one) => one.connections),
    ),
    'holders list the connections',
  )
  rule(lists(connections, amqp.byContainerId.values()), 'connections are found by their container id')
  rule(
    lists(
      links,
      owners.map((one) => one.links),
    ),
    'connections list the links',
  )
  rule(lists(links, amqp.byFeed.values()), 'links are found by their feed')
  rule(
    lists(
      temporaries,
      owners.map((one) => one.temporaries),
    ),
    'connections list the temporaries',
  )
  rule(amqp.byGroup.size === subscriptions.size, 'subscriptions are found by their group')
  rule(
    amqp.byQueue.size === temporaries.size && amqp.byAddress.size === temporaries.size,
    'temporaries are indexed',
  )
}

function checkLink(state: MachineState, link: Link, rule: Rule): void {
  const { amqp, topics, groups } = state
  const { temporary, subscription, topicId, groupId, isLookup } = link.fields
  if (temporary !== 0) {
    const target = amqp.temporaries.get(temporary)
    return rule(
      target?.connection === link.connection && target.links.has(link),
      'only its owner reads a temporary',
    )
  }
  rule(link.wildcard !== undefined || topics.byId.has(topicId), 'a link has a topic')
  // A lookup link is exempt: it reads nothing, and can attach to a subscription whose deletion waits for a bulk operation.
  rule(groupId === 0 || isLookup || readsItsTopic(state, link), 'the group of a link reads its topic')
  rule(groups.byId.get(groupId)?.fifo !== true, 'the group of a link is not FIFO')
  rule(
    subscription === 0 || amqp.subscriptions.get(subscription)?.links.has(link) === true,
    'a subscription lists its links',
  )
}

function checkSubscription(state: MachineState, subscription: Subscription, rule: Rule): void {
  const { fields, links } = subscription
  rule(state.groups.byId.has(fields.groupId), 'a subscription has a group')
  const isLive = !subscription.isAbandoned && readsItsTopic(state, subscription)
  rule(isLive || state.bulk !== undefined, 'only a bulk operation delays the end of a subscription')
  const consumers = [...links].filter(({ isClaiming }) => isClaiming).length
  rule(fields.source.isShared || consumers <= 1, 'a subscription that is not shared has one consumer')
}

function checkTemporary({ topics }: MachineState, { fields, queue }: Temporary, rule: Rule): void {
  const { cursor, claims } = fields
  rule(topics.queues.get(fields.queue) === queue, 'the queue of a temporary is found by its number')
  rule(cursor >= queue.minOffset && cursor <= queue.nextOffset, 'the cursor of a temporary is in its queue')
  const offsets = [...claims.keys()]
  const isInOrder = offsets.every(
    (offset, at) => offset > (offsets[at - 1] ?? queue.minOffset - 1) && offset < cursor,
  )
  rule(isInOrder, 'the claims of a temporary are in its queue, in order')
}

function checkHoldings(amqp: AmqpState, rule: Rule): void {
  for (const table of ['connections', 'links', 'subscriptions', 'temporaries'] as const) {
    const owners = [...amqp[table].values()].map((row) =>
      ownerOf(('connection' in row ? row.connection : row).fields),
    )
    rule(amqp.holdings[table].counts(owners), 'the holdings of AMQP follow from its rows')
  }
}
