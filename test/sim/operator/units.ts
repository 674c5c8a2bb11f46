/** The systemd of a simulated host, and the checks with which a member starts. */
import { parse } from 'yaml'
import { broken } from '../../../src/base/assert.ts'
import { supersedes } from '../../../src/dledger/membership/cluster-lineage.ts'
import { MOUNT_DROP_IN } from '../../../src/ops/deploy/observe.ts'
import { BROKER_UNIT, TARGET_UNIT } from '../../../src/ops/deployment/host-set.ts'
import { Memo } from '../../../src/ops/deployment/memo.ts'
import {
  type Address,
  type Data,
  directoryAt,
  type Host,
  MOUNT,
  newData,
  visibleOn,
  type World,
} from './world.ts'

const UNITS = '/etc/systemd/system'

export interface MemberConfig {
  readonly group: string
  readonly id: number
  readonly data: string
  readonly members: readonly Address[]
  readonly join?: string
  readonly tls?: { readonly cert: string }
  readonly retention?: Readonly<Record<string, number>>
}

const CONFIGS = new Memo<MemberConfig>()

export function configIn(text: string): MemberConfig {
  return CONFIGS.get(text, () => parse(text) as MemberConfig)
}

export function ownAddress(config: MemberConfig): Address {
  return config.members.find(({ id }) => id === config.id) ?? broken('a configuration lists its own member')
}

export function isMemberUnit(unit: string): boolean {
  return unit.startsWith(BROKER_UNIT)
}

export function configPathOf(unit: string): string {
  return `/etc/dledger/member${unit.slice(BROKER_UNIT.length).replace('@', '-')}.yaml`
}

export function isInstalled({ files }: Host, unit: string): boolean {
  return `${UNITS}/${unit.includes('.') ? unit : `${unit.replace(/@.*/, '@')}.service`}` in files
}

/** Returns why the unit did not start. Does nothing if the unit runs. */
export function startUnit(world: World, host: Host, unit: string): string | undefined {
  if (unit in host.running) return undefined
  if (!isInstalled(host, unit)) return `Unit ${unit} not found.`
  const config = isMemberUnit(unit) ? host.files[configPathOf(unit)] : ''
  if (config === undefined || host.program === '') return 'a file of the server is missing'
  const dropIn = host.files[`${UNITS}/${unit}.service.d/${MOUNT_DROP_IN}`] ?? ''
  if (!host.isMounted && dropIn.includes(`=${MOUNT}\n`)) return `Assertion failed on job for ${unit}.service.`
  const refusal = config === '' ? undefined : openData(world, host, configIn(config))
  if (refusal !== undefined) return refusal
  host.running[unit] = { config, program: host.program, isLeader: false }
  if (unit === TARGET_UNIT)
    for (const [, wanted = ''] of (host.files[`${UNITS}/${unit}`] ?? '').matchAll(/^Wants=(.+)\.service$/gm))
      startUnit(world, host, wanted)
  return undefined
}

export function disableUnit(host: Host, unit: string): void {
  delete host.enabled[unit]
  delete host.running[unit]
  // The servers of a shared host are `PartOf` its target.
  if (unit === TARGET_UNIT && isInstalled(host, unit)) host.running = {}
}

export function powerOff(host: Host): void {
  host.isOn = false
  host.running = {}
}

export function boot(world: World, host: Host, isMounted: boolean = host.isMounted): void {
  Object.assign(host, { isOn: true, isMounted, running: {} })
  for (const unit of Object.keys(host.enabled)) startUnit(world, host, unit)
}

/** Follows `openStorage`. */
function openData(world: World, host: Host, config: MemberConfig): string | undefined {
  const { group, id: memberId, join } = config
  if (!ownAddress(config).peer.startsWith(`${host.name}:`)) return 'listen EADDRNOTAVAIL'
  const directory = visibleOn(host)[config.data]
  if (directory === undefined) return `Failed to set up mount namespacing: ${config.data} does not exist`
  const { data } = directory
  if (data === undefined) {
    if (join === undefined) return `${config.data} is empty, and the configuration has no "join"`
    const identity = { owner: host.owner ?? 'production', group, memberId, clusterId: join, members: [] }
    directoryAt(host, config.data).data = newData(world, identity)
    return undefined
  }
  if (join !== undefined && data.clusterId !== join && !supersedes(data.clusterId, join))
    return `The data folder belongs to cluster ${data.clusterId}, not to cluster ${join}.`
  if (data.memberId !== memberId)
    return `The data folder belongs to member ${data.memberId}, not to member ${memberId}.`
  if (data.fenced !== undefined) return `The data folder is fenced. ${data.fenced}.`
  const [founders, listed] = [
    data.members.join(),
    config.members
      .map(({ id }) => id)
      .toSorted((a, b) => a - b)
      .join(),
  ]
  const hasAddresses =
    data.known !== undefined || data.log.slice(data.foundedAt).some(({ membership }) => membership)
  if (founders !== '' && founders !== listed && !hasAddresses && !learnsOfChange(world, host, data))
    return `The data folder belongs to members ${founders}, not to members ${listed}. If they have changed, start the other members first.`
  data.startCount++
  return undefined
}

/** Whether a running member of the cluster dials this one, and has a membership in its log to report. */
function learnsOfChange({ hosts }: World, host: Host, { clusterId, memberId }: Data): boolean {
  const reports = (other: Host, config: string): boolean => {
    const data = config === '' ? undefined : visibleOn(other)[configIn(config).data]?.data
    if (data?.clusterId !== clusterId || data.fenced !== undefined) return false
    const { membership } = data.log.slice(data.foundedAt).findLast((entry) => entry.membership) ?? {}
    return (
      membership?.seats.some(({ id, peer }) => id === memberId && peer.startsWith(`${host.name}:`)) === true
    )
  }
  return Object.values(hosts).some(
    (other) =>
      other.isCutOff === host.isCutOff &&
      Object.values(other.running).some(({ config }) => reports(other, config)),
  )
}
