/** Rebuilds the operator's directory from the hosts. It changes no host, and takes no lock. */
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { readConfigText } from '../../config/config-text.ts'
import { resolveSecurity } from '../clients/security.ts'
import { checkCredentials } from '../deploy/deployed-cluster.ts'
import { refreshDirectory, replaceFile } from '../deploy/deployment-directory.ts'
import type { DeploymentPorts } from '../deploy/deployment-ports.ts'
import { readFounded, recordFounded } from '../deploy/founded-record.ts'
import { withInstalledIds } from '../deploy/installed-members.ts'
import { linesOnlyIn } from '../deploy/plan/plan-text.ts'
import { type Deployment, hostsOf } from '../deployment/deployment.ts'
import { DEPLOYMENT_FILE } from '../deployment/deployment-file.ts'
import { SECRET_FILES } from '../deployment/host-set.ts'
import { hostOf } from '../hosts/ssh-template.ts'
import { unfinishedNotes } from './own-record.ts'
import { buildsOn, RECORD_FILE, recordText } from './deployment-record.ts'
import { FileKeeper } from './file-keeper.ts'
import { checkSameDeployment, readLocal } from './pull-directory.ts'
import { hostSecrets, writeAdministratorFiles } from './pull-secrets.ts'
import { findDeployment, type Found } from './pull-survey.ts'
import { withDiskShares } from '../deploy/disk-shares.ts'
import { intentOf } from '../situation/admit.ts'
import { advising } from '../situation/advising.ts'
import { knownRevoked, recordRevoked, refusing } from '../deploy/revoked-files.ts'

export interface PullRequest {
  /** The directory to rebuild. It need not exist. */
  readonly directory: string
  /** Any host of the deployment. Needed if the directory names none that answers. */
  readonly host?: string | undefined
}

export interface PullResult {
  readonly cluster: string
  /** `null` for hosts without a record. */
  readonly revision: number | null
  readonly hosts: readonly string[]
  readonly unreachable: readonly string[]
  /** The paths of the copies of replaced files. */
  readonly kept: readonly string[]
  /** What could not be recovered or confirmed. */
  readonly warnings: readonly string[]
}

type Ports = Pick<DeploymentPorts, 'agent' | 'clock' | 'operator' | 'openCluster'>

/** Throws ILLEGAL_OPERATION, before any write, if no host has the deployment or the directory belongs to another. */
export function pull(request: PullRequest, ports: Ports): Promise<PullResult> {
  return advising(intentOf('pull', request), () => runPull(request, ports))
}

async function runPull({ directory, host }: PullRequest, ports: Ports): Promise<PullResult> {
  const local = readLocal(directory)
  const found = await findDeployment(local, host, ports.agent)
  checkSameDeployment(local, found)
  const { file, record, deployment } = found

  mkdirSync(directory, { recursive: true, mode: 0o700 })
  const files = new FileKeeper()
  const path = join(directory, DEPLOYMENT_FILE)
  // Only the owner may read the file, because its settings may hold secrets.
  const copy = files.write(path, file, 0o600)
  if (copy !== undefined) ports.operator.report(differenceText(path, copy, file))
  const missing = writeAdministratorFiles(directory, found, files)
  const sets = withDiskShares(deployment, found.facts).sets.map((set) => withInstalledIds(set, found.facts))
  refreshDirectory(directory, sets, hostSecrets(found), ports.clock.wall(), (...call) => files.write(...call))
  recordRevoked(directory, knownRevoked(directory, found.facts.values()))
  writeFounded(directory, found)
  if (record !== undefined) {
    // Rule: the record comes last, because it declares that the directory's file builds on this revision.
    const call = [join(directory, RECORD_FILE), recordText(record), 0o600] as const
    if (local.saved !== undefined && buildsOn(record, local.saved)) replaceFile(...call)
    else files.write(...call)
  }

  const warnings = [...found.warnings, ...missing, ...(await liveWarnings(directory, deployment, ports))]
  for (const warning of warnings) ports.operator.note(`warning: ${warning}`)
  for (const line of unfinishedNotes(record)) ports.operator.note(line)
  return {
    cluster: deployment.sets[0].cluster,
    revision: record?.revision ?? null,
    hosts: hostsOf(deployment),
    unreachable: hostsOf(deployment).filter((one) => !found.facts.has(one)),
    kept: files.copies,
    warnings,
  }
}

function differenceText(path: string, copy: string, file: string): string {
  const before = readConfigText(copy, 'file')
  return [
    `The former ${path} is kept as ${copy}. The hosts' file differs from it:`,
    ...linesOnlyIn(before, file).map((line) => `  - ${line}`),
    ...linesOnlyIn(file, before).map((line) => `  + ${line}`),
  ].join('\n')
}

/** No entry is removed, because each forbids a second founding. */
function writeFounded(directory: string, { record, facts }: Found): void {
  for (const [name, { state }] of Object.entries(record?.groups ?? {})) recordFounded(directory, name, state)
  if (record !== undefined) return
  const known = readFounded(directory)
  for (const [name, { startCount }] of [...facts.values()].flatMap(({ identities }) => [...identities]))
    if (startCount > 1 && !known.has(name)) recordFounded(directory, name, 'founded')
}

/** Only the running members can confirm the administrator's secret, and that the file has all their hosts. */
async function liveWarnings(directory: string, deployment: Deployment, ports: Ports): Promise<string[]> {
  const profile = join(directory, SECRET_FILES.profile)
  const [{ security, joins }] = deployment.sets
  if (security !== 'open' && !existsSync(profile)) return []
  try {
    using cluster = ports.openCluster(
      deployment,
      security === 'open'
        ? undefined
        : refusing(await resolveSecurity({ profile }, {}), knownRevoked(directory, [])),
    )
    const groups = await cluster.check()
    checkCredentials(groups)
    const members = groups.flatMap((group) => group.members).filter(({ status }) => status !== undefined)
    if (members.length === 0)
      return security === 'open' ? [] : [`no member answers, so the secret in ${profile} is unconfirmed`]
    const unlisted = [...new Set(members.map(({ endpoint }) => hostOf(endpoint)))].filter(
      (host) => !hostsOf(deployment).includes(host),
    )
    return unlisted.length === 0 || joins !== undefined
      ? []
      : [`the cluster also has members on ${unlisted.join(', ')}, which ${DEPLOYMENT_FILE} does not list`]
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return [
      `${profile} does not work. The hosts have only the secret of the last deploy, in HOST/${SECRET_FILES.firstUser}: if it was changed since, put the current one into the profile. ${messageOf(error)}`,
    ]
  }
}
