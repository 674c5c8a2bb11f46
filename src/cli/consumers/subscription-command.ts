/** `subscription create|list|describe|update|delete`: which consumer groups read which topics. */
import type { Command } from 'commander'
import { BrokerError } from '../../base/errors.ts'
import { unless } from '../../base/tasks/unless.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { countText } from '../../ops/format.ts'
import { cliCommand } from '../../ops/program-path.ts'
import type { SubscriptionDescription } from '../../rpc/generated/admin-types.ts'
import { namesOrNone, openQuietAdmin, withAdmin, withTopicHint, withRemedy } from '../clients/admin-calls.ts'
import { emptyText } from '../clients/cluster-scope.ts'
import { confirmChange, confirmDeletion } from '../input/confirmation.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { noteStoredName } from '../options/name-arguments.ts'
import {
  creationText,
  deletionText,
  descriptionText,
  keepNothingText,
  subscriptionTable,
  updateText,
} from '../output/subscription-text.ts'
import { note } from '../output/terminal.ts'
import { type PageOptions, pageOf, print, withPageOptions } from '../protocols/home-commands.ts'
import { type GroupStart, parsePastStart } from '../options/time-option.ts'
import { shellWord } from '../../base/text/shell-word.ts'

const EXAMPLES = `Examples:
  npm run cli -- subscription create billing orders               owe messages to a group before it starts
  npm run cli -- subscription create audit orders --from latest   only the messages from now on
  npm run cli -- subscription list --topic orders
  npm run cli -- subscription describe billing orders
  npm run cli -- subscription update tail orders --no-keep-unconsumed
  npm run cli -- subscription delete audit orders --dry-run       show what a deletion would release
`

const KEEP_HELP = 'let the backlog outlast the retention time'
const NO_KEEP_HELP = 'let retention delete the backlog by age'

interface CreateOptions extends CommonOptions {
  readonly keepUnconsumed?: boolean
  readonly from?: GroupStart
}

interface ListOptions extends PageOptions {
  readonly group?: string
  readonly topic?: string
}

interface DeleteOptions extends CommonOptions {
  readonly yes?: true
  readonly dryRun?: true
}

interface UpdateOptions extends DeleteOptions {
  readonly keepUnconsumed?: boolean
}

/** Adds the command with its verbs. */
export function addSubscriptionCommand(program: Command): void {
  const subscription = program
    .command('subscription')
    .description('manage the subscriptions of consumer groups to topics')
    .addHelpText('before', EXAMPLES)
  withCommonOptions(subscription.command('create <GROUP> <TOPIC>'))
    .description('subscribe a consumer group to a topic, and create the group if it is missing')
    .option(
      '--from <PLACE>',
      "start position: earliest, latest (now) or a past time (default: that of the group's first receive)",
      parsePastStart,
    )
    .option('--keep-unconsumed', KEEP_HELP)
    .option('--no-keep-unconsumed', NO_KEEP_HELP)
    .action(withSwapHint('create', create))
  withPageOptions(subscription.command('list'))
    .description('list subscriptions with their lag')
    .option('--topic <TOPIC>', 'only the subscriptions to this topic')
    .option('-g, --group <GROUP>', 'only the subscriptions of this consumer group')
    .action(list)
  withCommonOptions(subscription.command('describe <GROUP> <TOPIC>'))
    .description('show the start, filter, lag and last use of a subscription')
    .action(withSwapHint('describe', describe))
  withCommonOptions(subscription.command('update <GROUP> <TOPIC>'))
    .description('set whether the topic keeps its messages for a subscription, in all broker groups')
    .option('--keep-unconsumed', KEEP_HELP)
    .option('--no-keep-unconsumed', NO_KEEP_HELP)
    .option('--dry-run', 'only show what the change would release')
    .option('--yes', 'skip the confirmation')
    .action(withSwapHint('update', update))
  withCommonOptions(subscription.command('delete <GROUP> <TOPIC>'))
    .description("delete a subscription and the group's positions in the topic")
    .option('--dry-run', 'only show what the deletion would release')
    .option('--yes', 'skip the confirmation')
    .action(withSwapHint('delete', remove))
}

type Action<Options> = (group: string, topic: string, options: Options) => Promise<void>

/** Reports swapped arguments if an action finds nothing, GROUP is the name of a topic, and TOPIC is not. */
function withSwapHint<Options extends CommonOptions>(verb: string, action: Action<Options>): Action<Options> {
  return (group, topic, options) =>
    action(group, topic, options).catch(async (cause: unknown) => {
      if (!(cause instanceof BrokerError) || !cause.code.endsWith('_NOT_FOUND')) throw cause
      using client = openQuietAdmin(options)
      const topics = await namesOrNone(client.topicNames())
      if (!topics.includes(group) || topics.includes(topic)) throw cause
      const swapped = `${cliCommand()} subscription ${verb} ${shellWord(topic)} ${shellWord(group)}`
      const text = `topic "${topic}" does not exist, but "${group}" is a topic. The group comes first: ${swapped}`
      throw new BrokerError(cause.code, text, { cause })
    })
}

async function create(group: string, topic: string, options: CreateOptions): Promise<void> {
  let result = await withAdmin(options, (client) =>
    withTopicHint(client, topic, () => client.call('CreateSubscription', { group, topic, ...options.from })),
  )
  const { keepUnconsumed } = options
  const isChanged =
    keepUnconsumed !== undefined && keepUnconsumed === (result.subscription?.keepsNothing === true)
  if (isChanged) {
    const command = `${cliCommand()} subscription update ${shellWord(group)} ${shellWord(topic)} --${keepUnconsumed ? '' : 'no-'}keep-unconsumed`
    if (!result.created)
      throw new BrokerError(
        'ILLEGAL_OPERATION',
        `the subscription already exists with another setting; to change it: ${command}`,
      )
    const { subscription } = await withRemedy(
      () =>
        withAdmin(options, (client) => client.call('UpdateSubscription', { group, topic, keepUnconsumed })),
      () => `the subscription was created, and keeps its backlog until: ${command}`,
    )
    result = { ...result, subscription }
  }
  print(options, result, creationText)
  if (options.json !== true && result.createdGroup) noteStoredName(group)
}

async function list(options: ListOptions): Promise<void> {
  const { group = '', topic = '' } = options
  const page = await withAdmin(options, (client) =>
    client.call('ListSubscriptions', { group, topic, ...pageOf(options) }),
  )
  if (topic !== '' && page.subscriptions.length === 0 && options.json !== true)
    await withAdmin(options, (client) =>
      withTopicHint(client, topic, () =>
        unless(['FORBIDDEN'], client.call('DescribeTopic', { name: topic })),
      ),
    )
  print(options, page, ({ subscriptions }) =>
    subscriptions.length > 0
      ? subscriptionTable(subscriptions)
      : emptyText(
          `No subscription was found. To create one: ${cliCommand()} subscription create GROUP TOPIC`,
        ),
  )
  if (options.json !== true && page.next !== '') note(`To list more, add --cursor ${page.next}`)
}

async function describe(group: string, topic: string, options: CommonOptions): Promise<void> {
  print(options, await descriptionOf(group, topic, options), descriptionText)
}

async function update(group: string, topic: string, options: UpdateOptions): Promise<void> {
  const { keepUnconsumed } = options
  if (keepUnconsumed === undefined) throw new UsageError('give --keep-unconsumed or --no-keep-unconsumed')
  if (options.dryRun === true) {
    const description = { updated: false, ...(await descriptionOf(group, topic, options)) }
    return print(
      options,
      description,
      keepUnconsumed ? () => 'Keeping the backlog releases nothing.' : keepNothingText,
    )
  }
  const skipsPreview = keepUnconsumed || (options.json === true && options.yes === true)
  const preview = skipsPreview ? undefined : await showPreview(group, topic, options, keepNothingText)
  if (!keepUnconsumed && options.yes !== true) {
    const backlog = `the backlog of ${group} in ${topic}`
    const question = `Stop keeping ${backlog}${overdueClause(preview)}?`
    if (!(await confirmChange(`lets retention delete ${backlog}`, question))) return
    if (preview?.released === 0 && preview.subscription?.keepsNothing !== true)
      requireNothingReleased(await previewOf(group, topic, options), 'change', 'changed')
  }
  const result = await withAdmin(options, (client) =>
    client.call('UpdateSubscription', { group, topic, keepUnconsumed }),
  )
  print(options, { updated: true, ...result }, updateText)
}

async function remove(group: string, topic: string, options: DeleteOptions): Promise<void> {
  if (options.dryRun === true)
    return print(options, { deleted: false, ...(await descriptionOf(group, topic, options)) }, deletionText)
  const preview = await showPreview(group, topic, options, deletionText)
  if (options.yes !== true) {
    if (!(await confirmDeletion(`the subscription of ${group} to ${topic}${overdueClause(preview)}`))) return
    if (preview?.released === 0)
      requireNothingReleased(await previewOf(group, topic, options), 'deletion', 'deleted')
  }
  const { warnings } = await withAdmin(options, (client) =>
    client.call('DeleteSubscription', { group, topic }),
  )
  for (const warning of warnings) note(`warning: ${warning}`)
  print(
    options,
    { deleted: true, ...preview, warnings },
    () => `Deleted the subscription of ${group} to ${topic}.`,
  )
}

/** Returns `undefined` to a user who may change the subscription, but not describe it. */
async function showPreview(
  group: string,
  topic: string,
  options: DeleteOptions,
  textOf: (preview: SubscriptionDescription) => string,
): Promise<SubscriptionDescription | undefined> {
  const preview = await unless(['FORBIDDEN'], previewOf(group, topic, options))
  if (options.json === true && options.yes === true) return preview
  note(preview === undefined ? 'The backlog cannot be shown without Get on the group.' : textOf(preview))
  for (const { brokerGroup, error } of preview?.coverage?.missing ?? [])
    note(`warning: these counts lack broker group ${brokerGroup} (${error})`)
  return preview
}

function overdueClause(preview: SubscriptionDescription | undefined): string {
  return preview?.overdue === undefined ? '' : `, with its ${countText(preview.overdue, 'overdue message')}`
}

/** Messages can arrive while the question waits. A count that was already above 0 may grow, or a busy topic could never be left. */
function requireNothingReleased({ released }: SubscriptionDescription, change: string, done: string): void {
  if (released === 0) return
  throw new BrokerError(
    'CONDITION_FAILED',
    `the ${change} would now release ${countText(released, 'message')}, so nothing was ${done}; repeat the command`,
  )
}

/** As `descriptionOf`, but a missing broker group does not fail the command, because the change reaches that group later. */
async function previewOf(
  group: string,
  topic: string,
  options: CommonOptions,
): Promise<SubscriptionDescription> {
  using client = openQuietAdmin(options)
  return await client.call('DescribeSubscription', { group, topic })
}

function descriptionOf(
  group: string,
  topic: string,
  options: CommonOptions,
): Promise<SubscriptionDescription> {
  return withAdmin(options, (client) => client.call('DescribeSubscription', { group, topic }))
}
