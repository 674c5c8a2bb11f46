/** `member init|recover|clear-doubt`: the verbs that work on the data directory of a stopped member. */
import { randomBytes, randomUUID } from 'node:crypto'
import type { Command } from 'commander'
import { broken } from '../../base/assert.ts'
import { nodeId } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { successorOf } from '../../dledger/membership/cluster-lineage.ts'
import { abandonDoubt, DOUBT_PATH, readDoubt } from '../../dledger/repair/doubt-file.ts'
import { forceSingleVoter, membersOf } from '../../dledger/membership/forced-recovery.ts'
import { openOfflineLog } from '../../dledger/log/offline-log.ts'
import { initDirectory } from '../../dledger/membership/init-directory.ts'
import { verifiedTables } from '../../backup/backup-save.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import { loadBrokerConfig } from '../../config/config-file.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { listText } from '../../ops/format.ts'
import {
  clusterIdOption,
  expectedIdentity,
  LOG_LIMITS,
  refuseSelfFounding,
  type StoppedMember,
  withDirectory,
  withStoppedMember,
  withTables,
} from '../../ops/member/offline-member.ts'
import { openStatusClient } from '../../ops/clients/status-client.ts'
import { recoveryRefusal } from '../../ops/member/recovery-judge.ts'
import { say } from '../output/terminal.ts'
import { cliCommand } from '../../ops/program-path.ts'

interface OfflineOptions {
  readonly config: string
  readonly json?: true
}

interface GuardedOptions extends OfflineOptions {
  readonly acceptDataLoss?: true
}

/** Adds the verbs to the command `member`. */
export function addOfflineMemberCommands(member: Command): void {
  const offline = (name: string, description: string): Command =>
    member
      .command(name)
      .description(description)
      .requiredOption('-c, --config <FILE>', 'YAML configuration of the member, which must be stopped')
      .option('--json', 'print the result as JSON')
  const confirmation = [
    '--accept-data-loss',
    'apply the change; without this flag, only report what may be lost',
  ] as const
  offline('init', 'create the data directory of a founding member; run once')
    .requiredOption('--cluster-id <ID>', 'new cluster id, the same for all founding members', clusterIdOption)
    .action(init)
  offline('recover', 'make this member the only voter after a majority is permanently lost')
    .option(...confirmation)
    .action((options: GuardedOptions) =>
      withStoppedMember(loadBrokerConfig(options.config), (stopped) => recover(stopped, options)),
    )
  offline('clear-doubt', 'let a member whose last log write is corrupt vote as if it had lost nothing')
    .option(...confirmation)
    .action((options: GuardedOptions) =>
      withStoppedMember(loadBrokerConfig(options.config), (stopped) => clearDoubt(stopped, options)),
    )
}

async function init(options: OfflineOptions & { readonly clusterId: string }): Promise<void> {
  const config = loadBrokerConfig(options.config)
  refuseSelfFounding(config)
  const identity = expectedIdentity(config, options.clusterId)
  const { segmentBytes } = config.log
  await withDirectory(config, (directory) =>
    initDirectory({ ...directory, segmentBytes, identity, folderId: randomUUID() }),
  )
  const text = `${config.dataFolder} is member ${config.id} of group ${config.group} in the new cluster ${options.clusterId}: start it.`
  say(options.json === true ? JSON.stringify(identity) : text)
}

async function recover(member: StoppedMember, options: GuardedOptions): Promise<void> {
  const { config, disk, clock, identity } = member
  const { applied } = await withTables(member, (kv) => verifiedTables(disk, kv))
  const { files, index, shape, damage, inDoubt } = await openOfflineLog(disk, clock, LOG_LIMITS)
  await files.close()
  const { lastIndex } = index
  if (damage !== undefined || lastIndex < applied.index) {
    const message = `The log is damaged after entry ${lastIndex}. Recover another member, or save this one with "snapshot save --allow-incomplete" and restore that backup.`
    throw new BrokerError('DATA_DAMAGED', message)
  }
  const file = config.members.map(({ id, peer, client }) => ({ id: nodeId(id), peer, client }))
  const { members } = membersOf(identity, index.configurations, file)
  const others = members.filter(({ id }) => id !== config.id)
  const answers = await answersOf(others.map(({ client }) => client))
  const refusal = recoveryRefusal({ ...identity, id: config.id, lastIndex, members }, answers)
  if (refusal !== undefined) throw new BrokerError('ILLEGAL_OPERATION', refusal)
  const [removed, lastTerm] = [others.map(({ id }) => id), index.termOf(lastIndex)]
  const plan = { id: config.id, formerClusterId: identity.clusterId, lastIndex, lastTerm, inDoubt, removed }
  confirm(options, plan, [
    `Member ${config.id} of cluster ${identity.clusterId} has the log up to entry ${lastIndex} of term ${lastTerm}; entries up to ${applied.index} are known to be committed.`,
    `Recovery commits that whole log and removes these members for good: ${listText(removed.map(String))}.`,
    'What may be lost: everything that they committed without this member. Acknowledged messages may be gone, consumed ones may be delivered again, and their offsets may be reused. How much cannot be known here.',
    ...(inDoubt
      ? ['The end of this log was damaged, so entries that this member acknowledged may be lost too.']
      : []),
    'Make sure that the removed members stay down: together, and cut off from this member, they would still serve the old cluster.',
  ])
  const clusterId = successorOf(identity.clusterId, randomBytes(4).toString('hex'))
  const own = file.find(({ id }) => id === config.id) ?? broken('a configuration lists its own member')
  const nextId = await forceSingleVoter({ ...member, shape, clusterId, own, appliedIndex: applied.index })
  conclude(options, { ...plan, clusterId, nextId }, [
    `Member ${config.id} is now the only voter of cluster ${clusterId}. To get a full group again:`,
    '1. Start it.',
    `2. Start each new member with an empty data directory, an id from ${nextId} on, and "join: ${clusterId}".`,
    `3. For each: ${cliCommand()} member add --id ID --peer HOST:PORT --client HOST:PORT -e ${own.client}`,
  ])
}

async function clearDoubt({ config, disk, logger }: StoppedMember, options: GuardedOptions): Promise<void> {
  const doubtTerm = await readDoubt(disk, logger)
  if (doubtTerm === null) {
    throw new BrokerError('ILLEGAL_OPERATION', `member ${config.id} is not in doubt: it has no ${DOUBT_PATH}`)
  }
  const plan = { id: config.id, doubtTerm }
  confirm(options, plan, [
    `The log of member ${config.id} ended in damage, so it may lack entries that it acknowledged in terms up to ${doubtTerm}. The doubt ends by itself once all members run; clear it only if one of them cannot start.`,
    'What may be lost: nothing, if the damage was a write torn by a power failure. If the disk lost synced data, acknowledged entries that only the absent members still have are lost for good.',
  ])
  await abandonDoubt(disk, logger)
  conclude(options, plan, [`Member ${config.id} is no longer in doubt: start it.`])
}

/** Says what is at stake, and throws `UsageError` unless the operator has accepted it. */
function confirm({ json, acceptDataLoss }: GuardedOptions, plan: object, lines: readonly string[]): void {
  if (json !== true) say(lines.join('\n'))
  if (acceptDataLoss === true) return
  if (json === true) say(JSON.stringify({ ...plan, done: false }))
  throw new UsageError('nothing was done: repeat the command with --accept-data-loss to do it')
}

function conclude({ json }: GuardedOptions, result: object, lines: readonly string[]): void {
  say(json === true ? JSON.stringify({ ...result, done: true }) : lines.join('\n'))
}

/** The status of each member that answers. */
async function answersOf(endpoints: readonly string[]): Promise<MemberStatus[]> {
  using ask = openStatusClient()
  const asked = await Promise.allSettled(endpoints.map((endpoint) => ask.describeMember(endpoint)))
  return asked.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []))
}
