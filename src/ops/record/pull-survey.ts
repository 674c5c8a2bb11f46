/** Finds the newest state of a deployment on its hosts, starting from any of them. */
import { BrokerError, messageOf } from '../../base/errors.ts'
import { adoptedText, installedHostSet } from '../deploy/adopt.ts'
import type { HostAgent } from '../deploy/host-agent.ts'
import type { HostFacts } from '../deploy/observe.ts'
import { installedConfig } from '../deploy/installed-members.ts'
import { revokedHostFault } from '../deploy/host-keys.ts'
import { knownRevoked } from '../deploy/revoked-files.ts'
import { broken } from '../../base/assert.ts'
import { intentOf, reject } from '../situation/admit.ts'
import { type Deployment, hostsOf, parseDeployment } from '../deployment/deployment.ts'
import { DEPLOYMENT_FILE } from '../deployment/deployment-file.ts'
import { type HostSet, memberConfigPathOf } from '../deployment/host-set.ts'
import { UsageError } from '../exit-codes.ts'
import { hostOf } from '../hosts/ssh-template.ts'
import { deploymentIn, hostsIn } from './own-record.ts'
import { type DeploymentRecord, newestOf, parseRecord, RECORD_PATH } from './deployment-record.ts'

/** What the directory has before the pull. */
export interface Local {
  readonly path: string
  readonly file: string | undefined
  /** `undefined` also if the file is invalid. */
  readonly deployment: Deployment | undefined
  readonly saved: DeploymentRecord | undefined
  /** The hosts that have a directory. */
  readonly deployedHosts: readonly string[]
  /** All hosts that the directory names, the most certain first. */
  readonly hosts: readonly string[]
}

export interface Found {
  /** The host that led to the deployment. */
  readonly source: string
  /** `undefined` for hosts that an earlier version deployed. */
  readonly record: DeploymentRecord | undefined
  readonly file: string
  readonly deployment: Deployment
  /** The facts of the deployment's hosts that answer. */
  readonly facts: ReadonlyMap<string, HostFacts>
  /** By host and base name. The hosts with the newest record come first. */
  readonly secrets: ReadonlyMap<string, ReadonlyMap<string, string>>
  readonly warnings: readonly string[]
}

/** The installed configurations do not depend on the host set with which a host is observed. */
const ANY_FILE =
  'version: 1\ncluster: any\nsecurity: open\nhostSets: [{ hosts: [any], groups: [{ name: any }] }]'

/** Throws ILLEGAL_OPERATION if no host leads to a deployment, and `UsageError` if no host is known. */
export async function findDeployment(
  local: Local,
  host: string | undefined,
  agent: HostAgent,
): Promise<Found> {
  const first = host === undefined ? local.hosts : [host]
  if (first.length === 0)
    throw new UsageError(`${local.path} names no host: add --host with any host of the cluster`)
  const survey = new Survey(agent)
  const revoked = knownRevoked(local.path, [])
  for (const one of local.hosts) {
    const fault = revokedHostFault(local.path, one, revoked)
    if (fault !== undefined) survey.errors.set(one, fault)
  }
  await survey.ask([...first, ...local.hosts])
  const answering = first.filter((one) => !survey.errors.has(one))
  const recorded = (hosts: readonly string[]): string | undefined =>
    hosts.find(
      (one) => survey.records.has(one) && survey.records.get(one)?.lineage === local.saved?.lineage,
    ) ?? hosts.find((one) => survey.records.has(one))
  const source = recorded(answering)
  if (source !== undefined) return fromRecords(source, survey)

  for (const one of answering) {
    const facts = await agent.observe(
      { ...parseDeployment(ANY_FILE, DEPLOYMENT_FILE).sets[0], hosts: [one] },
      one,
    )
    const set = installedHostSet(one, facts)
    if (set === undefined) continue
    // This host may have been off when the others got their record.
    await survey.ask(set.hosts)
    const other = recorded(set.hosts.filter((name) => survey.listed(name).includes(one)))
    return other === undefined ? fromConfigurations(one, set, local, survey) : fromRecords(other, survey)
  }
  const lines = first.map((one) => survey.errors.get(one) ?? `${one}: no member is installed`)
  const fact = ['no host that answers has a deployment.', ...lines].join('\n')
  const hosts = first.filter((one) => survey.errors.has(one))
  return reject(intentOf('pull', { directory: local.path }), { directory: { is: 'hostless', fact, hosts } })
}

class Survey {
  readonly agent: HostAgent
  readonly records = new Map<string, DeploymentRecord>()
  readonly errors = new Map<string, string>()
  readonly warnings: string[] = []
  readonly #asked = new Set<string>()

  constructor(agent: HostAgent) {
    this.agent = agent
  }

  /** Resolves with whether any of `hosts` was new. */
  async ask(hosts: readonly string[]): Promise<boolean> {
    const fresh = [...new Set(hosts)].filter((host) => !this.#asked.has(host))
    for (const host of fresh) this.#asked.add(host)
    for (const [host, text] of await this.read(fresh, (one) => this.agent.readRecord(one))) {
      try {
        if (text !== undefined) this.records.set(host, parseRecord(text, `${host}:${RECORD_PATH}`))
      } catch (error) {
        if (!(error instanceof BrokerError) || error.code !== 'DATA_DAMAGED') throw error
        this.warnings.push(`${error.message}, and is ignored`)
      }
    }
    return fresh.length > 0
  }

  /** The hosts that the record of `host` lists. */
  listed(host: string): string[] {
    const record = this.records.get(host)
    return record === undefined ? [] : hostsIn(record)
  }

  /** The results of the hosts that answer, in the order of `hosts`. */
  async read<Value>(
    hosts: readonly string[],
    call: (host: string) => Promise<Value>,
  ): Promise<Map<string, Value>> {
    const attempt = async (host: string): Promise<[string, Value][]> => {
      try {
        return this.errors.has(host) ? [] : [[host, await call(host)]]
      } catch (error) {
        this.errors.set(host, messageOf(error))
        return []
      }
    }
    return new Map((await Promise.all(hosts.map(attempt))).flat())
  }

  async observe(sets: readonly HostSet[], skipped: readonly string[] = []): Promise<Map<string, HostFacts>> {
    const observe = (set: HostSet): Promise<Map<string, HostFacts>> =>
      this.read(
        set.hosts.filter((host) => !skipped.includes(host)),
        (host) => this.agent.observe(set, host),
      )
    return new Map((await Promise.all(sets.map(observe))).flatMap((facts) => [...facts]))
  }

  async secrets({ sets }: Deployment, hosts: readonly string[]): Promise<Found['secrets']> {
    return sets[0].security === 'open' ? new Map() : this.read(hosts, (host) => this.agent.readSecrets(host))
  }

  absences(deployment: Deployment): string[] {
    return hostsOf(deployment)
      .filter((host) => this.errors.has(host))
      .map((host) => `${host} does not answer, and may know of a newer revision. ${this.errors.get(host)}`)
  }
}

async function fromRecords(source: string, survey: Survey): Promise<Found> {
  const lineage = survey.records.get(source)?.lineage
  const own = (): [string, DeploymentRecord][] =>
    [...survey.records].filter(([, one]) => one.lineage === lineage)
  while (await survey.ask(own().flatMap(([, one]) => hostsIn(one))));
  const record = newestOf(own().map(([, one]) => one)) ?? broken('the source has a record')
  const deployment = deploymentIn(record)
  const hosts = hostsOf(deployment)
  const foreign = hosts.filter((host) => (survey.records.get(host)?.lineage ?? lineage) !== lineage)
  const facts = await survey.observe(deployment.sets, foreign)
  // An unlisted host was replaced or has a new address, so its secrets are the last resort.
  const holders = own()
    .toSorted(
      ([a, x], [b, y]) => Number(hosts.includes(b)) - Number(hosts.includes(a)) || y.serial - x.serial,
    )
    .map(([host]) => host)
  const secrets = await survey.secrets(deployment, holders)
  const warnings = [
    ...survey.warnings,
    ...survey.absences(deployment),
    ...(hosts.includes(source) || hosts.every((host) => facts.has(host))
      ? []
      : [
          `the file does not list ${source}. If hosts have new addresses, put those into ${DEPLOYMENT_FILE}, and deploy.`,
        ]),
    ...foreign.map((host) => `${host} belongs to another deployment by now, and is ignored`),
  ]
  return { source, record, file: record.file, deployment, facts, secrets, warnings }
}

/** The configurations of one host show only its own host set and site, so a file that has more is trusted. */
async function fromConfigurations(
  source: string,
  set: HostSet,
  local: Local,
  survey: Survey,
): Promise<Found> {
  const own = local.deployment
  const isKept =
    own !== undefined &&
    hostsOf(own).includes(source) &&
    hostsOf(own).length > set.hosts.length &&
    (own.sets.length > 1 || own.sets[0].sites !== undefined)
  const facts = await survey.observe(isKept ? own.sets : [set])
  const file = isKept ? (local.file ?? '') : adoptedText(set, facts)
  const deployment = parseDeployment(file, DEPLOYMENT_FILE)
  const others = nameServerHosts(set, facts.get(source)).filter((host) => !hostsOf(deployment).includes(host))
  if (deployment.sets[0].nameServers === undefined && others.length > 0) {
    const fact = `the hosts have no record of the deployment, and ${source} does not show the site of ${others.join(', ')}. ${local.path}/${DEPLOYMENT_FILE} must list both sites`
    reject(intentOf('pull', { directory: local.path }), {
      directory: { is: 'siteless', fact, hosts: others },
    })
  }
  const secrets = await survey.secrets(deployment, [...facts.keys()])
  const warnings = [
    ...survey.warnings,
    ...survey.absences(deployment),
    `the hosts have no record of the deployment, so ${DEPLOYMENT_FILE} ${isKept ? 'stays as it is' : 'follows their configurations'}. Check the plan of the next deploy.`,
  ]
  return { source, record: undefined, file, deployment, facts, secrets, warnings }
}

function nameServerHosts(set: HostSet, facts: HostFacts | undefined): string[] {
  const listed = installedConfig(facts?.files.get(memberConfigPathOf(set, set.groups[0].name)))?.[
    'nameServers'
  ]
  return Array.isArray(listed) ? listed.map((endpoint) => hostOf(String(endpoint))) : []
}
