/** The advice about hosts with revoked keys. Rule: such a host is to be replaced, and never brought back. */
import { join } from 'node:path'
import { readConfigText } from '../../config/config-text.ts'
import type { Option, Step } from '../../health/advice/next-step.ts'
import type { Asked } from '../../health/advice/options.ts'
import { hostsOf, parseDeployment } from '../deployment/deployment.ts'
import { DEPLOYMENT_FILE } from '../deployment/deployment-file.ts'
import { AdvisedError } from '../situation/admit.ts'
import { isRevokedHost } from './host-keys.ts'

export function withoutRevokedHosts(asked: Asked, error: AdvisedError): AdvisedError {
  const { code, fact, advice, cause, outcome } = error
  const changed = advice.options.flatMap((option) => replacingRevoked(asked, option) ?? [])
  // A row may already offer the replacement, for a host that is lost.
  const texts = changed.map(({ steps }) => JSON.stringify(steps))
  const options = changed.filter(({ steps }, at) => texts.indexOf(JSON.stringify(steps)) === at)
  return new AdvisedError(code, fact, { ...advice, options }, { cause, outcome })
}

/** The warning about a host of `--without-host`; `undefined` if the host is revoked and the file no longer lists it. */
export function leftOutWarning(directory: string, host: string): string | undefined {
  if (!isRevokedHost(directory, host)) return `warning: ${host} was left out. Deploy again when it is back.`
  const path = join(directory, DEPLOYMENT_FILE)
  if (!hostsOf(parseDeployment(readConfigText(path, 'deployment file'), path)).includes(host))
    return undefined
  return `warning: ${host} was left out, and its key is revoked. Put a new host in its place in ${path}, and deploy again.`
}

/** `undefined` if the option has nothing left to repair, and the command would ignore an edit of the directory's file. */
function replacingRevoked({ verb, directory }: Asked, option: Option): Option | undefined {
  const revoked = option.steps
    .flatMap((step) => (step.type === 'repair' && step.what === 'power' ? step.hosts : []))
    .filter((host) => isRevokedHost(directory, host))
  if (revoked.length === 0) return option
  const rest = option.steps.flatMap((step): Step[] => {
    if (step.type !== 'repair' || step.hosts.length === 0) return [step]
    const hosts = step.hosts.filter((host) => !revoked.includes(host))
    return hosts.length === 0 ? [] : [{ ...step, hosts }]
  })
  if (verb === 'deploy' || verb === 'restore')
    return { ...option, steps: [{ type: 'edit', what: 'hosts', remove: revoked, add: [] }, ...rest] }
  return rest.some(({ type }) => type === 'repair') ? { ...option, steps: rest } : undefined
}
