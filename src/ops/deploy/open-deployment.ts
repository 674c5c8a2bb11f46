/** Reads the deployment and its credentials from the operator's directory. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { printableLines } from '../../base/text/secret-text.ts'
import { readConfigText } from '../../config/config-text.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import { resolveSecurity } from '../clients/security.ts'
import { type Deployment, hostsOf, parseDeployment, withoutSite } from '../deployment/deployment.ts'
import { DEPLOYMENT_FILE } from '../deployment/deployment-file.ts'
import { SECRET_FILES } from '../deployment/host-set.ts'
import type { ClaimRequest, Scope } from '../record/claim-hosts.ts'
import { absenceFlags, checkAbsentHosts } from './absent-hosts.ts'
import { adoptedText, generatedHostSet } from './adopt.ts'
import { replaceFile } from './deployment-directory.ts'
import type { DeploymentPorts } from './deployment-ports.ts'
import { recordFounded } from './founded-record.ts'
import { knownRevoked, refusing } from './revoked-files.ts'
import { configuredHosts, deployedHosts } from '../restore/former-hosts.ts'
import { probe } from '../probe.ts'
import { admit, type Intent } from '../situation/admit.ts'
import { classifyRefusals } from '../situation/classify-hosts.ts'

export interface OpenRequest extends ClaimRequest {
  /** The output directory of `init`. */
  readonly directory: string
  /** The site whose hosts are left alone. */
  readonly withoutSite?: string
  /** The hosts that are off. */
  readonly withoutHost?: readonly string[]
}

export interface OpenedDeployment {
  readonly intent: Intent
  readonly directory: string
  /** The text of the deployment file. */
  readonly file: string
  readonly deployment: Deployment
  /** The hosts of `--without-host`, which `deployment` lists. */
  readonly absentHosts: readonly string[]
  /** The hosts of `--without-host` that the file no longer lists. */
  readonly goneHosts: readonly string[]
  /** The hosts of `--without-site`, which `deployment` does not list. */
  readonly unlistedHosts: readonly string[]
  /** The administrator's profile. `undefined` for an open deployment. */
  readonly security: ClientSecurity | undefined
}

type AdoptionPorts = Pick<DeploymentPorts, 'agent' | 'operator'>

/** A directory without the deployment file is adopted. A dry run writes nothing. */
export async function openDeployment(
  intent: Intent,
  request: OpenRequest,
  ports: AdoptionPorts,
): Promise<OpenedDeployment> {
  const { directory } = request
  const path = join(directory, DEPLOYMENT_FILE)
  const file = existsSync(path)
    ? readConfigText(path, 'deployment file')
    : await adopt(intent, request, ports)
  const whole = parseDeployment(file, path)
  const security =
    whole.sets[0].security === 'open'
      ? undefined
      : refusing(
          await resolveSecurity({ profile: join(directory, SECRET_FILES.profile) }, {}),
          knownRevoked(directory, []),
        )
  const deployment = withoutSite(whole, request.withoutSite)
  const unlistedHosts = hostsOf(whole).filter((host) => !hostsOf(deployment).includes(host))
  const { withoutHost = [] } = request
  const goneHosts = withoutHost.filter(
    (host) => !hostsOf(whole).includes(host) && deployedHosts(directory).includes(host),
  )
  const absentHosts = withoutHost.filter((host) => !unlistedHosts.includes(host) && !goneHosts.includes(host))
  checkAbsentHosts(deployment, absentHosts)
  return { intent, directory, file, deployment, security, absentHosts, goneHosts, unlistedHosts }
}

/** The scope of `deploy` and `restore`, which apply the directory's file. `required`: the hosts that the command changes. */
export function scopeOf(
  { directory, deployment, absentHosts, goneHosts, unlistedHosts }: OpenedDeployment,
  required: readonly string[],
): Scope {
  const skipped = [...absentHosts, ...goneHosts, ...unlistedHosts]
  return {
    required,
    hostsIn: (one) => hostsOf(one).filter((host) => !skipped.includes(host)),
    formerHosts: () => configuredHosts(directory).filter((host) => !skipped.includes(host)),
    appliesFile: true,
    without: (silent) => absenceFlags(deployment.sets, absentHosts, silent),
  }
}

/** The file is written even if a host is lost, so that the operator can replace that host in it. */
async function adopt(
  intent: Intent,
  { directory, dryRun = false, withoutHost = [] }: OpenRequest,
  { agent, operator }: AdoptionPorts,
): Promise<string> {
  const generated = generatedHostSet(directory)
  const results = new Map(
    await Promise.all(
      generated.hosts.map(
        async (host) =>
          [host, await probe(host, () => agent.observe({ ...generated, hosts: [host] }, host))] as const,
      ),
    ),
  )
  const refusals = [...results].flatMap(([host, result]) =>
    result.type === 'refuses' && !withoutHost.includes(host) && !dryRun ? [[host, result] as const] : [],
  )
  const flags = { 'without-host': [...withoutHost, ...refusals.map(([host]) => host)].join(',') }
  admit(
    intent,
    classifyRefusals(refusals, 'the adopted file would lack the settings of a running host', { flags }),
  )
  for (const result of results.values())
    if (result.type !== 'answers')
      operator.note(`warning: the settings of a host are not adopted: ${result.reason}`)
  const text = adoptedText(
    generated,
    new Map([...results].flatMap(([host, one]) => (one.type === 'answers' ? [[host, one.answer]] : []))),
  )
  const path = join(directory, DEPLOYMENT_FILE)
  if (!dryRun) {
    for (const { name } of generated.groups) recordFounded(directory, name, 'founded')
    replaceFile(path, text, 0o644)
  }
  operator.note(
    dryRun
      ? `Would adopt the deployment as ${path}:\n${printableLines(text.split('\n')).join('\n')}`
      : `Adopted the deployment as ${path}.`,
  )
  return text
}
