/** `client list|show|stack|verify|reconnect` for the programs that are connected to a group. */
import { type Command, Option } from 'commander'
import { scopedCallerOf } from '../clients/service-calls.ts'
import { escapeLineBreaks } from '../output/control-characters.ts'
import { table } from '../output/client-facts.ts'
import { isListed, isRocketMqClient, omittedCount } from '../../admin/client-list.ts'
import { displayName } from '../../base/text/display-names.ts'
import { BrokerError } from '../../base/errors.ts'
import type {
  ClientsCalls,
  ConnectedClient,
  VerifyMessageResponse,
} from '../../rpc/generated/clients-types.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { countText, durationText } from '../../ops/format.ts'
import { whole } from '../options/whole-option.ts'
import { nearest } from '../../base/text/suggest.ts'
import { note, say } from '../output/terminal.ts'
import type { Column } from '../output/text-table.ts'
import { emptyText, brokerGroupColumn } from '../clients/cluster-scope.ts'

const EXAMPLES = `Examples:
  npm run cli -- client list                             list connected clients and their members
  npm run cli -- client list -g billing                  list the consumers of a group
  npm run cli -- client show ID                          show the details of a client
  npm run cli -- client stack ID                         print its stack traces
  npm run cli -- client verify ID -t orders -q 0 -o 17   ask it to process one message
  npm run cli -- client reconnect ID                     ask it to reconnect
`
const CALL_MS = 12_000
const call = scopedCallerOf<ClientsCalls>('dledger.v1.Clients', CALL_MS)
const CODE_OK = 20_000

interface ListOptions extends CommonOptions {
  readonly group?: string
  readonly topic?: string
  readonly protocol?: string
  readonly contains?: string
}

interface VerifyOptions extends CommonOptions {
  readonly topic: string
  readonly queue: number
  readonly offset: number
}

/** Adds the command with its verbs. */
export function addClientCommand(program: Command): void {
  const client = program.command('client').description('inspect connected producers and consumers')
  client.addHelpText('before', EXAMPLES)
  withCommonOptions(client.command('list'))
    .description('list the clients that are connected to any member')
    .option('-g, --group <GROUP>', 'list only consumers of this group')
    .option('-t, --topic <TOPIC>', 'list only clients that publish to or consume this topic')
    .addOption(
      new Option('--protocol <PROTOCOL>', 'list only clients of this protocol').choices([
        'grpc',
        'remoting',
        'http',
        'mqtt',
        'amqp',
      ]),
    )
    .option('--contains <TEXT>', 'list only clients with this text in their id or address')
    .action(list)
  withCommonOptions(client.command('show <ID>')).description('show the details of a client').action(show)
  withCommonOptions(client.command('stack <ID>'))
    .description('print the stack traces that a client reports')
    .action(stack)
  withCommonOptions(client.command('verify <ID>'))
    .description('ask a consumer to process one message without acknowledging it')
    .requiredOption('-t, --topic <TOPIC>', 'topic of the message')
    .requiredOption('-q, --queue <N>', 'queue of the message', whole(0, 65_535))
    .requiredOption('-o, --offset <N>', 'queue offset of the message', whole(0, Number.MAX_SAFE_INTEGER))
    .action(verify)
  withCommonOptions(client.command('reconnect <ID>'))
    .description('ask a client to reconnect (supported by the Java and Node clients)')
    .action(reconnect)
}

async function list(options: ListOptions): Promise<void> {
  const { group = '', topic = '', protocol, contains } = options
  const filters = { group, topic, ...(protocol && { protocol }), ...(contains && { contains }) }
  const answer = await call(options, 'List', filters)
  // A member of version 0.2 ignores some filters.
  const found = {
    ...answer,
    clients: answer.clients.filter((one) => !isRocketMqClient(one) || isListed(one, filters)),
  }
  if (options.json === true) return say(JSON.stringify(found))
  say(found.clients.length === 0 ? emptyText('No client is connected.') : clientTable(found.clients))
  if (found.omitted.length > 0)
    note(
      `${countText(omittedCount(found), 'more client is', 'more clients are')} not listed. Add --contains, or page through "mqtt session list" or "amqp connection list".`,
    )
  for (const warning of found.warnings) note(`Warning: ${warning}`)
  for (const member of found.unreachable)
    note(`Member ${member} did not answer: its clients are missing here.`)
}

function clientTable(clients: readonly ConnectedClient[]): string {
  return table(clients, [
    { head: 'CLIENT', worth: 9, cell: (one) => one.clientId },
    { head: 'KIND', worth: 8, cell: (one) => one.kind },
    { head: 'GROUP', worth: 7, cell: (one) => displayName(one.group) || '-' },
    { head: 'TOPICS', worth: 6, cell: (one) => topicsText(one) },
    { head: 'LANGUAGE', worth: 5, cell: (one) => `${one.language} ${one.version}`.trim() || '-' },
    ...protocolColumn(clients),
    { head: 'ADDRESS', worth: 4, cell: (one) => one.address },
    ...brokerGroupColumn(clients),
    { head: 'MEMBER', worth: 3, right: true, cell: (one) => String(one.memberId) },
    { head: 'CONNECTED', worth: 2, right: true, cell: (one) => durationText(one.connectedMs) },
  ])
}

/** Only if a client uses another protocol than gRPC. */
function protocolColumn(clients: readonly ConnectedClient[]): Column<ConnectedClient>[] {
  if (clients.every(({ protocol = 'grpc' }) => protocol === 'grpc')) return []
  return [{ head: 'PROTOCOL', worth: 5, cell: (one) => one.protocol ?? 'grpc' }]
}

function topicsText({ topics, subscriptions }: ConnectedClient): string {
  const names = [
    ...new Set([
      ...topics.map(displayName),
      ...subscriptions.map((one) => displayName(one.topic) || one.expression),
    ]),
  ].filter((name) => name !== '')
  return names.length === 0 ? '-' : names.join(', ')
}

async function show(clientId: string, options: CommonOptions): Promise<void> {
  const { clients } = await call(options, 'List', { clientId })
  const found = clients.filter((one) => one.clientId === clientId)
  if (found.length === 0) {
    const others = await call(options, 'List', {})
    const ids = others.clients.map((one) => one.clientId)
    const meant = nearest(clientId, ids)
    const hint = meant === undefined ? '' : `; did you mean "${meant}"?`
    throw new BrokerError('CLIENT_NOT_FOUND', `client "${clientId}" is not connected${hint}`)
  }
  say(options.json === true ? JSON.stringify({ clients: found }) : found.map(clientText).join('\n\n'))
}

/** What `show` shows of a client on one member. */
export function clientText(client: ConnectedClient): string {
  const { kind, group, language, version, address, hostname, memberId, topics, subscriptions } = client
  const lastSeen = isRocketMqClient(client) ? `, last seen ${durationText(client.silentMs)} ago` : ''
  const lines = [
    `Client       ${client.clientId}`,
    `Kind         ${kind}`,
    ...(isRocketMqClient(client) ? [`Library      ${language} ${version}`] : []),
    `Address      ${address}${hostname === '' ? '' : ` (${hostname})`}`,
    ...(client.brokerGroup === undefined ? [] : [`Broker group ${client.brokerGroup}`]),
    `Member       ${memberId}`,
    `Connected    ${durationText(client.connectedMs)}${lastSeen}`,
  ]
  if ((client.protocol ?? 'grpc') !== 'grpc') lines.push(`Protocol     ${client.protocol}`)
  if (client.connectionId !== undefined) lines.push(`Connection   ${client.connectionId}`)
  if (group !== '') lines.push(`Group        ${displayName(group)}`)
  for (const topic of topics) lines.push(`Publishes    ${displayName(topic)}`)
  if (client.liteTopicCount > 0) {
    const more = client.liteTopicCount - client.liteTopics.length
    lines.push(`Lite topics  ${client.liteTopics.join(', ')}${more > 0 ? ` and ${more} more` : ''}`)
  }
  for (const { topic, expression } of subscriptions)
    lines.push(`Subscribes   ${displayName(topic)}${topic && ' '}${expression || '*'}`)
  return lines.map(escapeLineBreaks).join('\n')
}

async function stack(clientId: string, options: CommonOptions): Promise<void> {
  const { text } = await call(options, 'Stack', { clientId })
  say(options.json === true ? JSON.stringify({ clientId, stack: text }) : text)
}

async function verify(clientId: string, options: VerifyOptions): Promise<void> {
  const { topic, queue, offset } = options
  const answer = await call(options, 'Verify', { clientId, topic, queueId: queue, offset })
  say(options.json === true ? JSON.stringify({ clientId, ...answer }) : escapeLineBreaks(answerText(answer)))
}

/** What `verify` says. */
export function answerText({ code, message }: VerifyMessageResponse): string {
  const told = message === '' ? '' : `: ${message}`
  return code === CODE_OK ? `The client consumed the message${told}.` : `The client answered ${code}${told}.`
}

async function reconnect(clientId: string, options: CommonOptions): Promise<void> {
  await call(options, 'Reconnect', { clientId })
  say(options.json === true ? JSON.stringify({ told: clientId }) : `Asked ${clientId} to reconnect.`)
}
