/**
 * The start of every command that changes hosts: it locks them, and compares the operator's directory with their records,
 * their data and their mounts. Rule: no such command reaches a host in any other way.
 */
import { randomUUID } from 'node:crypto'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { readConfigText } from '../../config/config-text.ts'
import { rootOf } from '../../dledger/membership/cluster-lineage.ts'
import type { DeploymentPorts } from '../deploy/deployment-ports.ts'
import { FOUNDED_FILE } from '../deploy/founded-record.ts'
import { revokedHostFault } from '../deploy/host-keys.ts'
import { knownRevoked } from '../deploy/revoked-files.ts'
import type { HostAgent } from '../deploy/host-agent.ts'
import { type HostFacts, observeHosts } from '../deploy/observe.ts'
import type { Deployment } from '../deployment/deployment.ts'
import { allHostsOf, INSTALL_SCRIPT } from '../deployment/host-set.ts'
import { onAll } from '../hosts/hosts.ts'
import {
  deploymentIn,
  type Directory,
  hostsIn,
  ignoredFileWarnings,
  isOutdated,
  ownRecord,
  type Records,
  unfinishedNotes,
} from './own-record.ts'
import { mountsOf } from './mounts.ts'
import {
  buildsOn,
  type DeploymentRecord,
  firstRecord,
  parseRecord,
  RECORD_FILE,
  RECORD_PATH,
  withFile,
} from './deployment-record.ts'
import { type FormerHosts, formerHostsOf, movedMounts } from './find-moves.ts'
import { RecordKeeper, saveRecord } from './record-keeper.ts'
import { probe, type Refusal } from '../probe.ts'
import { withDiskShares } from '../deploy/disk-shares.ts'
import type { Flags } from '../../health/advice/next-step.ts'
import type { Situation } from '../../health/advice/situation.ts'
import { admit, type Intent } from '../situation/admit.ts'
import { classifyDirectory, classifyUnrecorded } from '../situation/classify-directory.ts'
import { classifyMounts, classifyRefusals } from '../situation/classify-hosts.ts'

type Ports = Pick<DeploymentPorts, 'agent' | 'clock' | 'operator'>

/** The fields have the names and the meanings of the options of `dledger deploy` and `site failover`. */
export interface ClaimRequest {
  readonly dryRun?: boolean
  readonly replaceRevision?: number
  readonly allowNewMount?: boolean
  readonly trustDirectory?: boolean
}

/** What was read from the operator's directory. */
interface Opened {
  readonly intent: Intent
  readonly directory: string
  readonly file: string
  readonly deployment: Deployment
}

export interface Scope {
  /** The hosts that the command changes, or `'reachable'` if it works with those that answer. */
  readonly required: readonly string[] | 'reachable'
  /** The hosts of a deployment that the command may contact. */
  readonly hostsIn: (deployment: Deployment) => readonly string[]
  /** The hosts that a directory without a record has deployed. Those that were replaced since have a newer record. */
  readonly formerHosts?: () => readonly string[]
  /** Whether the command applies the directory's file. Otherwise it follows the hosts' file, and accepts an older copy. */
  readonly appliesFile: boolean
  /** The flags that leave out these required hosts, if the command can do without them. */
  readonly without?: (silent: readonly string[]) => Flags | undefined
}

export interface Claim extends Disposable {
  /** The deployment on which the command works. */
  readonly deployment: Deployment
  /** Holds the locks, except in a dry run. */
  readonly agent: HostAgent
  /** The hosts of the scope that answer, as they were once locked. */
  readonly facts: ReadonlyMap<string, HostFacts>
  /** The other hosts of the scope, each with its error. */
  readonly unreachable: ReadonlyMap<string, string>
  /** The hosts of `unreachable` that are not silent, but give this command no shell. */
  readonly refusals: ReadonlyMap<string, Refusal>
  /** The hosts that the file lists under a new address. */
  readonly formerHosts: FormerHosts
  readonly keeper: RecordKeeper
  /** The record as it is once the directory's file is applied. Nothing is written yet. */
  readonly proposed: DeploymentRecord
}

/** Throws `AdvisedError` unless the table admits the command with this directory, these hosts and their disks. */
export async function claimHosts(
  opened: Opened,
  request: ClaimRequest,
  scope: Scope,
  ports: Ports,
): Promise<Claim> {
  const directory = readDirectory(opened, ports)
  const listed = scope.hostsIn(opened.deployment)
  const survey = await surveyRecords(directory, listed, scope, ports)
  const required = scope.required === 'reachable' ? [] : scope.required
  const missing = required.filter((host) => survey.unreachable.has(host))
  const { intent } = opened
  const { replaceRevision } = request
  const classify = (hosts: readonly string[], records: Records): Situation => {
    const situation = classifyDirectory(directory, hosts, records, replaceRevision)
    return situation.directory?.is === 'outdated' && !scope.appliesFile ? {} : situation
  }
  admit(intent, classify(listed, survey.records), classifyAccess(missing, survey, scope))
  const seen = ownRecord(directory, listed, survey.records)
  // Edits that were never deployed describe no host.
  const deployment =
    seen === undefined || scope.appliesFile || request.trustDirectory === true
      ? opened.deployment
      : deploymentIn(seen)

  const present = scope.hostsIn(deployment).filter((host) => !survey.unreachable.has(host))
  const locked = request.dryRun === true ? undefined : await ports.agent.lock(present)
  try {
    const agent = locked ?? ports.agent
    // Another command may have ended between the first reading and the locks.
    const held = new Map(await onAll(present, async (host) => [host, await readRecord(agent, host)] as const))
    const records = new Map([
      ...survey.records,
      ...[...held].flatMap(([host, one]) => (one ? [[host, one] as const] : [])),
    ])
    const applied = ownRecord(directory, present, records)
    admit(intent, classify(present, records))
    const isCurrent = applied === undefined || !isOutdated(directory, applied)
    const isTrusted = !scope.appliesFile && request.trustDirectory === true
    if (applied !== undefined && !scope.appliesFile && !isTrusted)
      for (const line of ignoredFileWarnings(directory, applied)) ports.operator.note(line)
    const known = knownRecord(directory, applied)
    const { facts, failures } = await observeEach(deployment, agent, present, required)
    const formerHosts = formerHostsOf(deployment.sets, facts, records, known)
    const mounts = movedMounts(known, formerHosts)
    admit(
      intent,
      isTrusted ? {} : classifyUnrecorded(directory, deployment, facts, records, known),
      request.allowNewMount === true ? {} : classifyMounts(deployment.sets, facts, mounts),
    )
    for (const line of unfinishedNotes(known)) ports.operator.note(line)

    // With a record, a later edit of the file cannot be mistaken for an older copy, even if this command is refused.
    if (scope.appliesFile && locked && applied && isCurrent && directory.saved === undefined)
      saveRecord(directory.path, applied)
    const saves = scope.appliesFile || (isCurrent && directory.saved !== undefined)
    const options = { ...ports, agent, held, required, directory: saves ? directory.path : undefined }
    return {
      deployment: withDiskShares(deployment, facts),
      agent,
      facts,
      unreachable: new Map([...survey.unreachable, ...failures]),
      refusals: survey.refusals,
      formerHosts,
      keeper: new RecordKeeper(known, options),
      proposed: proposedRecord(directory, deployment, facts, known && { ...known, mounts }),
      [Symbol.dispose]: () => locked?.[Symbol.dispose](),
    }
  } catch (error) {
    locked?.[Symbol.dispose]()
    throw error
  }
}

function readDirectory({ directory: path, file }: Opened, ports: Ports): Directory {
  const recordPath = join(path, RECORD_FILE)
  const saved = existsSync(recordPath)
    ? parsed(readConfigText(recordPath, 'record'), recordPath, ports.operator)
    : undefined
  const hasFiles = (name: string): boolean => existsSync(join(path, name, INSTALL_SCRIPT))
  const hasFounded = existsSync(join(path, FOUNDED_FILE))
  return { path, file, saved, hostDirectories: readdirSync(path).filter(hasFiles), hasFounded }
}

/** Also asks the hosts that only a record lists, because they may be the only ones that know of a newer revision. */
async function surveyRecords(
  directory: Directory,
  listed: readonly string[],
  scope: Scope,
  ports: Ports,
): Promise<Pick<Claim, 'unreachable' | 'refusals'> & { readonly records: Records }> {
  const refusals = new Map<string, Refusal>()
  const [records, unreachable, asked] = [
    new Map<string, DeploymentRecord>(),
    new Map<string, string>(),
    new Set<string>(),
  ]
  const named = (record: DeploymentRecord | undefined): readonly string[] =>
    record ? scope.hostsIn(deploymentIn(record)) : []
  const former = directory.saved === undefined ? (scope.formerHosts?.() ?? []) : []
  let hosts = [...new Set([...listed, ...named(directory.saved), ...former])]
  const revoked = knownRevoked(directory.path, [])
  while (hosts.length > 0) {
    // A stolen host can forge its record, and must not get a later one.
    for (const host of hosts) {
      const fault = revokedHostFault(directory.path, host, revoked)
      if (fault === undefined) continue
      asked.add(host)
      unreachable.set(host, fault)
    }
    hosts = hosts.filter((host) => !asked.has(host))
    const ask = async (host: string) => [host, await probe(host, () => ports.agent.readRecord(host))] as const
    for (const [host, result] of await Promise.all(hosts.map(ask))) {
      asked.add(host)
      if (result.type !== 'answers') unreachable.set(host, result.reason)
      if (result.type === 'refuses') refusals.set(host, result)
      const record =
        result.type === 'answers'
          ? parsed(result.answer, `${host}:${RECORD_PATH}`, ports.operator)
          : undefined
      // A former host that its record still lists may belong to another deployment by now.
      const isTaken =
        former.includes(host) && !listed.includes(host) && record && hostsIn(record).includes(host)
      if (record !== undefined && !isTaken) records.set(host, record)
    }
    hosts = named(ownRecord(directory, listed, records)).filter((host) => !asked.has(host))
  }
  return { records, unreachable, refusals }
}

/** A host can answer although its data disk fails. Unless the host is required, it then counts as unreachable. */
async function observeEach(
  { sets }: Deployment,
  agent: HostAgent,
  hosts: readonly string[],
  required: readonly string[],
): Promise<{ readonly facts: Claim['facts']; readonly failures: Claim['unreachable'] }> {
  const failures = new Map<string, string>()
  const ordered = sets.flatMap((set) => set.hosts).filter((host) => hosts.includes(host))
  const observed = await onAll(ordered, async (host) => {
    try {
      return [...(await observeHosts(sets, agent, [host]))]
    } catch (error) {
      if (required.includes(host)) throw error
      failures.set(host, messageOf(error))
      return []
    }
  })
  return { facts: new Map(observed.flat()), failures }
}

/**
 * The directory's copy stands in if every host is new. It adds the revisions that an interrupted command did not spread, and
 * the clusters that a restore has replaced on hosts that are now left out.
 */
function knownRecord(
  { saved }: Directory,
  found: DeploymentRecord | undefined,
): DeploymentRecord | undefined {
  if (saved === undefined || found === undefined) return found ?? saved
  const replaced = saved.serial > found.serial ? saved.replacedClusterIds : []
  const applied = { ...found, replacedClusterIds: [...new Set([...found.replacedClusterIds, ...replaced])] }
  if (saved.revision <= applied.revision || !buildsOn(saved, applied)) return applied
  return {
    ...applied,
    file: saved.file,
    revision: saved.revision,
    history: saved.history,
    serial: Math.max(saved.serial, applied.serial) + 1,
  }
}

/** Two sites that adopt one cluster while they cannot talk must agree, so an adopted cluster's id becomes the lineage. */
function proposedRecord(
  { file }: Directory,
  deployment: Deployment,
  facts: Claim['facts'],
  known: DeploymentRecord | undefined,
): DeploymentRecord {
  const [{ hosts, groups }] = deployment.sets
  const [adoptedId] = hosts.flatMap(
    (host) => facts.get(host)?.identities.get(groups[0].name)?.clusterId ?? [],
  )
  const lineage = adoptedId === undefined ? randomUUID() : rootOf(adoptedId)
  const record =
    known === undefined ? firstRecord(lineage, randomUUID(), file) : withFile(known, randomUUID(), file)
  const names = deployment.sets.flatMap((set) => set.groups.map(({ name }) => name))
  return {
    ...record,
    groups: Object.fromEntries(Object.entries(record.groups).filter(([name]) => names.includes(name))),
    mounts: mountsOf(deployment.sets.flatMap(allHostsOf), facts, record.mounts),
  }
}

async function readRecord(agent: HostAgent, host: string): Promise<DeploymentRecord | undefined> {
  return parsed(await agent.readRecord(host), `${host}:${RECORD_PATH}`)
}

/** A damaged copy counts as missing, because the other copies replace it. */
function parsed(
  text: string | undefined,
  source: string,
  operator?: Ports['operator'],
): DeploymentRecord | undefined {
  try {
    return text === undefined ? undefined : parseRecord(text, source)
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code !== 'DATA_DAMAGED') throw error
    operator?.note(`warning: ${error.message}, and is ignored`)
    return undefined
  }
}

function classifyAccess(
  missing: readonly string[],
  { unreachable, refusals }: Pick<Claim, 'unreachable' | 'refusals'>,
  { without }: Scope,
): Situation {
  if (missing.length === 0) return {}
  const lead = 'not every host can be locked. Each needs a root shell without a prompt (see --ssh)'
  const refusing = [...refusals].filter(([host]) => missing.includes(host))
  if (refusing.length > 0) return classifyRefusals(refusing, `${lead}. Members may still run there`)
  const fact = [`${lead}.`, ...missing.flatMap((host) => unreachable.get(host) ?? [])].join('\n')
  return { access: { is: 'silent', fact, hosts: missing, flags: without?.(missing) } }
}
