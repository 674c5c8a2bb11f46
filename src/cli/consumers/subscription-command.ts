/** `subscription create|list|describe|delete`: which consumer groups read which topics. */
import type { Command } from 'commander'
import { BrokerError } from '../../base/errors.ts'
import { unless } from '../../base/tasks/unless.ts'
import { countText } from '../../ops/format.ts'
import { cliCommand } from '../../ops/program-path.ts'
import type { SubscriptionDescription } from '../../rpc/generated/admin-types.ts'
import { withAdmin, withTopicHint } from '../clients/admin-calls.ts'
import { emptyText } from '../clients/cluster-scope.ts'
import { confirmDeletion } from '../input/confirmation.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { noteStoredName } from '../options/name-arguments.ts'
import {
  creationText,
  deletionText,
  descriptionText,
  subscriptionTable,
} from '../output/subscription-text.ts'
import { note } from '../output/terminal.ts'
import { type PageOptions, pageOf, print, withPageOptions } from '../protocols/home-commands.ts'
import { type GroupStart, parseStart } from './group-command.ts'

const EXAMPLES = `Examples:
  npm run cli -- subscription create billing orders               owe messages to a group before it starts
  npm run cli -- subscription create audit orders --from latest   only the messages from now on
  npm run cli -- subscription list --topic orders
  npm run cli -- subscription describe billing orders
  npm run cli -- subscription delete audit orders --dry-run       show what a deletion would release
`

interface CreateOptions extends CommonOptions {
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
      // This host's clock may be ahead of the leader's, which refuses a future time.
      (text) => parseStart(text.trim().toLowerCase() === 'now' ? 'latest' : text),
    )
    .action(create)
  withPageOptions(subscription.command('list'))
    .description('list subscriptions with their backlogs')
    .option('--topic <TOPIC>', 'only the subscriptions to this topic')
    .option('-g, --group <GROUP>', 'only the subscriptions of this consumer group')
    .action(list)
  withCommonOptions(subscription.command('describe <GROUP> <TOPIC>'))
    .description('show the start, filter, backlog and last use of a subscription')
    .action(describe)
  withCommonOptions(subscription.command('delete <GROUP> <TOPIC>'))
    .description("delete a subscription and the group's positions in the topic")
    .option('--dry-run', 'only show what the deletion would release')
    .option('--yes', 'skip the confirmation')
    .action(remove)
}

async function create(group: string, topic: string, options: CreateOptions): Promise<void> {
  const result = await withAdmin(options, (client) =>
    withTopicHint(client, topic, () => client.call('CreateSubscription', { group, topic, ...options.from })),
  )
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

async function remove(group: string, topic: string, options: DeleteOptions): Promise<void> {
  if (options.dryRun === true)
    return print(options, { deleted: false, ...(await descriptionOf(group, topic, options)) }, deletionText)
  // A user may delete what they cannot describe.
  const preview = await unless(['FORBIDDEN'], descriptionOf(group, topic, options))
  if (options.json !== true || options.yes !== true)
    note(
      preview === undefined ? 'The backlog cannot be shown without Get on the group.' : deletionText(preview),
    )
  if (options.yes !== true) {
    if (!(await confirmDeletion(`the subscription of ${group} to ${topic}`))) return
    if (preview?.released === 0) requireNothingReleased(await descriptionOf(group, topic, options))
  }
  await withAdmin(options, (client) => client.call('DeleteSubscription', { group, topic }))
  // A preview that lacked a broker group has set the exit code, but the deletion has reached them all.
  process.exitCode = undefined
  print(options, { deleted: true, ...preview }, () => `Deleted the subscription of ${group} to ${topic}.`)
}

/** Messages can arrive while the question waits. A count that was already above 0 may grow, or a busy topic could never be left. */
function requireNothingReleased({ released }: SubscriptionDescription): void {
  if (released === 0) return
  throw new BrokerError(
    'CONDITION_FAILED',
    `the deletion would now release ${countText(released, 'message')}, so nothing was deleted; repeat the command`,
  )
}

function descriptionOf(
  group: string,
  topic: string,
  options: CommonOptions,
): Promise<SubscriptionDescription> {
  return withAdmin(options, (client) => client.call('DescribeSubscription', { group, topic }))
}
