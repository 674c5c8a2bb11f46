/** `amqp summary|connection|queue|topic|subscription` for the state of AMQP 1.0 and JMS clients. */
import type { Command } from 'commander'
import type { AmqpCalls, ListAmqpBacklogsRequest } from '../../rpc/generated/amqp-types.ts'
import { callerOf } from '../clients/service-calls.ts'
import { announceDeletion } from '../input/announcement.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { whole } from '../options/whole-option.ts'
import {
  connectionsText,
  connectionText,
  queuesText,
  subscriptionsText,
  summaryText,
} from '../output/amqp-text.ts'
import { subscriptionDeletion } from '../topics/deletion-previews.ts'
import { addDestinationCommands } from './destination-commands.ts'
import { HOME_CALL_MS, pageOf, type PageOptions, print, printPage, withPageOptions } from './home-commands.ts'

const EXAMPLES = `Examples:
  npm run cli -- amqp summary                    show connections, queues and backlog in total
  npm run cli -- amqp connection list            list the connections with their ids
  npm run cli -- amqp connection show 17         show a connection and its consumers
  npm run cli -- amqp connection disconnect 17   close it
  npm run cli -- amqp queue create orders.in     create a queue that keeps unconsumed messages
  npm run cli -- amqp queue list --by-backlog    list the queues with the largest backlog
  npm run cli -- amqp subscription list          list durable and shared subscriptions with their ids
  npm run cli -- amqp subscription delete 23     delete one with its backlog
`
const call = callerOf<AmqpCalls>('dledger.v1.Amqp', HOME_CALL_MS)
const parseId = whole(1, Number.MAX_SAFE_INTEGER)

interface ConnectionOptions extends PageOptions {
  readonly contains?: string
  readonly owner?: string
  readonly member?: string
}

interface BacklogOptions extends PageOptions {
  readonly contains?: string
  readonly byBacklog?: true
}

export function addAmqpCommand(program: Command): void {
  const amqp = program
    .command('amqp')
    .description('inspect JMS and AMQP connections, queues and subscriptions')
  amqp.addHelpText('before', EXAMPLES)
  withCommonOptions(amqp.command('summary'))
    .description('show the totals of connections, queues, subscriptions and backlog')
    .action(async (options: CommonOptions) =>
      print(options, await call(options, 'GetSummary', {}), summaryText),
    )
  addConnectionCommands(amqp.command('connection').description('inspect and close connections'))
  const queue = amqp.command('queue').description('manage JMS queues')
  withBacklogOptions(queue.command('list'), 'address')
    .description('list queues with their consumers and backlog')
    .action(async (options: BacklogOptions) =>
      printPage(options, await call(options, 'ListQueues', backlogRequest(options)), queuesText),
    )
  addDestinationCommands(queue, 'queue')
  addDestinationCommands(amqp.command('topic').description('manage JMS topics'), 'topic')
  addSubscriptionCommands(amqp.command('subscription').description('inspect and delete subscriptions'))
}

function addConnectionCommands(connection: Command): void {
  withPageOptions(connection.command('list'))
    .description('list connections by client id')
    .option('--contains <TEXT>', 'list only connections whose client id, user or address contains this text')
    .option('--owner <USER>', 'list only connections of this user')
    .option('--member <GROUP/ID>', 'list only connections to this member')
    .action(async (options: ConnectionOptions) => {
      const { contains = '', owner: user = '', member = '' } = options
      const list = await call(options, 'ListConnections', { ...pageOf(options), contains, user, member })
      printPage(options, list, () => connectionsText(list, Date.now()))
    })
  withId(connection.command('show'), 'connection')
    .description('show a connection and its consumers')
    .action(async (id: number, options: CommonOptions) =>
      print(options, await call(options, 'GetConnection', { id }), connectionText),
    )
  withId(connection.command('disconnect'), 'connection')
    .description('close a connection; its unacknowledged messages are redelivered')
    .action(async (id: number, options: CommonOptions) => {
      await call(options, 'Disconnect', { id })
      print(options, { disconnected: id }, () => `Closed connection ${id}.`)
    })
}

function addSubscriptionCommands(subscription: Command): void {
  withBacklogOptions(subscription.command('list'), 'name, client id or address')
    .description('list durable and shared subscriptions')
    .action(async (options: BacklogOptions) =>
      printPage(
        options,
        await call(options, 'ListSubscriptions', backlogRequest(options)),
        subscriptionsText,
      ),
    )
  withId(subscription.command('delete'), 'subscription')
    .description('delete a subscription with its backlog, and close its consumers')
    .option('--yes', 'skip the confirmation')
    .action(async (id: number, options: CommonOptions & { readonly yes?: true }) => {
      const announced = await announceDeletion(options, () => subscriptionDeletion(id, options))
      if (announced === undefined) return
      await call(options, 'DeleteSubscription', { id })
      print(options, { deleted: id, ...announced }, () => `Deleted subscription ${id}.`)
    })
}

function withId(command: Command, subject: string): Command {
  return withCommonOptions(command).argument('<ID>', `the id in "amqp ${subject} list"`, parseId)
}

function withBacklogOptions(command: Command, searched: string): Command {
  return withPageOptions(command)
    .option('--contains <TEXT>', `list only those whose ${searched} contains this text`)
    .option('--by-backlog', 'list the largest backlog first')
}

function backlogRequest(options: BacklogOptions): ListAmqpBacklogsRequest {
  return {
    ...pageOf(options),
    contains: options.contains ?? '',
    largestBacklogFirst: options.byBacklog === true,
  }
}
