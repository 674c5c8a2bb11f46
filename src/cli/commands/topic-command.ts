/** `topic create|update|list|describe|delete`, and `forward` from `forward-command.ts`. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { QUEUES_PER_TOPIC_DEFAULT, QUEUES_PER_TOPIC_MAX } from '../../base/limits.ts'
import { messageTypeName, TOPIC_TYPE_MIXED } from '../../broker/machine/index.ts'
import type { TopicSummary } from '../../rpc/generated/admin-types.ts'
import { MessageType } from '../../rpc/generated/apache-enums.ts'
import { withAdmin, withTopicHint } from '../clients/admin-client.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { durationMs } from '../options/duration-option.ts'
import { listText } from '../output/format.ts'
import { addExtendCommand } from '../cluster/extend-command.ts'
import { addForwardCommands } from './forward-command.ts'
import { note, say, terminalWidth } from '../output/terminal.ts'
import { tableText } from '../output/text-table.ts'
import { PERMISSIONS, readyText, topicText } from '../output/topic-text.ts'
import { cliCommand } from '../program-path.ts'
import { unjoinedWarning } from './unjoined-groups.ts'
import { emptyText } from '../clients/cluster-scope.ts'

const EXAMPLES = `Examples:
  npm run cli -- topic create orders                              create a topic with ${QUEUES_PER_TOPIC_DEFAULT} queues
  npm run cli -- topic create orders --queues 16
  npm run cli -- topic create payments --type FIFO                keep the order within each message group
  npm run cli -- topic create alerts --type PRIORITY --queues 4   use four priority levels
  npm run cli -- topic create sessions --type LITE                create a parent for lite topics
  npm run cli -- topic update orders --queues 16                  add queues while the topic is in use
  npm run cli -- topic update orders --permission read --retention 12h
  npm run cli -- topic update sessions --lite-expiration 2h       delete idle lite topics after 2 hours
  npm run cli -- topic list
  npm run cli -- topic describe orders                            show its queues and consumer groups
  npm run cli -- topic forward orders orders2                     copy its messages to another topic
  npm run cli -- topic delete orders
`

const TYPES = ['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION', 'PRIORITY', 'LITE', 'MIXED'] as const

interface CreateOptions extends CommonOptions {
  readonly type: (typeof TYPES)[number]
  readonly queues?: number
  readonly liteExpiration?: number
}

/** Adds the command with its verbs. */
export function addTopicCommand(program: Command): void {
  const topic = program.command('topic').description('manage topics')
  topic.addHelpText('before', EXAMPLES)
  withCommonOptions(topic.command('create <NAME>'))
    .description('create a topic')
    .addOption(new Option('--type <TYPE>', 'message type of the topic').choices(TYPES).default('NORMAL'))
    .option(
      '--queues <N>',
      `number of queues, 1 to ${QUEUES_PER_TOPIC_MAX} (default: ${QUEUES_PER_TOPIC_DEFAULT}; a LITE topic has 1)`,
      queueCount,
    )
    .addOption(expirationOption())
    .addHelpText('before', EXAMPLES)
    .action(create)
  withCommonOptions(topic.command('update <NAME>'))
    .description('change the settings of a topic')
    .option('--queues <N>', 'new number of queues; it cannot decrease', queueCount)
    .addOption(new Option('--permission <WHAT>', 'operations that clients may perform').choices(PERMISSIONS))
    .option(
      '--retention <TIME>',
      'retention time, such as 12h, or "log" for that of the log, which is the maximum',
      retention,
    )
    .addOption(expirationOption())
    .action(update)
  withCommonOptions(topic.command('list')).description('list topics').action(list)
  withCommonOptions(topic.command('describe <NAME>'))
    .description('show the settings, queues and consumer groups of a topic')
    .action(describe)
  withCommonOptions(topic.command('delete <NAME>'))
    .description('delete a topic and its messages')
    .action(remove)
  addExtendCommand(topic)
  addForwardCommands(topic)
}

function expirationOption(): Option {
  const help = 'give whole minutes such as 30m, 12h or 30d, or default.'
  const option = new Option(
    '--lite-expiration <TIME>',
    'idle time after which a lite topic is deleted: 1m to 30d, or "default" (LITE topics)',
  )
  return option.argParser((text) => (text.toLowerCase() === 'default' ? 0 : durationMs(text, help)))
}

function queueCount(text: string): number {
  const count = Number(text)
  if (Number.isInteger(count) && count >= 1 && count <= QUEUES_PER_TOPIC_MAX) return count
  throw new InvalidArgumentError(`give a whole number from 1 to ${QUEUES_PER_TOPIC_MAX}.`)
}

async function create(name: string, options: CreateOptions): Promise<void> {
  const messageType = options.type === 'MIXED' ? TOPIC_TYPE_MIXED : MessageType[options.type]
  // Each lite topic has a queue of its own.
  const { queues = options.type === 'LITE' ? 1 : QUEUES_PER_TOPIC_DEFAULT } = options
  const request = { name, messageType, queueCount: queues, liteExpirationMs: options.liteExpiration ?? 0 }
  const made = await withAdmin(options, (client) => client.call('CreateTopic', request))
  const warning =
    made.coverage === undefined ? await unjoinedWarning(name, endpointsOf(options).addresses) : undefined
  if (warning !== undefined) note(`warning: ${warning}`)
  if (options.json === true) {
    say(JSON.stringify({ name, type: options.type, queues, ...made, warning }))
    return
  }
  if (warning === undefined) say(readyText(name, options.type, queues))
  if (made.coverage !== undefined) say(`Broker groups: ${made.coverage.brokerGroups.join(', ')}.`)
  if (made.unreachable.length > 0) {
    note(
      `Members ${listText(made.unreachable.map(String))} did not answer; they apply the change when they reconnect.`,
    )
  }
}

interface UpdateOptions extends CommonOptions {
  readonly queues?: number
  readonly permission?: (typeof PERMISSIONS)[number]
  readonly retention?: number
  readonly liteExpiration?: number
}

function retention(text: string): number {
  return text.toLowerCase() === 'log' ? 0 : durationMs(text, 'give a time such as 30m, 12h or 3d, or log.')
}

async function update(name: string, options: UpdateOptions): Promise<void> {
  const { queues = 0, permission, retention: retentionMs, liteExpiration: liteExpirationMs } = options
  const request = {
    name,
    queueCount: queues,
    // The enum begins with 1.
    permission: permission === undefined ? 0 : PERMISSIONS.indexOf(permission) + 1,
    ...(retentionMs === undefined ? {} : { retentionMs }),
    ...(liteExpirationMs === undefined ? {} : { liteExpirationMs }),
  }
  const made = await withAdmin(options, (client) =>
    withTopicHint(client, name, () => client.call('UpdateTopic', request)),
  )
  say(options.json === true ? JSON.stringify({ updated: name, ...made }) : `Updated topic ${name}.`)
}

async function list(options: CommonOptions): Promise<void> {
  const { topics } = await withAdmin(options, (client) => client.call('ListTopics', {}))
  if (options.json === true) say(JSON.stringify({ topics }))
  else if (topics.length === 0)
    say(emptyText(`There is no topic yet. To create one: ${cliCommand()} topic create NAME`))
  else say(topicTable([...topics].sort((a, b) => (a.name < b.name ? -1 : 1))))
}

function topicTable(topics: readonly TopicSummary[]): string {
  return tableText(
    [
      { head: 'TOPIC', worth: 9, cell: (topic) => topic.name },
      { head: 'TYPE', worth: 7, cell: (topic) => messageTypeName(topic.messageType) },
      { head: 'QUEUES', worth: 6, right: true, cell: (topic) => String(topic.queueCount) },
      { head: 'MESSAGES', worth: 8, right: true, cell: (topic) => String(topic.messageCount) },
      { head: 'MADE', worth: 1, cell: (topic) => new Date(topic.createdMs).toISOString() },
    ],
    topics,
    terminalWidth(),
  )
}

async function describe(name: string, options: CommonOptions): Promise<void> {
  const topic = await withAdmin(options, (client) =>
    withTopicHint(client, name, () => client.call('DescribeTopic', { name })),
  )
  say(options.json === true ? JSON.stringify(topic) : topicText(name, topic))
}

async function remove(name: string, options: CommonOptions): Promise<void> {
  await withAdmin(options, (client) =>
    withTopicHint(client, name, () => client.call('DeleteTopic', { name })),
  )
  say(options.json === true ? JSON.stringify({ deleted: name }) : `Deleted topic ${name}.`)
}
