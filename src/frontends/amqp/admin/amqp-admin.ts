/** The operations of `dledger.v1.Amqp`, on the leader. */
import {
  amqpTotals,
  consumerCount,
  describeQueues,
  groupBacklog,
  heldCount,
} from '../../../admin/amqp-totals.ts'
import { checkMember, describeMembers, HomeAdmin, type Operations } from '../../../admin/home-admin.ts'
import { type Place, selectPage } from '../../../admin/list-page.ts'
import { BrokerError } from '../../../base/errors.ts'
import { type Connection, type Link, proposeSteps, type Subscription } from '../../../broker/api/amqp.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import type { MachineView } from '../../../broker/api/state.ts'
import type {
  AmqpCalls,
  AmqpConnection,
  AmqpLink,
  AmqpQueue,
  AmqpSubscription,
} from '../../../rpc/generated/amqp-types.ts'
import { backlogPlace, keyOf } from './listings.ts'
import { UnreadQueues } from './unread-queues.ts'

export class AmqpAdmin extends HomeAdmin<AmqpCalls> {
  constructor(broker: Broker, ownGroup: string) {
    const unread = new UnreadQueues(broker)
    super('AMQP', broker.log, {
      ...connectionOperations(broker, ownGroup, unread),
      ...backlogOperations(broker, unread),
    })
  }
}

type BacklogOperations = Pick<
  Operations<AmqpCalls>,
  'ListQueues' | 'ListSubscriptions' | 'DeleteSubscription'
>

function connectionOperations(
  { machine, log, scheduler }: Broker,
  brokerGroup: string,
  unread: UnreadQueues,
): Omit<Operations<AmqpCalls>, keyof BacklogOperations> {
  const connectionOf = (id: number): Connection => {
    const connection = machine.amqp.connections.get(id)
    if (connection !== undefined) return connection
    throw new BrokerError('CLIENT_NOT_FOUND', `there is no AMQP connection with the id ${id}`)
  }
  return {
    GetSummary: async () => ({
      brokerGroup,
      ...(await amqpTotals(machine, scheduler, await unread.list())),
      members: describeMembers(machine.amqp.holders.values(), ({ connections }) => connections.size),
    }),

    async ListConnections(request) {
      const { contains, member } = request
      checkMember(member, brokerGroup)
      const placeOf = ({
        id,
        holder,
        fields: { containerId, user, peerAddress },
      }: Connection): Place | undefined =>
        [containerId, user, peerAddress].some((text) => text.includes(contains)) &&
        (request.user === '' || request.user === user) &&
        (member === '' || member === holder.fields.member)
          ? { weight: 0, key: keyOf(containerId, id) }
          : undefined
      const { rows, total, next } = await selectPage(
        [...machine.amqp.connections.values()],
        placeOf,
        request,
        scheduler,
      )
      return { connections: rows.map((row) => describeConnection(machine, row)), total, next }
    },

    async GetConnection({ id }) {
      const connection = connectionOf(id)
      return {
        connection: describeConnection(machine, connection),
        links: Array.from(connection.links, describeLink),
      }
    },

    async Disconnect({ id }) {
      await proposeSteps(log, [{ type: 'disconnect', connection: connectionOf(id).id }])
      return {}
    },
  }
}

function backlogOperations({ machine, log, scheduler }: Broker, unread: UnreadQueues): BacklogOperations {
  return {
    async ListQueues(request) {
      const placeOf = (row: AmqpQueue): Place | undefined => backlogPlace(row, request)
      const { rows, total, next } = await selectPage(
        [...(await describeQueues(machine, scheduler)), ...(await unread.list())],
        placeOf,
        request,
        scheduler,
      )
      return { queues: rows, total, next }
    },

    async ListSubscriptions(request) {
      const placeOf = (row: AmqpSubscription): Place | undefined => backlogPlace(row, request)
      const { rows, total, next } = await selectPage(
        describeSubscriptions(machine, [...machine.amqp.subscriptions.values()]),
        placeOf,
        request,
        scheduler,
      )
      return { subscriptions: rows, total, next }
    },

    async DeleteSubscription({ id }) {
      if (!machine.amqp.subscriptions.has(id))
        throw new BrokerError('GROUP_NOT_FOUND', `there is no AMQP subscription with the id ${id}`)
      await proposeSteps(log, [{ type: 'deleteSubscription', subscription: id }])
      return {}
    },
  }
}

function describeConnection(view: MachineView, connection: Connection): AmqpConnection {
  const { id, fields, holder, links, temporaries } = connection
  return {
    id,
    containerId: fields.containerId,
    user: fields.user,
    member: holder.fields.member,
    address: fields.peerAddress,
    sinceMs: fields.openedAt,
    linkCount: links.size,
    temporaryCount: temporaries.size,
    inFlight: [...temporaries].reduce((sum, one) => sum + heldCount(one), view.amqpClaimCount(connection)),
  }
}

function describeLink({ id, fields }: Link): AmqpLink {
  const { address, mode, subscription, selector, noLocal } = fields.source
  return { id, address, mode, subscription: subscription?.name ?? '', selector, noLocal }
}

/** Lazy, so that `selectPage` can yield between subscriptions. */
function* describeSubscriptions(
  view: MachineView,
  subscriptions: readonly Subscription[],
): Generator<AmqpSubscription> {
  for (const { id, fields, links, isDurable } of subscriptions) {
    const { address, subscription, isShared, selector, noLocal } = fields.source
    const group = view.groupById(fields.groupId)
    yield {
      id,
      name: subscription?.name ?? '',
      containerId: fields.containerId,
      user: fields.user,
      address,
      group: group?.name ?? '',
      durable: isDurable,
      shared: isShared,
      selector,
      noLocal,
      consumers: consumerCount(links),
      ...groupBacklog(view, group),
    }
  }
}
