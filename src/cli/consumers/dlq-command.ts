/** `dlq list|show|redrive`: messages that a consumer group could not consume. */
import type { Command } from 'commander'
import { unless } from '../../base/tasks/unless.ts'
import { displayName } from '../../base/text/display-names.ts'
import { BrokerError } from '../../base/errors.ts'
import { nearest } from '../../base/text/suggest.ts'
import { gunzipBody, REASON_PROPERTY } from '../../broker/api/messages.ts'
import type { AdminClient } from '../../ops/clients/admin-client.ts'
import { namesOrNone, withAdmin, withGroupHint } from '../clients/admin-calls.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { whole } from '../options/whole-option.ts'
import { say, terminalWidth } from '../output/terminal.ts'
import { tableText } from '../output/text-table.ts'
import { emptyText, brokerGroupColumn } from '../clients/cluster-scope.ts'
import { query } from '../clients/query-client.ts'
import type { Draft } from '../../rpc/draft.ts'
import { Encoding } from '../../rpc/generated/apache-enums.ts'
import type {
  BrowseMessagesRequest,
  MessagesResponse,
  StoredMessage,
} from '../../rpc/generated/query-types.ts'

const EXAMPLES = `Examples:
  npm run cli -- dlq list                           list groups that have dead letters
  npm run cli -- dlq show billing                   show the oldest dead letters
  npm run cli -- dlq redrive billing                redeliver all of them to the group
  npm run cli -- dlq redrive billing --max 10
  npm run cli -- dlq redrive billing --to orders2   redeliver through another topic that the group consumes

A redriven message leaves the dead-letter queue and is delivered only to this group, with its attempts reset.
If the command is interrupted, run it again to continue.
`
const PREFIX = '%DLQ%'
/** What one call gives back at most. */
const PER_CALL = 500
const BODY_TEXT_MAX = 60

interface MaxOption extends CommonOptions {
  readonly max?: number
}

/** Adds the command with its three verbs. */
export function addDlqCommand(program: Command): void {
  const dlq = program.command('dlq').description('list, show and redrive dead letters')
  dlq.addHelpText('before', EXAMPLES)
  withCommonOptions(dlq.command('list [GROUP]'))
    .description('list consumer groups that have dead letters')
    .action(list)
  withCommonOptions(dlq.command('show <GROUP>'))
    .description('show the oldest dead letters of a consumer group')
    .option('--max <N>', 'maximum number to show (default: 20)', whole(1, 10_000))
    .action(show)
  withCommonOptions(dlq.command('redrive <GROUP>'))
    .description('redeliver dead letters to their consumer group')
    .option('--to <TOPIC>', 'redeliver through this topic instead of the original one')
    .option('--max <N>', 'redrive only the N oldest dead letters', whole(1, Number.MAX_SAFE_INTEGER))
    .addHelpText('before', EXAMPLES)
    .action(redrive)
}

async function list(group: string | undefined, options: CommonOptions): Promise<void> {
  const { topics } = await withAdmin(options, (client) => client.call('ListTopics', {}))
  const groups = topics
    .filter(({ name }) => name.startsWith(PREFIX))
    .map(({ name, messageCount }) => ({ group: name.slice(PREFIX.length), messages: messageCount }))
    .filter((one) => group === undefined || one.group === group)
  if (options.json === true) say(JSON.stringify({ groups }))
  else if (groups.length === 0) say(emptyText('There are no dead letters.'))
  else {
    const columns = [
      { head: 'GROUP', worth: 9, cell: (one: (typeof groups)[number]) => displayName(one.group) },
      {
        head: 'MESSAGES',
        worth: 9,
        right: true,
        cell: (one: (typeof groups)[number]) => String(one.messages),
      },
    ]
    say(tableText(columns, groups, terminalWidth()))
  }
}

async function show(group: string, options: MaxOption): Promise<void> {
  const messages = await oldest(group, options)
  if (options.json === true) say(JSON.stringify({ group, messages: messages.map(plain) }))
  else say(messages.length === 0 ? emptyText(await absenceOf(group, options)) : messageTable(messages))
}

/** It suggests a name, because a mistyped group has no dead letters either. */
async function absenceOf(group: string, options: CommonOptions): Promise<string> {
  const meant = await withAdmin(options, async (client) => {
    const names = await namesOrNone(client.groupNames())
    return names.includes(group) ? undefined : nearest(group, names)
  })
  return `Group ${displayName(group)} has no dead letters.${meant === undefined ? '' : ` Did you mean ${displayName(meant)}?`}`
}

/** By broker group, which is the order of a redrive. */
async function oldest(group: string, options: MaxOption): Promise<StoredMessage[]> {
  const { max = 20 } = options
  const topic = `${PREFIX}${group}`
  const browse = (request: Draft<BrowseMessagesRequest>): Promise<MessagesResponse | undefined> =>
    // The first dead letter creates the topic.
    unless(['TOPIC_NOT_FOUND'], query(options, 'BrowseMessages', { topic, ...request }))
  const first = await browse({ messagesMax: 1 })
  if (first === undefined) return []
  const messages: StoredMessage[] = []
  for (const brokerGroups of first.coverage?.brokerGroups.map((name) => [name]) ?? [[]]) {
    let next: MessagesResponse['next'] = []
    while (messages.length < max) {
      const page = await browse({
        brokerGroups,
        next,
        messagesMax: max - messages.length,
        withBody: true,
      })
      messages.push(...(page?.messages ?? []))
      next = page?.next ?? []
      if (next.length === 0) break
    }
  }
  return messages
}

function plain(message: StoredMessage): object {
  const { messageId, queueId, queueOffset: offset, tag = '', keys, bornMs, brokerGroup } = message
  return { messageId, queueId, offset, tag, keys, bornMs, body: bodyText(message), brokerGroup }
}

function bodyText({ body, bodyEncoding }: StoredMessage): string {
  return Buffer.from((bodyEncoding === Encoding.GZIP ? gunzipBody(body) : undefined) ?? body).toString()
}

function messageTable(messages: readonly StoredMessage[]): string {
  const reasonOf = ({ properties }: StoredMessage): string => cut(properties[REASON_PROPERTY] ?? '')
  return tableText(
    [
      ...brokerGroupColumn(messages),
      { head: 'OFFSET', worth: 7, right: true, cell: (message) => String(message.queueOffset) },
      { head: 'MESSAGE', worth: 9, cell: (message) => message.messageId },
      { head: 'TAG', worth: 5, cell: (message) => message.tag ?? '' },
      { head: 'KEYS', worth: 6, cell: (message) => message.keys.join(' ') },
      { head: 'BODY', worth: 8, cell: (message) => cut(bodyText(message)) },
      ...(messages.some(reasonOf) ? [{ head: 'REASON', worth: 8, cell: reasonOf }] : []),
    ],
    messages,
    terminalWidth(),
  )
}

function cut(lines: string): string {
  const text = lines.replaceAll(/\s+/g, ' ')
  return text.length > BODY_TEXT_MAX ? `${text.slice(0, BODY_TEXT_MAX)}...` : text
}

interface RedriveOptions extends MaxOption {
  readonly to?: string
}

async function redrive(group: string, options: RedriveOptions): Promise<void> {
  const { moved, reason } = await withAdmin(options, (client) =>
    withGroupHint(client, group, () => redriveAll(client, group, options)),
  )
  if (options.json === true) say(JSON.stringify({ group, moved, ...(reason !== '' && { reason }) }))
  else say(`Redrove ${moved} message${moved === 1 ? '' : 's'} to group ${displayName(group)}.`)
  if (reason !== '') throw new BrokerError('BAD_REQUEST', `not all dead letters were redriven: ${reason}`)
}

/** In parts, each of which may be repeated. */
async function redriveAll(
  client: AdminClient,
  group: string,
  { to = '', max = Number.POSITIVE_INFINITY }: RedriveOptions,
): Promise<{ readonly moved: number; readonly reason: string }> {
  let moved = 0
  while (moved < max) {
    const part = await client.call('RedriveDeadLetters', { group, to, max: Math.min(PER_CALL, max - moved) })
    moved += part.moved
    if (part.reason !== '' || part.moved === 0) return { moved, reason: part.reason }
  }
  return { moved, reason: '' }
}
