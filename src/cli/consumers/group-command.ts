/** `group create|list|describe|delete` for consumer groups. */
import { type Command, Option } from 'commander'
import { QUEUE_GROUP_PREFIX } from '../../base/amqp/names.ts'
import { aboveLevel, entriesOf, type Given, withDefaults } from '../../base/attributes/attribute.ts'
import {
  type BackoffSettings,
  GROUP_ATTRIBUTES,
  GROUP_DELIVERY,
  GROUP_OPTIONS,
  groupSettingsIn,
  withoutLeveledOptions,
} from '../../base/attributes/group.ts'
import { BrokerError } from '../../base/errors.ts'
import type { GroupDescription, GroupQueueStatus, GroupSummary } from '../../rpc/generated/admin-types.ts'
import { withAdmin, withGroupHint, withRemedy } from '../clients/admin-calls.ts'
import { attributeSentences, attributesIn, withAttributes } from '../options/attribute-options.ts'
import { DEFAULT_DELAYS, parseBackoff } from '../options/backoff-option.ts'
import { announceAndConfirm } from '../input/announcement.ts'
import type { ConfirmOptions } from '../input/confirmation.ts'
import { previewGroupDeletion } from '../topics/deletion-previews.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { noteStoredName } from '../options/name-arguments.ts'
import { type GroupStart, parseStart } from '../options/time-option.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import { SERVED_LEVEL } from '../../broker/machine/levels.ts'
import { countText } from '../../ops/format.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { addGroupRelease } from './group-release.ts'
import { addGroupEndFilter } from './group-end-filter.ts'
import { addGroupSkip } from './group-skip.ts'
import { addGroupWhy } from './group-why.ts'
import { addGroupReset } from './group-reset.ts'
import { note, say, terminalWidth } from '../output/terminal.ts'
import { balanceLines } from '../output/balance-text.ts'
import { lossLines } from '../output/retention-text.ts'
import { type Column, tableText } from '../output/text-table.ts'
import { emptyText, brokerGroupColumn } from '../clients/cluster-scope.ts'

const EXAMPLES = `Examples:
  npm run cli -- group create billing
  npm run cli -- group create billing --from earliest
  npm run cli -- group create billing --from 2026-11-01T12:00:00Z
  npm run cli -- group create billing --fifo                 deliver each message group in batches
  npm run cli -- group create billing --attempts 5 --backoff 1s,10s,1m
  npm run cli -- group update billing --attempts 20
  npm run cli -- group update billing --priority-factor 80   keep low priorities from starving
  npm run cli -- group list
  npm run cli -- group describe billing                      show the progress in each queue
  npm run cli -- group why billing                           explain why the group is behind
  npm run cli -- group reset billing --topic orders --to-time 2026-11-01T12:00:00Z
  npm run cli -- group delete billing
`

interface CreateOptions extends CommonOptions {
  readonly from: GroupStart
  readonly backoff: BackoffSettings
  readonly liteBindTopic?: string
}

/** Adds the command with its verbs. */
export function addGroupCommand(program: Command): void {
  const group = program.command('group').description('manage consumer groups')
  group.addHelpText('before', EXAMPLES)
  const creation = withAttributes(withCommonOptions(group.command('create <NAME>')), 'create', GROUP_OPTIONS)
    .description('create a consumer group')
    .addOption(
      new Option(
        '--from <PLACE>',
        'start position: earliest, latest (its creation) or a time (ISO 8601, epoch or now)',
      )
        .argParser(parseStart)
        .default(
          parseStart('default'),
          'earliest, or latest in a topic with other subscriptions and deleted messages',
        ),
    )
  withAttributes(creation, 'create', GROUP_DELIVERY)
    .option(
      '--lite-bind-topic <TOPIC>',
      'bind the group to this topic of type LITE now, and not at its first use',
    )
    .addOption(backoffOption().default(DEFAULT_DELAYS, "RocketMQ's: 1s to 2h"))
    .addHelpText('before', EXAMPLES)
    .action(create)
  const change = withAttributes(withCommonOptions(group.command('update <NAME>')), 'update', GROUP_OPTIONS)
  withAttributes(change, 'update', GROUP_DELIVERY)
    .description('change the delivery settings of a consumer group')
    .addOption(backoffOption())
    .action(update)
  withCommonOptions(group.command('list')).description('list consumer groups').action(list)
  withCommonOptions(group.command('describe <NAME>'))
    .description('show the settings of a consumer group and its progress in each queue')
    .action(describe)
  addGroupWhy(group)
  addGroupRelease(group)
  addGroupSkip(group)
  addGroupEndFilter(group)
  addGroupReset(group)
  withCommonOptions(group.command('delete <NAME>'))
    .description('delete a consumer group and its offsets')
    .option('--yes', 'skip the confirmation')
    .action(remove)
}

function backoffOption(): Option {
  const help = 'retry delays: a list (1s,5s,30s) or exponential (1s..10m x2)'
  return new Option('--backoff <DELAYS>', help).argParser(parseBackoff)
}

async function create(name: string, options: CreateOptions): Promise<void> {
  const { from, backoff, liteBindTopic } = options
  const binding = liteBindTopic !== undefined && { liteBindTopic }
  const request = { name, ...from, ...backoff, ...attributesIn(GROUP_ATTRIBUTES, options), ...binding }
  await withRemedy(
    () =>
      withAdmin(options, async (client) => {
        await client.call('CreateGroup', request)
        await requireStored(
          request,
          () => client.call('DescribeGroup', { name }),
          `consumer group ${name} exists`,
        )
      }),
    ({ code }) =>
      code === 'GROUP_EXISTS'
        ? `"${cliCommand()} group update ${shellWord(name)}" changes its settings, and "group reset" its position; --fifo needs a new group`
        : undefined,
  )
  say(options.json === true ? JSON.stringify({ created: name }) : `Consumer group ${name} is ready.`)
  if (options.json !== true && !name.startsWith(QUEUE_GROUP_PREFIX)) noteStoredName(name)
}

interface UpdateOptions extends CommonOptions {
  readonly backoff?: BackoffSettings
}

async function update(name: string, options: UpdateOptions): Promise<void> {
  await withAdmin(options, (client) =>
    withGroupHint(client, name, async () => {
      // What is not given stays: the call itself sets the whole policy.
      const { summary } = await client.call('DescribeGroup', { name })
      const given = { ...options.backoff, ...attributesIn(GROUP_ATTRIBUTES, options) }
      await client.call('UpdateGroup', { name, ...withoutLeveledOptions(groupSettingsIn(summary)), ...given })
      await requireStored(
        given,
        () => client.call('DescribeGroup', { name }),
        'the other settings were updated',
      )
    }),
  )
  say(options.json === true ? JSON.stringify({ updated: name }) : `Updated consumer group ${name}.`)
}

/** A member of the last release ignores the attributes of the next format level, and reports success. */
async function requireStored(
  given: Given<typeof GROUP_OPTIONS>,
  describeGroup: () => Promise<GroupDescription>,
  outcome: string,
): Promise<void> {
  const wanted = aboveLevel(GROUP_OPTIONS, SERVED_LEVEL, given)
  if (Object.keys(wanted).length === 0) return
  const stored = withDefaults(GROUP_OPTIONS, (await describeGroup()).summary ?? {})
  const flags = entriesOf(GROUP_OPTIONS)
    .filter(([key]) => key in wanted && stored[key] !== wanted[key])
    .map(([key, { flag = key }]) => flag.split(' ')[0])
  if (flags.length === 0) return
  const message = `${outcome}, but ${flags.join(', ')} did not take effect: upgrade every member, and then set it again`
  throw new BrokerError('NOT_IMPLEMENTED', message)
}

async function list(options: CommonOptions): Promise<void> {
  const { groups } = await withAdmin(options, (client) => client.call('ListGroups', {}))
  if (options.json === true) say(JSON.stringify({ groups }))
  else if (groups.length === 0)
    say(emptyText('There is no consumer group yet. One is created when a consumer first connects.'))
  else say(groupTable([...groups].sort((a, b) => (a.name < b.name ? -1 : 1))))
}

function groupTable(groups: readonly GroupSummary[]): string {
  return tableText(
    [
      { head: 'GROUP', worth: 9, cell: (group) => group.name },
      { head: 'LAG', worth: 8, right: true, cell: (group) => String(group.lag) },
      { head: 'IN FLIGHT', worth: 7, right: true, cell: (group) => String(group.inFlight) },
      ...pausedColumn(groups),
      ...protocolColumn(groups),
      { head: 'STARTS AT', worth: 5, cell: (group) => group.start },
      { head: 'ORDER', worth: 4, cell: (group) => (group.fifo ? 'FIFO' : '') },
      { head: 'ATTEMPTS', worth: 3, right: true, cell: (group) => String(group.attemptsMax) },
      { head: 'MADE', worth: 1, cell: (group) => new Date(group.createdMs).toISOString() },
    ],
    groups,
    terminalWidth(),
  )
}

function pausedColumn(groups: readonly GroupSummary[]): Column<GroupSummary>[] {
  if (!groups.some(({ paused }) => paused === true)) return []
  return [{ head: 'PAUSED', worth: 8, cell: (group) => (group.paused === true ? 'yes' : '') }]
}

/** Only if a group uses the Remoting protocol. */
function protocolColumn(groups: readonly GroupSummary[]): Column<GroupSummary>[] {
  if (!groups.some(({ protocol }) => protocol === 'remoting')) return []
  return [{ head: 'PROTOCOL', worth: 6, cell: (group) => group.protocol || 'grpc' }]
}

async function describe(name: string, options: CommonOptions): Promise<void> {
  const group = await withAdmin(options, (client) =>
    withGroupHint(client, name, () => client.call('DescribeGroup', { name })),
  )
  say(options.json === true ? JSON.stringify(group) : groupText(name, group))
}

function groupText(name: string, { summary, queues, losses, balance }: GroupDescription): string {
  const order = summary?.fifo === true ? 'Delivery is in order. ' : ''
  const protocol = summary?.protocol === 'remoting' ? ' Its consumers use the Remoting protocol.' : ''
  const attempts = `Maximum attempts: ${summary?.attemptsMax ?? 0}.`
  const parent =
    summary?.liteBindTopic === undefined ? [] : [`It reads the lite topics of ${summary.liteBindTopic}.`]
  const rules = `${order}${[attempts, ...parent, ...attributeSentences(GROUP_OPTIONS, summary)].join(' ')}${protocol}`
  const head = `Consumer group ${name}: a lag of ${countText(summary?.lag ?? 0, 'message')}, ${summary?.inFlight ?? 0} of them in flight. ${rules}`
  const facts = [...balanceLines(balance), ...lossLines(losses)]
  if (queues.length === 0) return [`${head} It has not read any topic yet.`, ...facts].join('\n')
  const rows = tableText(
    [
      {
        head: 'TOPIC',
        worth: 9,
        cell: ({ topic, liteTopic }) => (liteTopic === undefined ? topic : `${topic} / ${liteTopic}`),
      },
      ...brokerGroupColumn(queues),
      { head: 'QUEUE', worth: 9, right: true, cell: (queue) => String(queue.queueId) },
      ...modeColumn(queues),
      { head: 'DONE', worth: 7, right: true, cell: (queue) => String(queue.committed) },
      { head: 'HANDED OUT', worth: 6, right: true, cell: (queue) => String(queue.cursor) },
      { head: 'NEXT', worth: 7, right: true, cell: (queue) => String(queue.nextOffset) },
      { head: 'IN FLIGHT', worth: 5, right: true, cell: (queue) => String(queue.inFlight) },
      { head: 'LAG', worth: 8, right: true, cell: (queue) => String(queue.lag) },
    ],
    queues,
    terminalWidth(),
  )
  return [head, ...facts, '', rows].join('\n')
}

function modeColumn(queues: readonly GroupQueueStatus[]): Column<GroupQueueStatus>[] {
  if (queues.every(({ consumeMode }) => consumeMode === undefined)) return []
  return [{ head: 'MODE', worth: 6, cell: (queue) => queue.consumeMode ?? 'PULL' }]
}

async function remove(name: string, options: CommonOptions & ConfirmOptions): Promise<void> {
  const announced = await announceAndConfirm(options, `Delete group ${name}?`, () =>
    previewGroupDeletion(name, options),
  )
  if (announced === undefined) return
  const { warnings } = await withAdmin(options, (client) =>
    withGroupHint(client, name, () => client.call('DeleteGroup', { name })),
  )
  if (options.json === true) {
    say(JSON.stringify({ deleted: name, ...announced, ...(warnings.length > 0 && { warnings }) }))
    return
  }
  say(`Deleted consumer group ${name}.`)
  for (const warning of warnings) note(`Warning: ${warning}`)
}
