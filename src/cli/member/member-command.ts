/** `member list|add|update|promote|remove|replace|transfer`. The verbs for a stopped member are in member-offline-commands.ts. */
import { type Command, InvalidArgumentError } from 'commander'
import { splitEndpoint } from '../../config/config.ts'
import type { ListedMember, MemberList } from '../../rpc/generated/members-types.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { addOfflineMemberCommands } from './member-offline-commands.ts'
import { wholeSeconds } from '../options/duration-option.ts'
import { whole } from '../options/whole-option.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { say, terminalWidth } from '../output/terminal.ts'
import { tableText } from '../output/text-table.ts'
import { cliCommand } from '../../ops/program-path.ts'
import {
  addMember,
  promoteMember,
  replaceMember,
  transferLeadership,
  updateMember,
  type Wait,
} from '../../ops/member/member-changes.ts'
import { type MemberGroup, openMemberGroup } from '../../ops/member/member-group.ts'
import { terminalOperator } from '../terminal-operator.ts'

const EXAMPLES = `Examples:
  npm run cli -- member list
  npm run cli -- member replace 3 --new-id 4 --peer 10.0.0.4:40911 --client 10.0.0.4:8081
  npm run cli -- member add --id 4 --peer 10.0.0.4:40911 --client 10.0.0.4:8081
  npm run cli -- member add --standby --site west --peer 10.1.0.5:40911 --client 10.1.0.5:8081
  npm run cli -- member update 2 --peer 10.0.1.2:40911 --client 10.0.1.2:8081
  npm run cli -- member remove 2
  npm run cli -- member transfer 1
  npm run cli -- member init -c n1.yaml --cluster-id prod-1   bootstrap a group: run once per member
  npm run cli -- member recover -c n1.yaml                    recover from the loss of a majority

To replace a member whose data directory is lost, start a new member with an empty directory, a new id and
"join: CLUSTER_ID" instead of "bootstrap" in its configuration. Then run "member replace".
"member list" shows the cluster id.
`
const WAIT_SECONDS = 600

interface WaitOptions extends CommonOptions {
  readonly wait: number
}

interface NewOptions extends WaitOptions {
  readonly peer: string
  readonly client: string
}

interface AddOptions extends NewOptions {
  readonly id?: number
  readonly learner?: true
  readonly standby?: true
  readonly site?: string
}

interface ReplaceOptions extends NewOptions {
  readonly newId?: number
}

interface UpdateOptions extends CommonOptions {
  readonly peer?: string
  readonly client?: string
  readonly site?: string
  readonly skipClientCheck?: true
}

/** Adds the command with its verbs. */
export function addMemberCommand(program: Command): void {
  const member = program.command('member').description('manage the members of a broker group')
  const id = whole(1, 65_535)
  member.addHelpText('before', EXAMPLES)
  withCommonOptions(member.command('list')).description('list the members of the broker group').action(list)
  withNew(member.command('add'))
    .description('add a running member that has an empty data directory')
    .option('--id <ID>', 'id of the new member (default: the next unused id)', id)
    .option('--learner', 'add it as a learner, which replicates the log and serves clients but does not vote')
    .option('--standby', 'add it as a standby, which copies the log to another site and never slows a send')
    .option('--site <NAME>', 'site of the new member (default: that of the voters); required with --standby')
    .action(add)
  withWait(withCommonOptions(member.command('promote')))
    .argument('<ID>', 'id of the learner or standby', id)
    .description('make a learner or a standby a voter')
    .action(promote)
  withNew(member.command('replace'))
    .argument('<ID>', 'id of the member to replace', id)
    .description('replace a member with a new one')
    .option('--new-id <ID>', 'id of the new member (default: the next unused id)', id)
    .action(replace)
  withCommonOptions(member.command('update'))
    .argument('<ID>', 'id of the member', id)
    .description('change the site of a member, or its addresses once it runs at the new ones')
    .option('--peer <HOST:PORT>', 'new peer address', endpoint)
    .option('--client <HOST:PORT>', 'new client address', endpoint)
    .option('--site <NAME>', 'name of its site')
    .option('--skip-client-check', 'accept a client address that cannot be reached from here')
    .action(update)
  withCommonOptions(member.command('remove'))
    .argument('<ID>', 'id of the member to remove', id)
    .description('remove a member permanently')
    .action(remove)
  withCommonOptions(member.command('transfer'))
    .argument('[ID]', 'id of the new leader (default: any member that is ready)', id)
    .description('transfer leadership to another member')
    .action(transfer)
  addOfflineMemberCommands(member)
}

function withNew(command: Command): Command {
  withCommonOptions(command)
    .requiredOption('--peer <HOST:PORT>', 'peer address of the new member', endpoint)
    .requiredOption('--client <HOST:PORT>', 'client address of the new member', endpoint)
  return withWait(command)
}

function withWait(command: Command): Command {
  return command.option(
    '--wait <DURATION>',
    'maximum time to wait for the member to catch up, in seconds or as in 10m; 0 does not wait',
    wholeSeconds(0, 86_400),
    WAIT_SECONDS,
  )
}

function endpoint(text: string): string {
  if (splitEndpoint(text) !== undefined) return text
  throw new InvalidArgumentError('give an address as host:port.')
}

async function list(options: CommonOptions): Promise<void> {
  using group = openGroup(options)
  const found = await group.call('List', {})
  say(options.json === true ? JSON.stringify(found) : listText(found))
}

async function add(options: AddOptions): Promise<void> {
  const { peer, client, learner = false, standby = false, site = '' } = options
  if (standby && learner) throw new UsageError('give --standby or --learner, not both')
  if (standby && site === '') throw new UsageError('--standby needs --site NAME')
  using group = openGroup(options)
  const role = standby ? 'standby' : learner ? 'learner' : 'voter'
  const { id, isDone } = await addMember(group, { id: options.id, peer, client, role, site }, waitOf(options))
  tell({ id, done: isDone }, options, `Member ${id} is a ${standby ? `standby at site ${site}` : role}.`)
}

async function promote(id: number, options: WaitOptions): Promise<void> {
  using group = openGroup(options)
  tell({ id, done: await promoteMember(group, id, waitOf(options)) }, options, `Member ${id} is a voter.`)
}

async function replace(oldId: number, options: ReplaceOptions): Promise<void> {
  const { newId, peer, client } = options
  using group = openGroup(options)
  const { id, role, isDone } = await replaceMember(group, oldId, { id: newId, peer, client }, waitOf(options))
  tell({ id, replaced: oldId, done: isDone }, options, `Member ${id} replaced member ${oldId} as a ${role}.`)
}

async function update(id: number, options: UpdateOptions): Promise<void> {
  const { peer = '', client = '', site = '', skipClientCheck = false } = options
  if (peer === '' && client === '' && site === '') throw new UsageError('give --peer, --client or --site')
  using group = openGroup(options)
  const { peerEndpoint, clientEndpoint } = await updateMember(group, {
    id,
    peer,
    client,
    site,
    skipClientCheck,
  })
  const text = `Member ${id} has the peer address ${peerEndpoint} and the client address ${clientEndpoint}. Put them in the configuration file of every member.`
  const lines = [peer + client === '' ? [] : text, site === '' ? [] : `Member ${id} is at site ${site}.`]
  tell({ id, peerEndpoint, clientEndpoint, ...(site !== '' && { site }) }, options, lines.flat().join('\n'))
}

async function remove(id: number, options: CommonOptions): Promise<void> {
  using group = openGroup(options)
  await group.call('Remove', { id })
  tell({ removed: id }, options, `Member ${id} was removed. Stop it; its id cannot be reused.`)
}

async function transfer(to: number | undefined, options: CommonOptions): Promise<void> {
  using group = openGroup(options)
  const leaderId = await transferLeadership(group, to)
  tell({ leaderId }, options, leaderId === 0 ? 'There is no leader yet.' : `Member ${leaderId} leads.`)
}

function openGroup(options: CommonOptions): MemberGroup & Disposable {
  return openMemberGroup(endpointsOf(options).addresses)
}

function waitOf(options: WaitOptions): Wait {
  return {
    msMax: options.wait * 1_000,
    operator: options.json === true ? undefined : terminalOperator(options),
  }
}

function tell(answer: Readonly<Record<string, unknown>>, options: CommonOptions, text: string): void {
  if (options.json === true) say(JSON.stringify(answer))
  else if (answer['done'] === false)
    say(`The change continues in the background. To see its progress: ${cliCommand()} member list`)
  else say(text)
}

function listText(found: MemberList): string {
  const change = found.committed ? '' : ' A membership change is in progress.'
  const head = `Group ${found.group} of cluster ${found.clusterId}, the next id is ${found.nextId}.${change}`
  const rows = tableText<ListedMember>(
    [
      { head: 'MEMBER', worth: 9, right: true, cell: ({ id }) => String(id) },
      { head: 'ROLE', worth: 8, cell: (member) => roleText(member, found.leaderId) },
      ...(found.members.some(({ site }) => site)
        ? [{ head: 'SITE', worth: 8, cell: ({ site }: ListedMember) => site }]
        : []),
      { head: 'PEERS', worth: 7, cell: ({ peerEndpoint }) => peerEndpoint },
      { head: 'CLIENTS', worth: 7, cell: ({ clientEndpoint }) => clientEndpoint },
      { head: 'INDEX', worth: 6, right: true, cell: (member) => hasText(member, found) },
      {
        head: 'CONNECTED',
        worth: 5,
        cell: ({ connected, refusal }) => (refusal === '' ? yesNo(connected) : refusal),
      },
    ],
    found.members,
    terminalWidth(),
  )
  return `${head}\n\n${rows}`
}

function roleText({ id, role, joining, replaces, standby }: ListedMember, leaderId: number): string {
  if (id === leaderId) return 'leader'
  if (standby) return replaces === 0 ? 'standby' : `standby, replacing ${replaces}`
  if (!joining) return role
  return replaces === 0 ? 'learner, joining as voter' : `learner, replacing ${replaces}`
}

function hasText({ id, matchIndex }: ListedMember, { leaderId, lastIndex }: MemberList): string {
  if (id === leaderId) return String(lastIndex)
  return matchIndex === undefined ? '-' : String(matchIndex)
}

function yesNo(flag: boolean): string {
  return flag ? 'yes' : 'no'
}
