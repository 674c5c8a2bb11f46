/** An operator who does what the messages say, and otherwise knows only the state of the hardware and what was restored. */
import { rootOf, supersedes } from '../../../src/dledger/membership/cluster-lineage.ts'
import { SPARE_HOSTS } from './choices.ts'
import type { Outcome } from './commands.ts'
import { fileOf, hostsIn } from './edits.ts'
import { directory } from './events.ts'
import { isInformed } from './informed.ts'
import { dataIn, memberDataIn } from './messages.ts'
import { membershipOf, membersIn, quorumsOf } from './replication.ts'
import { configIn, configPathOf, isMemberUnit } from './units.ts'
import { answers, type Data, type Host, hostNamed, type Warning, type World } from './world.ts'

interface Reading {
  readonly world: World
  readonly outcome: Outcome
  /** The failed command, and its directory. */
  readonly line: string
  readonly name: string
}

/** Returns the steps, or none if the advice does not apply. `words` are the groups of the pattern. */
type Rule = (reading: Reading, ...words: string[]) => readonly string[]

/** The first rule that yields steps is followed. */
const RULES: readonly (readonly [RegExp, Rule])[] = [
  [
    /Correct the hosts in staging/,
    ({ world }) => [
      `in staging replace ${hostsIn(fileOf(directory(world, 'staging'))).join(',')} with x,y,z; deploy staging`,
    ],
  ],
  [/to another deployment.*Correct the hosts/, replaceStagingHosts],
  [/repeat the command without --canary/, ({ line }) => [line.replace(' --canary', '')]],
  [/Mount the disk/, ({ world, line }) => andRepeat(mounts(world), line)],
  [/a restore is unfinished: repeat "dledger (restore [^"]+)"/, (_, command) => [command]],
  [/is unfinished: repeat it with (.+)/, ({ name }, options) => [`restore ${name} ${options}`]],
  [/Run "dledger (pull \w+)", and make your edits again/, (_, command) => [command]],
  [
    /with the cluster id (\S+), which .* run "dledger pull NEW_DIRECTORY --host (\w+)".*--data ([^"]+)" on ([\w, ]+)/,
    ({ world, line }, clusterId, host, path, holders) => [
      world.abandoned.includes(rootOf(clusterId))
        ? [...holders.split(', ').map((holder) => `on ${holder} set aside ${path}`), line].join('; ')
        : `pull fresh --host ${host}`,
    ],
  ],
  [
    /runs dledger-broker@(\w+), which is not in the file. If the file is an older copy/,
    ({ name, line }, group) => [`in ${name} add ${group}; ${line}`],
  ],
  [
    /no backup of (\w+).*add --broker-group/s,
    ({ line }, group) =>
      group === 'g0' || line.includes('--broker-group') ? [] : [`${line} --broker-group g0`],
  ],
  [
    /second cluster. If \w+ is an older copy, run "dledger (pull \w+)"/,
    ({ world, name }, command) => (isInformed(world, name) ? [] : [command]),
  ],
  [
    /has members on (.*?), which this restore.* or run "(.*?)" on them/,
    ({ line }, hosts, script) => [`on ${hosts.replaceAll(' ', '')} run ${script}; ${line}`],
  ],
  [
    /Run "dledger pull NEW_DIRECTORY (--host \w+)"/,
    ({ name }, host) =>
      name === 'staging' ? [] : [`${name === 'fresh' ? 'lose fresh; ' : ''}pull fresh ${host}`],
  ],
  [
    /(\w+)2 has no member of .* if a host is lost, keep its former name/,
    ({ name, line, outcome }, host) => {
      const others = outcome.command.flags['without-host']?.split(',') ?? []
      const absent = [...others.filter((other) => other !== `${host}2`), host].join(',')
      return [
        `in ${name} replace ${host}2 with ${host}; ${line.replace(/ --without-host \S+/, '')} --without-host ${absent}`,
      ]
    },
  ],
  [
    /(\w+) has no member of .* if a host is lost, keep its former name/,
    ({ world, line }, host) =>
      isReinstalled(world, host) && !line.includes('--without-host')
        ? [`${line} --without-host ${host}`]
        : [],
  ],
  [
    /if the data of (.*) is lost, use "dledger restore"/,
    (reading, hosts) =>
      hosts.split(', ').every((host) => isReinstalled(reading.world, host)) ? restore(reading) : [],
  ],
  [/replace (?:its name|the names of lost ones) in the file/, replaceFormerAddresses],
  [/hold data of two clusters.*--data ([^"]+)"/, setAsideOutdated],
  [/hosts of (\w+) hold data of two clusters.*without the outdated hosts/, withoutOutdated],
  [
    /two different groups named (\w+).*stop those of the outdated one/,
    ({ world, line }, group) => andRepeat(stopsOfOutdated(world, group), line),
  ],
  [/still has a leader at site east.*stop the members there first/, stopFormerSite],
  [
    /still has a leader at site (\w+):\d+.*stop the members there first/,
    ({ line }, host) => [`on ${host} run systemctl stop dledger-broker dledger-broker@g1; ${line}`],
  ],
  [/belongs to members .*undo the edit/s, undoReplacements],
  [
    /Deploy first without that edit, and add (\w+) afterwards/,
    ({ world, name, line }, added) => {
      const hosts = hostsIn(fileOf(directory(world, name)))
      const former = membersIn(world).find(
        ({ data, host }) => data.owner === 'production' && !hosts.includes(host.name),
      )
      return former === undefined ? [] : [`in ${name} replace ${added} with ${former.host.name}; ${line}`]
    },
  ],
  [/(\w+) needs a leader to replace .*start its other members\. Deploy first/, startMembersWithData],
  [/Deploy first without that edit/, ({ name, line }) => [`in ${name} undo the additions; ${line}`]],
  [
    /add (--without-host [\w,]+(?: --without-site \w+)?)/,
    ({ line }, flag) => [`${withoutAbsences(line)} ${flag}`],
  ],
  [/add --without-site with its name/, withoutLostSite],
  [/from before a failover.*run "site return"/, ({ name }) => [`return ${name}`]],
  [/are still stopped: repeat the command/, ({ line }) => [line]],
  [/finish "site failover" first/, ({ name }) => [`failover ${name} --to west`]],
  [
    /([\w-]+) has refused the member on (\w+) for good.*--data ([^"]+)"/,
    ({ line }, _, host, path) => [`on ${host} set aside ${path}; ${line}`],
  ],
  [
    /on (\w+) was removed from.*--data ([^"]+)"/,
    ({ line }, host, path) => [`on ${host} set aside ${path}; ${line}`],
  ],
  [
    /run "dledger-cli member remove (\d+) --broker-group (\w+)"/,
    ({ line }, id, group) => [`remove member ${id} of ${group}; ${line}`],
  ],
  [
    /--allow-downtime accepts that/,
    ({ line }) => (line.includes('--allow-downtime') ? [] : [`${line} --allow-downtime`]),
  ],
  [
    /Fix the cause|[Ss]tart (?:these hosts|its other members|its members)|Bring them back|No route to host|connection was lost|does not answer|unfinished on|cannot leave that host out|start the members of|start at least/,
    ({ world, line }) => andRepeat(powerUps(world), withoutAbsences(line)),
  ],
  [/start its members, also on/, ({ world, line }) => andRepeat(mounts(world), line)],
  [
    /start its (?:other )?members/,
    ({ world, name, line }) => {
      const listed = hostsIn(fileOf(directory(world, name)))
      const isStopped = (host: Host): boolean =>
        listed.includes(host.name) &&
        memberDataIn(world, [host.name]).length > 0 &&
        Object.keys(host.enabled).some((unit) => isMemberUnit(unit) && !(unit in host.running))
      return andRepeat(
        eventOn(world, isStopped, (names) => `start the members on ${names}`),
        line,
      )
    },
  ],
  [/run "dledger-cli cluster join -e"/, ({ line }) => [`join the groups; ${line}`]],
  [/repeat the command without --broker-group/, ({ line }) => [line.replace(/ --broker-group \S+/, '')]],
  [
    /--allow-degraded continues/,
    ({ line }) => (line.includes('--allow-degraded') ? [] : [`${line} --allow-degraded`]),
  ],
  [/If its data is lost, fail over to the other site/, failOverToOtherSite],
  [/majority is permanently lost, see what a failover/, failOverAfterLostMajority],
  [
    /^(\w+)(?: still has a leader|: no member of the site can continue).*--broker-group selects/s,
    failOverOtherGroup,
  ],
  [/Only if that site is lost.*site failover/, ({ name }) => [`failover ${name} --to west`]],
  [/use "dledger restore"/, restore],
]

/** The next step after a failed command; `undefined` if its message gives no advice that applies. */
export function adviceAfter(world: World, outcome: Outcome): string | undefined {
  const reading = { world, outcome, line: outcome.command.line, name: outcome.command.directory }
  for (const [pattern, rule] of RULES) {
    const match = pattern.exec(outcome.error)
    const [step] = match === null ? [] : rule(reading, ...match.slice(1))
    if (step !== undefined) return step
  }
  return undefined
}

/** The events that bring all hosts back, and that do what the warnings say for that moment. */
export function powerUps(world: World): string[] {
  const isObsolete = (host: Host, { hosts, clusterIds, script = '' }: Warning): boolean =>
    hosts.includes(host.name) &&
    Object.keys(host.enabled).some(
      (unit) =>
        isMemberUnit(unit) &&
        script.split(' ').includes(unit) &&
        clusterIds.includes(
          host.disk[configIn(host.files[configPathOf(unit)] ?? '').data]?.data?.clusterId ?? '',
        ),
    )
  return [
    ...eventOn(
      world,
      ({ isOn, isGone }) => !isOn && !isGone,
      (names) => `power on ${names}`,
    ),
    ...eventOn(
      world,
      ({ isCutOff }) => isCutOff,
      (names) => `reconnect ${names}`,
    ),
    ...new Set(
      world.warnings.flatMap((warning) =>
        eventOn(
          world,
          (host) => isObsolete(host, warning),
          (names) => `on ${names} run ${warning.script}`,
        ),
      ),
    ),
  ]
}

function restore({ world, name }: Reading): string[] {
  const site = fileOf(directory(world, name)).hostSets[0].sites ? ' --site east' : ''
  return [`restore ${name} --from /backups${site}`]
}

/** The host is empty, and some member's log lists it under its present or its former address. */
function isReinstalled(world: World, host: string): boolean {
  const listed = memberDataIn(world)
    .flatMap(({ log }) => log.findLast(({ membership }) => membership)?.membership?.seats ?? [])
    .map(({ client }) => client.split(':')[0])
  const name = host.replace(/2$/, '')
  return (
    world.hosts[host]?.program === '' &&
    (!SPARE_HOSTS.includes(name) || listed.includes(name) || listed.includes(host))
  )
}

/** A host that the other deployment has taken over is replaced by one that has never been used. */
function replaceStagingHosts({ world, name, line }: Reading): string[] {
  const listed = hostsIn(fileOf(directory(world, name)))
  const spare = SPARE_HOSTS.filter((host) => !listed.includes(host) && !world.hosts[host]?.program)
  const edits = listed
    .filter((host) => hostNamed(world, host).owner === 'staging')
    .map((host, at) => `in ${name} replace ${host} with ${spare[at]}`)
  return andRepeat(edits, line)
}

/** A host whose address is gone gets its new one. */
function replaceFormerAddresses({ world, name, line, outcome }: Reading): string[] {
  const gone = hostsIn(fileOf(directory(world, name))).filter((host) => hostNamed(world, host).isGone)
  const edits = gone.map((host) => `in ${name} replace ${host} with ${host}2`)
  const starts = edits.length > 0 && outcome.error.includes('Start these hosts') ? powerUps(world) : []
  return andRepeat([...starts, ...edits], line)
}

function setAsideOutdated({ world, line }: Reading, path: string): string[] {
  const outdated = Object.values(world.hosts).filter(({ disk }) =>
    world.abandoned.includes(rootOf(disk[path]?.data?.clusterId ?? '')),
  )
  return andRepeat(
    outdated.map(({ name }) => `on ${name} set aside ${path}`),
    line,
  )
}

function withoutOutdated({ world, name, line }: Reading, group: string): string[] {
  const file = fileOf(directory(world, name))
  const isOutdated = ({ clusterId }: Data): boolean =>
    world.abandoned.includes(rootOf(clusterId)) ||
    dataIn(world).some((one) => supersedes(one.clusterId, clusterId))
  const outdated = hostsIn(file).filter((host) =>
    Object.values(hostNamed(world, host).disk).some(({ data }) => data?.group === group && isOutdated(data)),
  )
  const missedFailover = memberDataIn(world, outdated).some(
    ({ clusterId }) => !world.abandoned.includes(rootOf(clusterId)),
  )
  const [site] =
    Object.entries(file.hostSets[0].sites ?? {}).find(
      ([, hosts]) => hosts.filter((host) => outdated.includes(host)).length > (missedFailover ? 0 : 1),
    ) ?? []
  const flag = site === undefined ? `--without-host ${outdated.join(',')}` : `--without-site ${site}`
  const command = `${withoutAbsences(line)} ${flag}`
  if (outdated.length === 0) return []
  return [missedFailover ? [...powerUps(world), command, `return ${name}`].join('; ') : command]
}

/** The operator knows which cluster a restore has replaced first. */
function stopsOfOutdated(world: World, group: string): string[] {
  const members = membersIn(world).filter(({ data }) => data.group === group)
  const outdated = world.abandoned.find((id) => members.some(({ data }) => rootOf(data.clusterId) === id))
  const names = members.flatMap(({ data, host }) => (rootOf(data.clusterId) === outdated ? host.name : []))
  return names.length === 0 ? [] : [`on ${names.join(',')} run systemctl stop ${unitOf(group)}`]
}

/** Also starts the units that are not enabled. */
function startMembersWithData({ world, name, line }: Reading, group: string): string[] {
  const listed = hostsIn(fileOf(directory(world, name)))
  const isStopped = (host: Host): boolean =>
    listed.includes(host.name) &&
    !(unitOf(group) in host.running) &&
    memberDataIn(world, [host.name]).some((data) => data.group === group)
  return andRepeat(
    eventOn(world, isStopped, (names) => `on ${names} run systemctl start ${unitOf(group)}`),
    line,
  )
}

function unitOf(group: string): string {
  return group === 'g0' ? 'dledger-broker' : `dledger-broker@${group}`
}

function failOverOtherGroup({ world, name, line, outcome }: Reading, refused: string): string[] {
  const { to = '', 'broker-group': selected } = outcome.command.flags
  const hosts = fileOf(directory(world, name)).hostSets[0].sites?.[to] ?? []
  const other = memberDataIn(world, hosts).find(({ group }) => group !== refused)
  const isUp = hosts.some((host) => answers(hostNamed(world, host)))
  return other && isUp && selected === undefined ? [`${line} --broker-group ${other.group}`] : []
}

function failOverToOtherSite({ world, name, outcome }: Reading): string[] {
  const site = outcome.command.flags.to === 'east' ? 'west' : 'east'
  const hosts = fileOf(directory(world, name)).hostSets[0].sites?.[site] ?? []
  const hasData = hosts.some((host) => Object.values(hostNamed(world, host).disk).some(({ data }) => data))
  return hasData ? [`failover ${name} --to ${site}`] : []
}

/** Applies if, by the longest log of a group, the voters that have data are no majority. */
function failOverAfterLostMajority({ world, name }: Reading): string[] {
  const isLost = world.backups.some(({ group }) => {
    const members = membersIn(world).filter(({ data }) => data.group === group)
    const [newest] = members.toSorted((a, b) => b.data.log.length - a.data.log.length)
    const ids = memberDataIn(world).flatMap((data) => (data.group === group ? data.memberId : []))
    const quorums = newest === undefined ? [] : quorumsOf(membershipOf(newest))
    return quorums.some((voters) => 2 * voters.filter((id) => ids.includes(id)).length <= voters.length)
  })
  // The reports of the two failovers show which site has the log of every group.
  const copiesAt = (hosts: readonly string[]): number =>
    Math.min(
      ...memberDataIn(world).map(
        ({ group }) =>
          memberDataIn(world, hosts).filter((one) => one.group === group && one.log.length > 0).length,
      ),
    )
  const sites = Object.entries(fileOf(directory(world, name)).hostSets[0].sites ?? {})
  const [[site] = []] = sites.toSorted(([, a], [, b]) => copiesAt(b) - copiesAt(a))
  return isLost && site !== undefined ? [`failover ${name} --to ${site}`] : []
}

/** Puts back the hosts whose members were to be replaced by ones that the group has not admitted. */
function undoReplacements({ world, name, line }: Reading): string[] {
  const hosts = hostsIn(fileOf(directory(world, name)))
  const dataOn = ({ disk }: Host): Data[] => Object.values(disk).flatMap(({ data }) => data ?? [])
  const isMember = (host: Host): boolean =>
    dataOn(host).some(({ owner, members }) => owner === 'production' && members.length > 0)
  const added = hosts.filter((host) => !isMember(hostNamed(world, host)))
  const former = Object.values(world.hosts).filter((host) => isMember(host) && !hosts.includes(host.name))
  if (added.length === 0 || added.length !== former.length) return []
  return [`in ${name} replace ${added.join(',')} with ${former.map((host) => host.name).join(',')}; ${line}`]
}

/** Only a failover that has changed data must be finished. */
function stopFormerSite({ world, name, line }: Reading): string[] {
  // `status` shows the members of a site also if the file has an edit that was not deployed.
  const running = membersIn(world).filter((member) =>
    membershipOf(member).seats.some(({ id, site }) => id === member.data.memberId && site === 'east'),
  )
  const listed = fileOf(directory(world, name)).hostSets[0].sites?.['east'] ?? []
  const east = new Set([...listed, ...running.map(({ host }) => host.name)])
  const stop = `on ${[...east].join(',')} run systemctl stop dledger-broker dledger-broker@g1`
  return andRepeat(dataIn(world).some(({ failovers }) => failovers.length > 0) ? [stop] : [], line)
}

function mounts(world: World): string[] {
  return eventOn(
    world,
    ({ isMounted }) => !isMounted,
    (names) => `reboot ${names} with the disk`,
  )
}

function eventOn(
  { hosts }: World,
  matches: (host: Host) => boolean,
  event: (names: string) => string,
): string[] {
  const names = Object.values(hosts)
    .filter(matches)
    .map(({ name }) => name)
  return names.length === 0 ? [] : [event(names.join(','))]
}

function andRepeat(events: readonly string[], line: string): string[] {
  return events.length === 0 ? [] : [[...events, line].join('; ')]
}

function withoutAbsences(line: string): string {
  return line.startsWith('restore')
    ? line.replace(/ --without-host \S+/, '')
    : line.replace(/ --without-(?:host|site) \S+/g, '')
}

function withoutLostSite({ world, name, line }: Reading): string[] {
  const sites = Object.entries(fileOf(directory(world, name)).hostSets[0].sites ?? {})
  const lost = sites.filter(([, hosts]) => hosts.every((host) => !answers(hostNamed(world, host))))
  const [[site] = []] = lost
  return lost.length !== 1 || line.includes(`--site ${site}`) || line.includes('--without')
    ? []
    : [`${line} --without-site ${site}`]
}
