/** The `deployment.yaml` of a simulated directory, and the operator's edits of it. */
import { parse, stringify } from 'yaml'
import { DEPLOYMENT_FILE } from '../../../src/ops/deployment/deployment-file.ts'
import { Memo } from '../../../src/ops/deployment/memo.ts'
import { SEGMENT_BYTES } from './backups.ts'
import { MOUNT, type Workspace } from './world.ts'

export type Hosts =
  { hosts: string[]; sites?: undefined } | { hosts?: undefined; sites: Record<string, string[]> }

export interface DeploymentText {
  nameServers?: []
  readonly settings: { readonly retention: Record<string, number> }
  readonly hostSets: [Hosts & { readonly groups: { readonly name: string }[] }]
}

const PARSED = new Memo<DeploymentText>()

/** Every deployment has the same names, as those of `dledger init` do by default. */
export function firstFile(hosts: Hosts): string {
  return stringify({
    version: 1,
    cluster: 'shop',
    security: 'open',
    settings: { log: { segmentBytes: SEGMENT_BYTES }, retention: { hours: 100, hoursMax: 1000 } },
    hostSets: [{ ...hosts, data: `${MOUNT}/dledger`, groups: [{ name: 'g0', layout: 'single' }] }],
  })
}

export function fileOf({ files }: Workspace): DeploymentText {
  const text = files[DEPLOYMENT_FILE] ?? ''
  return PARSED.get(text, () => parse(text) as DeploymentText)
}

export function hostsIn({ hostSets: [{ hosts, sites }] }: DeploymentText): string[] {
  return hosts ?? Object.values(sites).flat()
}

export function groupsIn({ hostSets: [{ groups }] }: DeploymentText): string[] {
  return groups.map(({ name }) => name)
}

export function edit(workspace: Workspace, change: (file: DeploymentText) => void): void {
  const file = structuredClone(fileOf(workspace))
  change(file)
  workspace.files[DEPLOYMENT_FILE] = stringify(file)
}

export function replaceHosts(
  { hostSets: [set] }: DeploymentText,
  old: readonly string[],
  fresh: readonly string[],
): void {
  for (const hosts of set.hosts ? [set.hosts] : Object.values(set.sites))
    for (const [at, host] of hosts.entries()) hosts[at] = fresh[old.indexOf(host)] ?? host
}
