/** `member init|recover|clear-doubt`: the verbs that work on the data directory of a stopped member. */
import type { Command } from 'commander'
import { loadBrokerConfig } from '../../config/config-file.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { listText } from '../../ops/format.ts'
import { clusterIdOption } from '../options/cluster-id-option.ts'
import { type StoppedMember, withStoppedMember } from '../../ops/member/offline-member.ts'
import { openStatusClient } from '../../ops/clients/status-client.ts'
import { say } from '../output/terminal.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { initMember } from '../../ops/member/init-member.ts'
import {
  clearDoubt,
  type Consent,
  type DoubtPlan,
  recoverMember,
  type RecoveryPlan,
} from '../../ops/member/forced-repairs.ts'
import { tryPort } from '../../ops/probe.ts'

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
      withStoppedMember(loadBrokerConfig(options.config), (stopped) => clear(stopped, options)),
    )
}

async function init(options: OfflineOptions & { readonly clusterId: string }): Promise<void> {
  const config = loadBrokerConfig(options.config)
  const identity = await initMember(config, options.clusterId)
  const text = `${config.dataFolder} is member ${config.id} of group ${config.group} in the new cluster ${options.clusterId}: start it.`
  say(options.json === true ? JSON.stringify(identity) : text)
}

async function recover(member: StoppedMember, options: GuardedOptions): Promise<void> {
  using ask = openStatusClient()
  const { plan, recovered } = await recoverMember(
    member,
    { ...ask, tryPort },
    consentOf(options, recoveryRisks),
  )
  const { appliedIndex: _appliedIndex, ...facts } = plan
  if (recovered === undefined) refuse(options, facts)
  const { clusterId, nextId, clientAddress } = recovered
  conclude(options, { ...facts, clusterId, nextId }, [
    `Member ${plan.id} is now the only voter of cluster ${clusterId}. To get a full group again:`,
    '1. Start it.',
    `2. Start each new member with an empty data directory, an id from ${nextId} on, and "join: ${clusterId}".`,
    `3. For each: ${cliCommand()} member add --id ID --peer HOST:PORT --client HOST:PORT -e ${clientAddress}`,
  ])
}

function recoveryRisks({
  id,
  formerClusterId,
  lastIndex,
  lastTerm,
  appliedIndex,
  inDoubt,
  removed,
}: RecoveryPlan): string[] {
  return [
    `Member ${id} of cluster ${formerClusterId} has the log up to entry ${lastIndex} of term ${lastTerm}; entries up to ${appliedIndex} are known to be committed.`,
    `Recovery commits that whole log and removes these members for good: ${listText(removed.map(String))}.`,
    'What may be lost: everything that they committed without this member. Acknowledged messages may be gone, consumed ones may be delivered again, and their offsets may be reused. How much cannot be known here.',
    ...(inDoubt
      ? ['The end of this log was damaged, so entries that this member acknowledged may be lost too.']
      : []),
    'Make sure that the removed members stay down: together, and cut off from this member, they would still serve the old cluster.',
  ]
}

async function clear(member: StoppedMember, options: GuardedOptions): Promise<void> {
  const { plan, isDone } = await clearDoubt(member, consentOf(options, doubtRisks))
  if (!isDone) refuse(options, plan)
  conclude(options, plan, [`Member ${plan.id} is no longer in doubt: start it.`])
}

function doubtRisks({ id, doubtTerm }: DoubtPlan): string[] {
  return [
    `The log of member ${id} ended in damage, so it may lack entries that it acknowledged in terms up to ${doubtTerm}. The doubt ends by itself once all members run; clear it only if one of them cannot start.`,
    'What may be lost: nothing, if the damage was a write torn by a power failure. If the disk lost synced data, acknowledged entries that only the absent members still have are lost for good.',
  ]
}

/** Returns a callback that shows a plan's risks, and consents only with `--accept-data-loss`. */
function consentOf<Plan>(
  { json, acceptDataLoss }: GuardedOptions,
  risksOf: (plan: Plan) => readonly string[],
): Consent<Plan> {
  return (plan) => {
    if (json !== true) say(risksOf(plan).join('\n'))
    return acceptDataLoss === true
  }
}

function refuse({ json }: GuardedOptions, plan: object): never {
  if (json === true) say(JSON.stringify({ ...plan, done: false }))
  throw new UsageError('nothing was done: repeat the command with --accept-data-loss to do it')
}

function conclude({ json }: GuardedOptions, result: object, lines: readonly string[]): void {
  say(json === true ? JSON.stringify({ ...result, done: true }) : lines.join('\n'))
}
