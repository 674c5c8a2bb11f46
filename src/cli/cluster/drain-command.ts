/** `cluster drain` and `cluster remove`. */
import { setTimeout as pause } from 'node:timers/promises'
import { type Command, Option } from 'commander'
import { backlogPhrases } from '../../cluster/growth/backlog.ts'
import { BrokerError } from '../../base/errors.ts'
import type { DrainGroupResponse, GroupBacklog } from '../../rpc/generated/cluster-types.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { progressFor } from '../output/progress.ts'
import { note, say } from '../output/terminal.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { type ChangeOptions, DRY_RUN, reportChanges, sayChanges } from './changes-text.ts'
import { callCluster, type GroupAccess } from '../../ops/clients/cluster-client.ts'
import { fenceOption } from './extend-command.ts'

/** Each poll is an audited call that asks every group, so polls become rarer. */
const POLL_MS = { first: 250, max: 5_000 } as const

interface DrainOptions extends ChangeOptions {
  readonly cancel?: true
  readonly wait: boolean
  readonly fence?: number
}

interface RemoveOptions extends ChangeOptions {
  readonly force?: true
  readonly acceptDataLoss?: true
}

/** Adds both verbs to `cluster`. */
export function addDrainCommands(cluster: Command): void {
  withCommonOptions(cluster.command('drain <GROUP>'))
    .description('stop sends to a broker group and wait until its messages are consumed')
    .option('--no-wait', 'print the backlog once instead of waiting for it')
    .addOption(new Option('--cancel', 'let the group take sends again').conflicts('fence'))
    .addOption(fenceOption())
    .option(...DRY_RUN)
    .action(drain)
  withCommonOptions(cluster.command('remove <GROUP>'))
    .description('remove a drained broker group from the cluster')
    .option('--force', 'remove a group that is gone for good or not drained')
    .option('--accept-data-loss', 'confirm --force; without this flag, only report what would be lost')
    .option(...DRY_RUN)
    .action(remove)
}

async function drain(group: string, options: DrainOptions): Promise<void> {
  const { cancel = false, dryRun = false, fence: fenceMs = 0 } = options
  const access = endpointsOf(options)
  const first = await callCluster(access, 'Drain', { group, cancel, dryRun, fenceMs })
  if (cancel) {
    const extend = `${cliCommand()} topic extend --all --broker-groups ${group}`
    return reportChanges(
      options,
      { ...first, group },
      `${group} is active. To give it ordered messages again: ${extend}`,
    )
  }
  const isText = options.json !== true
  if (isText) sayChanges(options, first.changes)
  if (isText && !first.drained && first.backlog !== null) sayBacklog(group, first.backlog)
  const last = options.wait && !dryRun && !first.drained ? await awaitDrained(access, group, options) : first
  const conclusion = last.drained
    ? `${group} is drained. To remove it: ${cliCommand()} cluster remove ${group}`
    : `${group} is draining. Repeat the command to see its progress.`
  reportChanges(options, { ...last, group, changes: isText ? [] : first.changes }, conclusion)
}

/** Polls with dry runs, so that waiting does not undo another operator's `--cancel`. */
async function awaitDrained(
  access: GroupAccess,
  group: string,
  options: DrainOptions,
): Promise<DrainGroupResponse> {
  using progress = progressFor(options)
  for (let pauseMs: number = POLL_MS.first; ; pauseMs = Math.min(2 * pauseMs, POLL_MS.max)) {
    await pause(pauseMs)
    const result = await callCluster(access, 'Drain', { group, dryRun: true })
    if (result.drained) return result
    if (result.changes.length > 0 || result.backlog === null) {
      const message = `the drain of ${group} was cancelled, or an ordered topic was placed on it: repeat the command to drain it`
      throw new BrokerError('ILLEGAL_OPERATION', message)
    }
    progress.update(`Draining ${group}: ${backlogPhrases(result.backlog).join(', ')}`)
  }
}

function sayBacklog(group: string, backlog: GroupBacklog): void {
  say(`${group} holds ${backlogPhrases(backlog).join(', ') || 'nothing that would be lost'}.`)
  for (const { topic, consumerGroup, messages } of backlog.largest) {
    say(
      `  ${topic}: ${messages}, ${consumerGroup === '' ? 'which no consumer group reads' : `for ${consumerGroup}`}`,
    )
  }
  if (backlog.deadLetters > 0)
    say(`Dead letters stay until they are read, redriven ("dlq redrive") or expired.`)
}

async function remove(group: string, options: RemoveOptions): Promise<void> {
  const { force = false, dryRun = false, acceptDataLoss = false } = options
  if (acceptDataLoss && !force)
    throw new UsageError('--accept-data-loss confirms --force: give both or neither')
  const access = await outside(group, endpointsOf(options))
  const isUnconfirmed = force && !acceptDataLoss && !dryRun
  const result = await callCluster(access, 'Remove', { group, force, dryRun: dryRun || isUnconfirmed })
  if (options.json !== true)
    for (const loss of result.losses) note(`${dryRun || isUnconfirmed ? 'Would be lost' : 'Lost'}: ${loss}`)
  if (isUnconfirmed) {
    if (options.json === true) say(JSON.stringify({ ...result, group, dryRun: true }))
    throw new UsageError('nothing was changed: add --accept-data-loss to remove the group')
  }
  reportChanges(
    options,
    { ...result, group },
    `Removed ${group}. Stop its members, and remove their addresses from the clients' endpoints.`,
  )
}

/** Members of another group than `group`, which loses its connections during the removal. */
async function outside(group: string, given: GroupAccess): Promise<GroupAccess> {
  const { ownGroup, groups } = await callCluster(given, 'List', {})
  if (ownGroup !== group) return given
  const other = groups.find((one) => one.error === '' && one.group?.name !== group)?.group
  return other ? { addresses: other.members.map(({ client }) => client) } : given
}
