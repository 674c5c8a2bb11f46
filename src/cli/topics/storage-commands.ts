/** `topic purge` and `log compact`, which free disk space. */
import type { Command } from 'commander'
import { displayName } from '../../base/text/display-names.ts'
import type { FailoverClient } from '../../client/tools/failover-client.ts'
import type { CompactionPlan, PurgeTopicResponse, StorageCalls } from '../../rpc/generated/storage-types.ts'
import { withAdmin, withTopicHint } from '../clients/admin-calls.ts'
import { reportCoverage, scopeOf } from '../clients/cluster-scope.ts'
import { openFailoverClient } from '../../ops/clients/connections.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import { announceDeletion, type Deletion } from '../input/announcement.ts'
import {
  type CommonOptions,
  type ConfirmedOptions,
  endpointsOf,
  withCommonOptions,
} from '../options/cli-options.ts'
import { bytesText, countText } from '../../ops/format.ts'
import { note, say } from '../output/terminal.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { type CompactionTarget, compactLog, type MemberResult } from '../../ops/compaction/compact-log.ts'
import { terminalOperator } from '../terminal-operator.ts'
import { messagesText, unconsumedOf } from './deletion-previews.ts'
import { RealClock } from '../../store/real-clock.ts'

const EXAMPLES = `Examples:
  npm run cli -- log compact --dry-run   show how much space a compaction would free
  npm run cli -- log compact             free the space of purged and deleted topics
`
const CALL = { timeoutMs: 65_000 }

/** What to do about each limit of a plan, except the newest segment. */
const LIMITS: Readonly<Record<string, string>> = {
  laggingMember:
    'a member lacks the later segments. Wait for it, or add --ignore-lagging; it then needs a state transfer',
  diskSpace:
    'a disk has no room for the live data of the next segment. Free some space on it, or purge a topic with old messages',
  retentionSize:
    'the copies would exceed retention.bytes, and retention would delete their messages on a full disk. Raise that size, or purge a topic with old messages',
}

type Client = FailoverClient<StorageCalls>

interface CompactOptions extends CommonOptions {
  readonly dryRun?: true
  readonly ignoreLagging?: true
}

export function addPurgeCommand(
  topic: Command,
  noun = 'topic',
  topicOf?: (name: string, options: CommonOptions) => Promise<string>,
): void {
  withCommonOptions(topic.command('purge <NAME>'))
    .description(`delete all messages of a ${noun}, and keep the ${noun}`)
    .option('--dry-run', 'only count the messages')
    .option('--yes', 'skip the confirmation')
    .action(async (name: string, options: ConfirmedOptions) =>
      purge((await topicOf?.(name, options)) ?? name, options),
    )
}

export function addLogCommand(program: Command): void {
  const log = program.command('log').description('manage the log that stores the messages')
  log.addHelpText('before', EXAMPLES)
  withCommonOptions(log.command('compact'))
    .description('free the disk space of deleted messages, and keep all others')
    .option('--dry-run', 'only show what would be freed')
    .option('--ignore-lagging', 'do not keep segments for a member that lags or is down')
    .action(compact)
}

function openStorage(options: CommonOptions): Client {
  return openFailoverClient(endpointsOf(options).addresses, 'dledger.v1.Storage')
}

async function purge(name: string, options: ConfirmedOptions): Promise<void> {
  const call = (dryRun: boolean): Promise<PurgeTopicResponse> =>
    withAdmin(options, (admin) =>
      withTopicHint(admin, name, async () => {
        using client = openStorage(options)
        return await client.call('PurgeTopic', { ...scopeOf(options), name, dryRun }, CALL)
      }),
    )
  const dryRun = options.dryRun === true
  const describe = async (): Promise<Deletion> => {
    const counts = await call(true)
    return { what: `${countsText(counts)} of topic ${name}`, unconsumed: unconsumedOf(counts) }
  }
  if (!dryRun && !(await announceDeletion(options, describe))) return
  const counts = await call(dryRun)
  if (options.json === true) return say(JSON.stringify({ topic: name, dryRun, ...counts }))
  say(`${dryRun ? 'Would purge' : 'Purged'} ${countsText(counts)} of topic ${displayName(name)}.`)
  if (counts.openTransactions > 0) say(`Open transactions that stay: ${counts.openTransactions}.`)
  if (!dryRun) note(`To free their disk space now: ${cliCommand()} log compact`)
}

function countsText(counts: PurgeTopicResponse): string {
  const queued = messagesText(counts)
  return counts.delayedMessages === 0
    ? queued
    : `${queued} and ${countText(counts.delayedMessages, 'delayed one')}`
}

async function compact(options: CompactOptions): Promise<void> {
  const { dryRun = false, ignoreLagging = false, json = false } = options
  using client = openStorage(options)
  const request = { ...scopeOf(options), ignoreLagging }
  const { plans } = reportCoverage(await client.call('PlanCompaction', request, CALL))
  const target: CompactionTarget = {
    clock: new RealClock(),
    compact: (step) => client.call('Compact', step, CALL),
  }
  const members: (MemberResult & Pick<CompactionPlan, 'brokerGroup'>)[] = []
  for (const plan of plans) {
    const prefix = plan.brokerGroup === undefined ? '' : `${plan.brokerGroup}: `
    const remedy = LIMITS[plan.limit]
    const hasWork = plan.target > plan.floor
    if (!json) say(prefix + planText(plan))
    if (remedy !== undefined)
      note(`${prefix}${hasWork ? 'It stops there' : 'It cannot go further'}: ${remedy}.`)
    if (dryRun) continue
    if (!hasWork && remedy !== undefined) process.exitCode = EXIT.failed
    if (!hasWork) continue
    const results = await compactLog({ plan, ignoreLagging }, target, terminalOperator(options))
    const { brokerGroup } = plan
    members.push(
      ...results.map((result) => (brokerGroup === undefined ? result : { ...result, brokerGroup })),
    )
    if (json) continue
    if (results.length === 0) say(`${prefix}Freed about ${bytesText(plan.freedBytes)} on the leader.`)
    for (const result of results) say(prefix + resultText(result))
  }
  if (json) say(JSON.stringify({ dryRun, plans, members }))
}

function planText({ floor, target, logBytes, copiedBytes, freedBytes }: CompactionPlan): string {
  const log = `The log has ${bytesText(logBytes)}.`
  if (target === floor) return `${log} Compaction frees nothing; it never deletes the newest segment.`
  return `${log} Compacting its oldest ${bytesText(copiedBytes + freedBytes)} copies ${bytesText(copiedBytes)} and frees ${bytesText(freedBytes)}.`
}

function resultText({ id, freedBytes, logBytes = 0, isComplete }: MemberResult): string {
  if (freedBytes === undefined)
    return `Member ${id} did not report what it freed: check ${cliCommand()} status.`
  const rest =
    isComplete === true ? '' : ' It deletes the rest when it has caught up and no backup reads its log.'
  return `Freed about ${bytesText(freedBytes)} on member ${id}, whose log has ${bytesText(logBytes)} now.${rest}`
}
