/** The situations from which sequences start, and the steps that can follow a given state. */
import { MOUNT_DROP_IN } from '../../../src/ops/deploy/observe.ts'
import { RECORD_FILE } from '../../../src/ops/record/deployment-record.ts'
import { type DeploymentText, fileOf, groupsIn, hostsIn } from './edits.ts'
import { directory } from './events.ts'
import { isInformed } from './informed.ts'
import { dataIn, memberDataIn } from './messages.ts'
import { settle } from './replication.ts'
import { isMemberUnit } from './units.ts'
import { answers, type Host, hostNamed, SPARE_HOSTS, type World } from './world.ts'

const STAGING = ['create staging for x,y,z; deploy staging']
const ONE_SITE = ['create conf for a,b,c; deploy conf', 'copy conf to copy']
const TWO_SITES = ['create conf for a,b,c and d,e,f; deploy conf', 'copy conf to copy']
const NEW_HOSTS = 'in conf raise hours; in conf replace b,c with g,h; deploy conf'
const NEW_GROUP = 'in conf add g1; deploy conf'
const OLD_VERSION = 'leave everything as 0.3.0 does; upgrade the workstation'

/** By name, the steps that lead to a start. `conf` is the current directory, and `copy` has missed the later steps. */
export const STARTS: Readonly<Record<string, readonly string[]>> = {
  'one site': [...STAGING, ...ONE_SITE],
  'replaced hosts': [...ONE_SITE, NEW_HOSTS],
  'two groups': [...ONE_SITE, NEW_GROUP],
  'no name servers': [
    'create conf for a,b,c; deploy conf',
    'in conf remove the name servers; deploy conf',
    'copy conf to copy',
  ],
  'two sites': [...TWO_SITES, NEW_GROUP, 'cut off a,b,c', 'power off a,b,c; reconnect a,b,c'],
  'two healthy sites': TWO_SITES,
  'one site of 0.3.0': [...STAGING, ...ONE_SITE, OLD_VERSION],
  'replaced hosts of 0.3.0': [...ONE_SITE, NEW_HOSTS, OLD_VERSION],
  'two sites of 0.3.0': [...TWO_SITES, NEW_GROUP, OLD_VERSION, 'power off a,b,c'],
  'leftover journal of 0.3.0': [
    ...ONE_SITE,
    'replace the disk of a,b,c',
    'restore conf --from /backups; killed before a: set aside g0',
    'leave everything as 0.3.0 does',
    'restore copy --from /backups',
    OLD_VERSION,
  ],
}

/** Each directory edits a setting of its own, so that a file that undoes another's edit lowers a value. */
const SETTINGS = { conf: 'hours', copy: 'hoursMax' }

export function choicesIn(world: World): string[] {
  const steps = [
    ...hardwareEvents(world),
    ...Object.entries(SETTINGS)
      .filter(([name]) => isInformed(world, name))
      .flatMap(([name, setting]) => commandsFrom(world, name, setting)),
    ...('staging' in world.directories ? mistakesOfStaging(world) : []),
    `lose fresh; pull fresh --host ${sitesOf(world).flat().findLast(answers)?.name ?? 'a'}`,
    'copy conf to copy',
    'back up',
    ...recoveries(world),
  ]
  return [...steps, ...refusedSteps(world, steps), ...stepsWithoutLeader(world, steps)]
}

/** `member recover` on the last host with data, once the other hosts of a deployment without sites have lost theirs. */
function recoveries(world: World): string[] {
  const [survivor, other] = Object.values(world.hosts).filter(
    ({ name, owner }) => owner !== 'staging' && memberDataIn(world, [name]).length > 0,
  )
  if (
    survivor === undefined ||
    other !== undefined ||
    sitesOf(world).length > 1 ||
    !('dledger-broker' in survivor.running)
  )
    return []
  const stop = `on ${survivor.name} run systemctl stop dledger-broker`
  return [
    `${stop}; recover conf --host ${survivor.name} --config /etc/dledger/member.yaml --accept-data-loss`,
  ]
}

/** The commands that act on an absence, while the hosts of the first site run and refuse. */
function refusedSteps(world: World, steps: readonly string[]): string[] {
  const [site = []] = sitesOf(world)
  const [running, recover] = [namesOf(site.filter(answers)), `recover conf --host ${site.at(-1)?.name}`]
  const refused = (step: string | undefined, ...kinds: string[]): string[] =>
    step === undefined || running === '' ? [] : kinds.map((kind) => `${step} while ${running} refuse ${kind}`)
  return [
    recover,
    ...refused(recover, 'tls', 'client-port'),
    ...refused(
      steps.find((step) => step.startsWith('failover conf')),
      'credentials',
      'busy',
      'client-port',
    ),
    ...(sitesOf(world).length > 1
      ? ['restore conf --from /backups --without-site east', 'deploy conf --without-site east'].flatMap(
          (step) => refused(step, 'client-port'),
        )
      : []),
    ...refused(
      steps.find((step) => step.includes('; restore conf')),
      'ssh,tls',
      'ssh,client-port',
    ),
  ]
}

/** The commands that ask for a leader, while a firewall closes the client port of one. */
function stepsWithoutLeader(world: World, steps: readonly string[]): string[] {
  const leader = settle(world).findLast(({ data, host }) => data.owner === 'production' && answers(host))
  const commands = steps.filter((step) => /^(in conf add g1; )?(deploy|return) conf$/.test(step))
  return leader === undefined
    ? []
    : commands.map((step) => `${step} while ${leader.host.name} refuse client-port`)
}

/** The hosts of each site that `conf` lists. */
function sitesOf(world: World): Host[][] {
  const [{ hosts, sites }] = fileOf(directory(world, 'conf')).hostSets
  return (hosts ? [hosts] : Object.values(sites)).map((names) => names.map((name) => hostNamed(world, name)))
}

/** The hosts of a site are alike, so a fault hits the first or the last intact one, or all of them. */
function hardwareEvents(world: World): string[] {
  const sites = sitesOf(world)
  const faults = sites.flatMap((site) => {
    const intact = site.filter((host) => answers(host) && host.isMounted && host.program !== '')
    const [first, last, all] = [intact.slice(0, 1), intact.slice(-1), intact].map(namesOf)
    // Without a record, only the members on other hosts show that a disk is missing.
    const isRecorded = site.every(({ record }) => record !== undefined)
    const hasWitnesses = site.every((host) => Object.keys(host.running).some(isMemberUnit))
    if (intact.length === 0 || (!isRecorded && site.some(({ isMounted }) => !isMounted))) return []
    const unmountable = isRecorded ? [last, all] : hasWitnesses ? [last] : []
    return [
      ...[first, last, all].map((names) => `power off ${names}`),
      ...unmountable.map((names) => `reboot ${names} without the disk`),
      ...[last, all, namesOf(intact.slice(0, 2))].map((names) => `replace the disk of ${names}`),
      `reinstall ${first}`,
      ...(sites.length > 1 ? [`cut off ${all}`] : []),
    ]
  })
  const where = (matches: (host: Host) => boolean): string =>
    namesOf(Object.values(world.hosts).filter(matches))
  const [off, cutOff, unmounted] = [
    where(({ isOn, isGone }) => !isOn && !isGone),
    where(({ isCutOff }) => isCutOff),
    where(({ isMounted }) => !isMounted),
  ]
  const repairs = [
    off && `power on ${off}`,
    cutOff && `reconnect ${cutOff}`,
    unmounted && `reboot ${unmounted} with the disk`,
  ]
  return [...new Set([...faults, ...repairs.filter((repair) => repair !== '')])]
}

function commandsFrom(world: World, name: string, setting: string): string[] {
  const file = fileOf(directory(world, name))
  const [hosts, sites] = [hostsIn(file), Object.entries(file.hostSets[0].sites ?? {})]
  const listed = Object.keys(SETTINGS).flatMap((one) => hostsIn(fileOf(directory(world, one))))
  const spare = SPARE_HOSTS.filter(
    (host) =>
      !listed.includes(host) &&
      (world.hosts[host]?.program ?? '') === '' &&
      world.hosts[host]?.isGone !== true,
  )
  const replace = (start: number, end: number): string =>
    `in ${name} replace ${hosts.slice(start, end).join(',')} with ${spare.slice(0, end - start).join(',')}`
  const absent = hosts.filter((host) => !answers(hostNamed(world, host)))
  const lostSite = sites.find(([, own]) => own.every((host) => absent.includes(host)))?.[0]
  const without = lostSite
    ? ` --without-site ${lostSite}`
    : absent.length === 1
      ? ` --without-host ${absent.join()}`
      : ''
  const [deploy, restore] = [`deploy ${name}${without}`, `restore ${name} --from /backups${without}`]
  const restores =
    sites.length === 0 || lostSite ? [restore] : sites.map(([site]) => `${restore} --site ${site}`)
  // With other edits, or from a stale file, new addresses and a restore onto new hosts have no single meaning.
  const isApplied = hosts.every((host) => {
    const { record, program } = hostNamed(world, host)
    return program !== '' && record === directory(world, name).files[RECORD_FILE]
  })
  const isFailedOver =
    dataIn(world).some(({ failovers }) => failovers.length > 0) &&
    !Object.values(world.hosts).some(({ record }) => record?.includes('"failover":'))
  return [
    `deploy ${name}`,
    `in ${name} raise ${setting}; ${deploy}`,
    ...(spare.length < 3 ? [] : [`${replace(2, 3)}; deploy ${name}`, `${replace(1, 3)}; deploy ${name}`]),
    ...(groupsIn(file).includes('g1')
      ? [`${restores[0]} --broker-group g0`]
      : [`in ${name} add g1; ${deploy}`]),
    ...restores,
    ...(name === 'conf'
      ? [
          `in ${name} raise ${setting}; ${deploy} --canary`,
          ...(isApplied ? renumberings(world, hosts, file) : []),
        ]
      : []),
    ...(name === 'conf' && file.nameServers ? [`in ${name} restore the name servers; ${deploy}`] : []),
    ...(name === 'conf' ? [`upgrade the workstation; ${deploy}`] : [`pull ${name}`]),
    ...(name === 'conf' && isApplied && spare.length >= 3 && sites.length === 0
      ? [`${replace(0, 3)}; restore ${name} --from /backups`]
      : []),
    ...(sites.length === 0
      ? []
      : [...(isFailedOver ? [] : [`failover ${name} --to west`]), `return ${name}`]),
  ]
}

/** One host, or all of them, get new addresses. Deploy recognizes a moved host only by its record. */
function renumberings(world: World, hosts: readonly string[], file: DeploymentText): string[] {
  if (
    hosts.some(
      (host) =>
        host.length > 1 || hostNamed(world, host).record === undefined || !answers(hostNamed(world, host)),
    )
  )
    return []
  // Several groups that have all moved find each other only through name servers.
  const restoring = file.nameServers && groupsIn(file).length > 1 ? 'in conf restore the name servers; ' : ''
  return [hosts.slice(0, 1), hosts].map(
    (moved) =>
      `renumber ${moved.join()}; ${moved === hosts ? restoring : ''}in conf replace ${moved.join()} with ${moved.map((host) => `${host}2`).join()}; deploy conf`,
  )
}

/** The file of staging names hosts of production. */
function mistakesOfStaging(world: World): string[] {
  const [own, other] = ['staging', 'conf'].map((name) => hostsIn(fileOf(directory(world, name))))
  if (own?.join() !== 'x,y,z' || other === undefined) return []
  // A host with neither a record nor data shows no owner.
  const isOwned = ({ record, disk, isMounted }: Host): boolean =>
    record !== undefined || (isMounted && Object.values(disk).some(({ data }) => data !== undefined))
  // Like a new host, a retired one of 0.3.0 has no sign of its data disk.
  const showsDisk = ({ isMounted, files, enabled }: Host): boolean =>
    isMounted ||
    Object.keys(enabled).length > 0 ||
    Object.keys(files).some((path) => path.endsWith(MOUNT_DROP_IN))
  if (!other.map((host) => hostNamed(world, host)).every((host) => isOwned(host) && showsDisk(host)))
    return []
  const all = `in staging replace x,y,z with ${other.slice(0, 3).join(',')}`
  return [
    `in staging raise hours; ${all}; deploy staging`,
    `${all}; restore staging --from /backups`,
    `in staging replace z with ${other[2]}; deploy staging`,
    `pull staging --host ${other[0]}`,
  ]
}

function namesOf(hosts: readonly Host[]): string {
  return hosts.map(({ name }) => name).join(',')
}
