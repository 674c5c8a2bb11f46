/** `mqtt summary|session|filter|retained` for the state of MQTT. */
import { type Command, Option } from 'commander'
import { BrokerError } from '../../base/errors.ts'
import type { MqttCalls } from '../../rpc/generated/mqtt-types.ts'
import { callerOf } from '../clients/service-calls.ts'
import { announceDeletion, type Deletion } from '../input/announcement.ts'
import { confirmDeletion } from '../input/confirmation.ts'
import { type CommonOptions, type ConfirmedOptions, withCommonOptions } from '../options/cli-options.ts'
import { countText } from '../../ops/format.ts'
import {
  filtersText,
  retainedListText,
  retainedText,
  sessionsText,
  sessionText,
  summaryText,
} from '../output/mqtt-text.ts'
import { writeBytes } from '../output/terminal.ts'
import { HOME_CALL_MS, pageOf, type PageOptions, print, printPage, withPageOptions } from './home-commands.ts'

const EXAMPLES = `Examples:
  npm run cli -- mqtt summary                       show sessions, backlog and retained messages in total
  npm run cli -- mqtt session list --by-backlog     list the sessions with the largest backlog
  npm run cli -- mqtt session show sensor-17        show a session and its subscriptions
  npm run cli -- mqtt session disconnect sensor-17  close its connection
  npm run cli -- mqtt filter list                   list filters and shares
  npm run cli -- mqtt retained list 'home/#'        list retained messages
  npm run cli -- mqtt retained delete 'home/#'      delete them
`
const call = callerOf<MqttCalls>('dledger.v1.Mqtt', HOME_CALL_MS)
/** Deleting many retained messages takes many entries. */
const DELETE_RETAINED_MS = 65_000

interface FilterOptions extends PageOptions {
  readonly contains?: string
  readonly byBacklog?: true
}

interface SessionOptions extends FilterOptions {
  readonly owner?: string
  readonly member?: string
  readonly state?: string
  readonly protocol?: string
  readonly subscription?: string
  readonly lost?: true
}

export function addMqttCommand(program: Command): void {
  const mqtt = program.command('mqtt').description('inspect MQTT sessions, filters and retained messages')
  mqtt.addHelpText('before', EXAMPLES)
  withCommonOptions(mqtt.command('summary'))
    .description('show the totals of sessions, backlog and retained messages')
    .action(async (options: CommonOptions) =>
      print(options, await call(options, 'GetSummary', {}), summaryText),
    )
  addSessionCommands(mqtt.command('session').description('inspect, disconnect and delete sessions'))
  const filter = mqtt.command('filter').description('inspect filters and shares')
  withPageOptions(filter.command('list'))
    .description('list the distinct filters and shares')
    .option('--contains <TEXT>', 'list only filters that contain this text')
    .option('--by-backlog', 'list the largest backlog first')
    .action(listFilters)
  addRetainedCommands(mqtt.command('retained').description('inspect and delete retained messages'))
}

function addSessionCommands(session: Command): void {
  withPageOptions(session.command('list'))
    .description('list sessions by client id')
    .option('--contains <TEXT>', 'list only sessions whose client id, user or address contains this text')
    .option('--owner <USER>', 'list only sessions of this user')
    .option('--member <GROUP/ID>', 'list only sessions that are connected to this member')
    .addOption(
      new Option('--state <STATE>', 'list only sessions in this state').choices([
        'connected',
        'offline',
        'suspended',
      ]),
    )
    .addOption(
      new Option('--protocol <VERSION>', 'list only sessions of this MQTT version').choices([
        '3.1',
        '3.1.1',
        '5.0',
      ]),
    )
    .option('--subscription <FILTER>', 'list only sessions that subscribe to exactly this filter')
    .option('--lost', 'list only sessions that have lost messages to retention')
    .option('--by-backlog', 'list the largest backlog first')
    .action(listSessions)
  withCommonOptions(session.command('show <CLIENT_ID>'))
    .description('show a session and its subscriptions')
    .action(async (clientId: string, options: CommonOptions) =>
      print(options, await call(options, 'GetSession', { clientId }), sessionText),
    )
  withCommonOptions(session.command('disconnect <CLIENT_ID>'))
    .description('close the connection of a session; its will becomes due')
    .action(disconnect)
  withCommonOptions(session.command('delete <CLIENT_ID>'))
    .description('delete a session with its subscriptions and backlog, and publish its will')
    .option('--yes', 'skip the confirmation')
    .action(deleteSession)
}

function addRetainedCommands(retained: Command): void {
  withPageOptions(retained.command('list [FILTER]'))
    .description('list the retained messages that match a filter, or all')
    .action(listRetained)
  withCommonOptions(retained.command('show <NAME>'))
    .description('show a retained message with its payload')
    .addOption(new Option('--raw', 'print only the payload').conflicts('json'))
    .action(showRetained)
  withCommonOptions(retained.command('delete <FILTER>'))
    .description('delete the retained messages that match a filter')
    .option('--dry-run', 'only count the messages')
    .option('--yes', 'skip the confirmation')
    .action(deleteRetained)
}

async function listSessions(options: SessionOptions): Promise<void> {
  const { contains = '', owner = '', member = '', state = '', protocol = '', subscription = '' } = options
  const list = await call(options, 'ListSessions', {
    ...pageOf(options),
    contains,
    user: owner,
    member,
    state,
    version: protocol,
    subscription,
    lostOnly: options.lost === true,
    largestBacklogFirst: options.byBacklog === true,
  })
  printPage(options, list, () => sessionsText(list, Date.now()))
}

async function listFilters(options: FilterOptions): Promise<void> {
  const { contains = '', byBacklog: largestBacklogFirst = false } = options
  const list = await call(options, 'ListFilters', { ...pageOf(options), contains, largestBacklogFirst })
  printPage(options, list, filtersText)
}

async function listRetained(filter: string | undefined, options: PageOptions): Promise<void> {
  const list = await call(options, 'ListRetained', { ...pageOf(options), filter: filter ?? '' })
  printPage(options, list, retainedListText)
}

async function disconnect(clientId: string, options: CommonOptions): Promise<void> {
  const { wasConnected } = await call(options, 'Disconnect', { clientId })
  const id = JSON.stringify(clientId)
  print(options, { clientId, wasConnected }, () =>
    wasConnected ? `Disconnected ${id}.` : `Session ${id} was already offline.`,
  )
}

async function deleteSession(clientId: string, options: ConfirmedOptions): Promise<void> {
  const id = JSON.stringify(clientId)
  const describe = async (): Promise<Deletion> => {
    const { session, subscriptions } = await call(options, 'GetSession', { clientId })
    const unconsumed = (session?.backlog ?? 0) + (session?.inFlight ?? 0)
    const waiting = countText(unconsumed, 'unacknowledged message')
    return {
      what: `session ${id} with ${countText(subscriptions.length, 'subscription')} and ${waiting}`,
      unconsumed,
    }
  }
  const announced = await announceDeletion(options, describe)
  if (announced === undefined) return
  await call(options, 'DeleteSession', { clientId })
  print(options, { deleted: clientId, ...announced }, () => `Deleted session ${id}.`)
}

async function showRetained(name: string, options: CommonOptions & { readonly raw?: true }): Promise<void> {
  const detail = await call(options, 'GetRetained', { name })
  const { message, payload } = detail
  if (message === null)
    throw new BrokerError(
      'CONDITION_FAILED',
      `there is no retained message with the name ${JSON.stringify(name)}`,
    )
  if (options.raw === true) return writeBytes(process.stdout, payload)
  print(options, { ...detail, payload: Buffer.from(payload).toString('base64') }, () =>
    retainedText(message, detail),
  )
}

async function deleteRetained(filter: string, options: ConfirmedOptions): Promise<void> {
  const run = async (dryRun: boolean): Promise<number> =>
    (await call(options, 'DeleteRetained', { filter, dryRun }, dryRun ? undefined : DELETE_RETAINED_MS))
      .messages
  const what = (count: number): string =>
    `${countText(count, 'retained message')} matching ${JSON.stringify(filter)}`
  const dryRun = options.dryRun === true
  if (!dryRun && options.yes !== true && !(await confirmDeletion(what(await run(true))))) return
  const messages = await run(dryRun)
  print(
    options,
    { filter, dryRun, messages },
    () => `${dryRun ? 'Would delete' : 'Deleted'} ${what(messages)}.`,
  )
}
