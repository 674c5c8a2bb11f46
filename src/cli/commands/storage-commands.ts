/** `topic purge` and `log compact`, which free disk space. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Command } from 'commander'
import { displayName } from '../../base/text/display-names.ts'
import { BrokerError, type ErrorCode } from '../../base/errors.ts'
import type { FailoverClient } from '../../client/failover-client.ts'
import type {
  CompactionPlan,
  CompactResponse,
  MemberLog,
  PurgeTopicResponse,
  StorageCalls,
} from '../../rpc/generated/storage-types.ts'
import { withAdmin, withTopicHint } from '../../ops/clients/admin-client.ts'
import { reportCoverage, scopeOf } from '../clients/cluster-scope.ts'
import { openFailoverClient } from '../../ops/clients/connections.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import { confirmDeletion } from '../input/confirmation.ts'
import {
  type CommonOptions,
  type ConfirmedOptions,
  endpointsOf,
  withCommonOptions,
} from '../options/cli-options.ts'
import { bytesText } from '../../ops/format.ts'
import { bytesProgressText } from '../../ops/format.ts'
import { progressFor } from '../output/progress.ts'
import { note, say } from '../output/terminal.ts'
import { cliCommand } from '../../ops/program-path.ts'

const EXAMPLES = `Examples:
  npm run cli -- log compact --dry-run   show how much space a compaction would free
  npm run cli -- log compact             free the space of purged and deleted topics
`
const CALL = { timeoutMs: 65_000 }
/** A step is repeated after these errors, which an election or a long copy causes. */
const RETRYABLE: readonly ErrorCode[] = ['TIMEOUT', 'CLOSED', 'NO_LEADER', 'NOT_LEADER', 'BUSY']
const RETRY_PAUSE_MS = 1_000
const STEP_MS_MAX = 600_000
/** How often the command asks whether every member has deleted the segments, before it reports. */
const DELETION_POLLS_MAX = 15

/** What to do about each limit of a plan, except the newest segment. */
const LIMITS: Readonly<Record<string, string>> = {
  laggingMember:
    'a member lacks the later segments. Wait for it, or add --ignore-lagging; it then needs a state transfer',
  diskSpace:
    'a disk has no room for the live data of the next segment. Free some space on it, or purge a topic with old messages',
  retentionSize:
    'the copies would exceed retention.bytes, and retention would delete their messages on a full disk. Raise that size, or purge a topic with old messages',
  movedMessages:
    'the moved messages would not fit the memory. Upgrade every member, which ends this limit, or purge a topic with old messages',
}

type Client = FailoverClient<StorageCalls>

/** What a compaction did on one member. Only the id is known of a member that does not report. */
interface MemberResult {
  readonly id: number
  readonly freedBytes?: number
  readonly logBytes?: number
  /** The member has deleted all compacted segments. */
  readonly isComplete?: boolean
}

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
  if (!dryRun && options.yes !== true) {
    const what = `${countsText(await call(true))} of topic ${name}`
    if (!(await confirmDeletion(what))) return
  }
  const counts = await call(dryRun)
  if (options.json === true) return say(JSON.stringify({ topic: name, dryRun, ...counts }))
  say(`${dryRun ? 'Would purge' : 'Purged'} ${countsText(counts)} of topic ${displayName(name)}.`)
  if (counts.openTransactions > 0) say(`Open transactions that stay: ${counts.openTransactions}.`)
  if (!dryRun) note(`To free their disk space now: ${cliCommand()} log compact`)
}

function countsText({ messages, delayedMessages }: PurgeTopicResponse): string {
  const queued = `${messages} message${messages === 1 ? '' : 's'}`
  return delayedMessages === 0 ? queued : `${queued} and ${delayedMessages} delayed ones`
}

async function compact(options: CompactOptions): Promise<void> {
  const { dryRun = false, ignoreLagging = false, json = false } = options
  using client = openStorage(options)
  const request = { ...scopeOf(options), ignoreLagging }
  const { plans } = reportCoverage(await client.call('PlanCompaction', request, CALL))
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
    const results = await carryOut(client, plan, options)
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
  return `${log} Compacting its oldest ${bytesText(target - floor)} copies ${bytesText(copiedBytes)} and frees ${bytesText(freedBytes)}.`
}

/** Asks for one step after another, so that an interrupt ends the compaction with the current segment. */
async function carryOut(
  client: Client,
  plan: CompactionPlan,
  options: CompactOptions,
): Promise<MemberResult[]> {
  const { target, brokerGroup } = plan
  const brokerGroups = brokerGroup === undefined ? [] : [brokerGroup]
  const request = { ignoreLagging: options.ignoreLagging === true, brokerGroups }
  using progress = progressFor(options)
  const step = async (floor: number, to: number): Promise<CompactResponse> => {
    const text = `Compacting: ${bytesProgressText(floor - plan.floor, target - plan.floor)}`
    progress.update(text)
    for (const beganMs = performance.now(); ; await sleep(RETRY_PAUSE_MS)) {
      try {
        return await client.call('Compact', { ...request, target: to }, CALL)
      } catch (error) {
        const isRetryable = error instanceof BrokerError && RETRYABLE.includes(error.code)
        if (!isRetryable || performance.now() - beganMs > STEP_MS_MAX) throw error
        if (error.code !== 'TIMEOUT') progress.update(`${text}; waiting: ${error.message}`)
      }
    }
  }
  // A step whose target is reached only reports.
  const before = await step(plan.floor, plan.floor)
  let after = before
  while (after.floor < target) after = await step(after.floor, target)
  const isPending = ({ start = target }: MemberLog): boolean => start < target
  for (let polls = 0; polls < DELETION_POLLS_MAX && after.members.some(isPending); polls++) {
    await sleep(RETRY_PAUSE_MS)
    after = await step(target, target)
  }
  return after.members.map((member) => {
    const { id, logBytes } = member
    const bytesBefore = before.members.find((one) => one.id === id)?.logBytes
    if (logBytes === undefined || bytesBefore === undefined) return { id }
    return { id, freedBytes: Math.max(0, bytesBefore - logBytes), logBytes, isComplete: !isPending(member) }
  })
}

function resultText({ id, freedBytes, logBytes = 0, isComplete }: MemberResult): string {
  if (freedBytes === undefined)
    return `Member ${id} did not report what it freed: check ${cliCommand()} status.`
  const rest =
    isComplete === true ? '' : ' It deletes the rest when it has caught up and no backup reads its log.'
  return `Freed about ${bytesText(freedBytes)} on member ${id}, whose log has ${bytesText(logBytes)} now.${rest}`
}
