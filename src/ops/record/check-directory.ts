/** Decides whether the operator's directory describes the deployment that the hosts have, and its newest revision. */
import { shellWord } from '../../base/text/shell-word.ts'
import { rootOf } from '../../dledger/membership/cluster-lineage.ts'
import { configuredHost } from '../deploy/installed-members.ts'
import type { HostFacts } from '../deploy/observe.ts'
import { refuse } from '../deploy/plan/plan-group.ts'
import { linesOnlyIn } from '../deploy/plan/plan-text.ts'
import { type Deployment, hostsOf, parseDeployment } from '../deployment/deployment.ts'
import { DEPLOYMENT_FILE } from '../deployment/deployment-file.ts'
import { dataDirectoryOf, directoryOf } from '../deployment/host-set.ts'
import { serverCommand } from '../program-path.ts'
import {
  buildsOn,
  type DeploymentRecord,
  isSameFile,
  knownClusterIds,
  newestOf,
  RECORD_PATH,
} from './deployment-record.ts'

export interface Directory {
  readonly path: string
  /** The text of its deployment file. */
  readonly file: string
  /** The last record that it saw. */
  readonly saved: DeploymentRecord | undefined
  /** The names of its hosts' directories, which `init` and each deploy write. */
  readonly hostDirectories: readonly string[]
  /** Whether it has founded a group, so that those hosts were deployed. */
  readonly hasFounded: boolean
}

/** By host, the records that were found. */
export type Records = ReadonlyMap<string, DeploymentRecord>

/**
 * The newest record of the directory's deployment among `records`. Throws ILLEGAL_OPERATION if one of the `listed` hosts
 * belongs to another deployment. A host that its deployment has replaced is free, except to a directory that deployed it.
 */
export function ownRecord(
  directory: Directory,
  listed: readonly string[],
  records: Records,
): DeploymentRecord | undefined {
  const claims = [...records].filter(
    ([host, record]) => listed.includes(host) && hostsIn(record).includes(host),
  )
  if (directory.saved === undefined) checkFoundedHosts(directory, claims[0])
  const lineage =
    (directory.saved ?? claims[0]?.[1])?.lineage ??
    [...records.values()].find((one) => isSameFile(one.file, directory.file))?.lineage ??
    [...records].find(
      ([host]) => directory.hasFounded && directory.hostDirectories.includes(directoryOf(host)),
    )?.[1].lineage
  const foreign = claims.find(([, record]) => record.lineage !== lineage)
  if (foreign !== undefined) {
    const [host, record] = foreign
    const own = directory.saved ?? claims[0]?.[1] ?? record
    refuse(
      `${host} belongs to ${clusterText(record)}, but ${directory.saved === undefined ? claims[0]?.[0] : directory.path} to another deployment, ${clusterText(own)}. Correct the hosts in ${fileIn(directory)}.`,
    )
  }
  return newestOf([...records.values()].filter((record) => record.lineage === lineage))
}

/** A directory without a record that has deployed only other hosts describes another cluster, even if the files are equal. */
function checkFoundedHosts(
  directory: Directory,
  claim: readonly [string, DeploymentRecord] | undefined,
): void {
  const { hasFounded, hostDirectories, path } = directory
  if (claim === undefined || !hasFounded || hostDirectories.length === 0) return
  const [host, record] = claim
  if (hostsIn(record).some((one) => hostDirectories.includes(directoryOf(one)))) return
  refuse(
    `${host} belongs to ${clusterText(record)}, but ${path} has deployed only other hosts. Correct the hosts in ${fileIn(directory)}. To manage that cluster, run "${pullCommand('NEW_DIRECTORY')} --host ${host}".`,
  )
}

/** Whether applying the directory's file would undo a revision that the directory has never seen. */
export function isOutdated({ file, saved }: Directory, applied: DeploymentRecord): boolean {
  return !isSameFile(file, applied.file) && (saved === undefined || !buildsOn(saved, applied))
}

/** For a command that follows the hosts' file. An interrupted deploy, or one of version 0.3.0, can leave that file wrong. */
export function ignoredFileWarnings(directory: Directory, applied: DeploymentRecord): string[] {
  if (isSameFile(directory.file, applied.file)) return []
  const { path } = directory
  const fact = isOutdated(directory, applied)
    ? `${path} is older than the hosts, so their revision ${applied.revision} is used. "${pullCommand(path)}" updates the directory.`
    : `${fileIn(directory)} differs from the hosts' revision ${applied.revision}, which is used.`
  return [`warning: ${fact} If only the directory lists the members as they are, add --trust-directory.`]
}

/** Throws ILLEGAL_OPERATION, with the difference between the two files. */
export function refuseOutdated(
  directory: Directory,
  applied: DeploymentRecord,
  named: number | undefined,
): never {
  const { path, file, saved } = directory
  const base =
    saved === undefined
      ? 'has no record of it'
      : `last saw ${saved.revision < applied.revision ? '' : 'another '}revision ${saved.revision}`
  refuse(
    [
      `the hosts have revision ${applied.revision} of ${clusterText(applied)}, but ${path} ${base}. Its ${DEPLOYMENT_FILE} would change these lines:`,
      ...linesOnlyIn(applied.file, file).map((line) => `  - ${line}`),
      ...linesOnlyIn(file, applied.file).map((line) => `  + ${line}`),
      `Run "${pullCommand(path)}", and make your edits again. To apply this file all the same, add --replace-revision ${applied.revision}${named === undefined ? '' : ` instead of ${named}`}.`,
      ...(saved === undefined
        ? [
            `If ${path} is new output of "dledger init", leave it, and run "${pullCommand('NEW_DIRECTORY')} --host ${hostsIn(applied)[0]}".`,
          ]
        : []),
    ].join('\n'),
  )
}

/**
 * Throws ILLEGAL_OPERATION if a host has a member that the directory cannot have deployed. Only hosts without a record need
 * this check: those that an earlier version deployed, and those that were set up by hand.
 */
export function checkUnrecordedHosts(
  directory: Directory,
  { sets }: Deployment,
  facts: ReadonlyMap<string, HostFacts>,
  records: Records,
  known: DeploymentRecord | undefined,
): void {
  const hasFiles = (host: string): boolean => directory.hostDirectories.includes(directoryOf(host))
  for (const set of sets) {
    const members = set.hosts.flatMap((host) =>
      [...(facts.get(host)?.identities.values() ?? [])].map((identity) => ({ host, ...identity })),
    )
    const isOurs = ({ host, clusterId }: (typeof members)[number]): boolean =>
      known === undefined
        ? directory.hostDirectories.length === 0 || hasFiles(host)
        : records.get(host)?.lineage === known.lineage || knownClusterIds(known).includes(rootOf(clusterId))
    const ownIds = members.filter(isOurs).map(({ clusterId }) => rootOf(clusterId))
    // An earlier version may have added a whole host set, of which the record knows nothing.
    const isNewToRecord = ({ host, group }: (typeof members)[number]): boolean =>
      known?.groups[group] === undefined && hasFiles(host)
    const foreign = members.find(
      (member) => !ownIds.includes(rootOf(member.clusterId)) && !isNewToRecord(member),
    )
    if (foreign === undefined) continue
    const { host, group, clusterId } = foreign
    const own = facts.get(host)
    const former = own && configuredHost(set, group, own)
    if (known === undefined && former !== undefined && hasFiles(former))
      refuse(
        `${host} is configured as ${former}, but no host has a record that shows it to be that machine. Correct the hosts in ${fileIn(directory)}, or follow "Changing addresses" in the manual.`,
      )
    const holders = members.filter((one) => one.group === group && one.clusterId === clusterId)
    refuse(
      `${host} has a member of ${group} with the cluster id ${clusterId}, which ${directory.path} did not deploy. Correct the hosts in ${fileIn(directory)}. To manage that cluster, run "${pullCommand('NEW_DIRECTORY')} --host ${host}". If it is obsolete, stop its members and run "dledger-cli data set-aside --data ${dataDirectoryOf(set, group)}" on ${holders.map((one) => one.host).join(', ')}.`,
    )
  }
}

/** The hosts that the record's file lists. */
export function hostsIn(record: DeploymentRecord): string[] {
  return hostsOf(deploymentIn(record))
}

let lastParsed: { readonly file: string; readonly deployment: Deployment } | undefined

/** Parsing checks the configuration of every host, and most hosts have the same file, so the last result is kept. */
export function deploymentIn({ file }: DeploymentRecord): Deployment {
  if (lastParsed?.file !== file) lastParsed = { file, deployment: parseDeployment(file, RECORD_PATH) }
  return lastParsed.deployment
}

/** Names a deployment by its cluster name and the cluster ids of its groups. */
export function clusterText(record: DeploymentRecord): string {
  const ids = Object.entries(record.groups).map(([name, { clusterId }]) => `${name}: ${clusterId}`)
  return `cluster ${deploymentIn(record).sets[0].cluster}${ids.length === 0 ? '' : ` (${ids.join(', ')})`}`
}

/** One line for each operation that the record lists as unfinished. */
export function unfinishedNotes(record: DeploymentRecord | undefined): string[] {
  const { deploy, canary, restore, failover, return: isReturning } = record?.unfinished ?? {}
  const interrupted = [
    ...(deploy === undefined || canary !== undefined ? [] : [`the deploy of revision ${record?.revision}`]),
    ...(restore === undefined ? [] : [`the restore with ${restore.options}`]),
    ...(failover === undefined ? [] : [`the failover to ${failover}`]),
    ...(isReturning === undefined ? [] : ['the return of a site']),
  ].map((operation) => `note: ${operation} was begun and has not finished`)
  if (canary === undefined) return interrupted
  return [
    `note: revision ${record?.revision} is a canary on ${canary}. A deploy without --canary reaches all hosts.`,
    ...interrupted,
  ]
}

export function pullCommand(directory: string): string {
  return `${serverCommand()} pull ${shellWord(directory)}`
}

function fileIn({ path }: Directory): string {
  return `${path}/${DEPLOYMENT_FILE}`
}
