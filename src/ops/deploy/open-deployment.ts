/** Reads the deployment and its credentials from the operator's directory. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf } from '../../base/errors.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import { resolveSecurity } from '../clients/security.ts'
import { type Deployment, parseDeployment, siteNamesOf, withoutSite } from '../deployment/deployment.ts'
import { DEPLOYMENT_FILE } from '../deployment/deployment-file.ts'
import { SECRET_FILES } from '../deployment/host-set.ts'
import { adoptedText, generatedHostSet } from './adopt.ts'
import { replaceFile } from './deployment-directory.ts'
import type { DeploymentPorts } from './deployment-ports.ts'
import { recordFounded } from './founded-record.ts'
import { observeHosts } from './observe.ts'

export interface OpenRequest {
  /** The output directory of `init`. */
  readonly directory: string
  /** The site whose hosts are left alone. */
  readonly withoutSite?: string
  readonly dryRun?: boolean
}

export interface OpenedDeployment {
  readonly directory: string
  readonly deployment: Deployment
  /** The administrator's profile. `undefined` for an open deployment. */
  readonly security: ClientSecurity | undefined
}

type AdoptionPorts = Pick<DeploymentPorts, 'hosts' | 'operator'>

/** A directory without the deployment file is adopted. A dry run writes nothing. */
export async function openDeployment(request: OpenRequest, ports: AdoptionPorts): Promise<OpenedDeployment> {
  const { directory } = request
  const path = join(directory, DEPLOYMENT_FILE)
  const whole = parseDeployment(
    existsSync(path) ? readFileSync(path, 'utf8') : await adopt(request, ports),
    path,
  )
  const security =
    whole.sets[0].security === 'open'
      ? undefined
      : await resolveSecurity({ profile: join(directory, SECRET_FILES.profile) }, {})
  return { directory, deployment: withoutSite(whole, request.withoutSite), security }
}

/** A line to follow the failure to reach a host. */
export function absenceHint(deployment: Deployment, request: OpenRequest): string {
  return siteNamesOf(deployment).length > 1 && request.withoutSite === undefined
    ? '\nIf a site is unreachable, add --without-site with its name.'
    : ''
}

/** The file is written even if a host is lost, so that the operator can replace that host in it. */
async function adopt(
  { directory, dryRun = false }: OpenRequest,
  { hosts, operator }: AdoptionPorts,
): Promise<string> {
  const generated = generatedHostSet(directory)
  const answers = await Promise.allSettled(
    generated.hosts.map((host) => observeHosts([{ ...generated, hosts: [host] }], hosts)),
  )
  for (const answer of answers)
    if (answer.status === 'rejected')
      operator.note(`warning: the settings of a host are not adopted: ${messageOf(answer.reason)}`)
  const text = adoptedText(
    generated,
    new Map(answers.flatMap((answer) => (answer.status === 'fulfilled' ? [...answer.value] : []))),
  )
  const path = join(directory, DEPLOYMENT_FILE)
  if (!dryRun) {
    for (const { name } of generated.groups) recordFounded(directory, name, 'founded')
    replaceFile(path, text, 0o644)
  }
  operator.note(
    dryRun ? `Would adopt the deployment as ${path}:\n${text}` : `Adopted the deployment as ${path}.`,
  )
  return text
}
