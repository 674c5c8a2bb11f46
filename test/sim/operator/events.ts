/** What the operator and the hardware do between commands. Each event is a sentence, so a sequence can be printed and replayed. */
import { parseRecord, RECORD_FILE } from '../../../src/ops/record/deployment-record.ts'
import { MOUNT_DROP_IN } from '../../../src/ops/deploy/observe.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { FOUNDED_FILE } from '../../../src/ops/deploy/founded-record.ts'
import { hostsIn as hostsInRecord } from '../../../src/ops/record/own-record.ts'
import { backUp } from './backups.ts'
import { join } from './cluster.ts'
import { edit, fileOf, firstFile, hostsIn, replaceHosts } from './edits.ts'
import { forgiveDestroyed, send } from './messages.ts'
import { append, changeSeats, joinedOf, settle } from './replication.ts'
import { Session } from './session.ts'
import { SITE_EVENTS } from './sites/events.ts'
import { boot, configIn, configPathOf, disableUnit, isMemberUnit, powerOff, startUnit } from './units.ts'
import {
  answers,
  copyOf,
  emptyWorld,
  SPARE_HOSTS,
  type Host,
  hostNamed,
  setAside,
  type Workspace,
  type World,
} from './world.ts'
import { setLink } from './sites/link.ts'

export type Event = (world: World, ...words: string[]) => void

const EVENTS: readonly (readonly [RegExp, Event])[] = [
  ...SITE_EVENTS,
  [/^give each site a copy of (\w+)$/, shareDirectory],
  [/^create (\w+) for (\S+)(?: and (\S+))?$/, create],
  [/^copy (\w+) to (\w+)$/, (world, from, to) => (world.directories[to] = copyOf(directory(world, from)))],
  [/^lose (\w+)$/, (world, name) => destroy(world, () => (directory(world, name).files = {}))],
  [
    /^in (\w+) raise (\w+)$/,
    (world, name, key) =>
      edit(
        directory(world, name),
        ({ settings: { retention } }) => (retention[key] = (retention[key] ?? 0) + 1),
      ),
  ],
  [
    /^in (\w+) replace (\S+) with (\S+)$/,
    (world, name, old, fresh) =>
      edit(directory(world, name), (file) => replaceHosts(file, old.split(','), fresh.split(','))),
  ],
  [
    /^in (\w+) add (\w+)$/,
    (world, name, group) =>
      edit(directory(world, name), ({ hostSets }) => hostSets[0].groups.push({ name: group })),
  ],
  [
    /^in (\w+) (remove|restore) the name servers$/,
    (world, name, verb) =>
      edit(directory(world, name), (file) => {
        if (verb === 'remove') file.nameServers = []
        else delete file.nameServers
      }),
  ],
  [/^in (\w+) replace the hosts (\S+)$/, replaceLost],
  [
    /^in (\w+) list (\S+)$/,
    (world, name, hosts) =>
      edit(directory(world, name), ({ hostSets: [set] }) =>
        (set.hosts ?? set.sites['east'])?.push(...hosts.split(',')),
      ),
  ],
  [
    /^in (\w+) drop site (\w+)$/,
    (world, name, site) => edit(directory(world, name), ({ hostSets: [set] }) => delete set.sites?.[site]),
  ],
  [
    /^in (\w+) drop (\w+)$/,
    (world, name, group) =>
      edit(directory(world, name), ({ hostSets: [{ groups }] }) =>
        groups.splice(
          groups.findIndex((one) => one.name === group),
          1,
        ),
      ),
  ],
  [
    /^in (\w+) write the file of (\w+)$/,
    (world, name, other) =>
      (directory(world, name).files['deployment.yaml'] =
        directory(world, other).files['deployment.yaml'] ?? ''),
  ],
  [/^in (\w+) undo the additions$/, undoAdditions],
  [/^remove the group (\w+)$/, removeGroup],
  [/^join the groups$/, joinByHand],
  [/^upgrade the workstation$/, (world) => (world.version = `${Number.parseInt(world.version) + 1}.0.0`)],
  [/^leave everything as 0\.3\.0 does$/, forgetRecords],
  [/^send$/, send],
  [/^back up$/, (world) => settle(world).forEach((leader) => backUp(world, leader))],
  [/^power off (\S+)$/, onHosts((_, host) => powerOff(host))],
  [/^power on (\S+)$/, onHosts((world, host) => host.isOn || host.isGone === true || boot(world, host))],
  [/^bring back (\S+)$/, (world, names) => bringBack(world, names.split(','))],
  [/^repair the hardware$/, (world) => bringBack(world, Object.keys(world.hosts))],
  [
    /^mount the disk of (\S+)$/,
    onHosts((world, host) => host.isMounted || !host.isOn || boot(world, host, true)),
  ],
  [/^readdress (\S+) by hand$/, onHosts(readdressByHand)],
  [/^cut off (\S+)$/, onHosts((_, host) => (host.isCutOff = true))],
  [/^reconnect (\S+)$/, onHosts((_, host) => (host.isCutOff = false))],
  [/^reboot (\S+) without the disk$/, onHosts((world, host) => boot(world, host, false))],
  [/^reboot (\S+) with the disk$/, onHosts((world, host) => boot(world, host, true))],
  [
    /^replace the disk of (\S+)$/,
    onHosts((world, host) => destroy(world, () => boot(world, Object.assign(host, { disk: {} }), true))),
  ],
  [/^reinstall (\S+)$/, onHosts(reinstall)],
  [/^renumber (\S+)$/, onHosts(renumber)],
  [
    /^start the members on (\S+)$/,
    onHosts((world, host) => memberUnits(host).forEach((unit) => startUnit(world, host, unit))),
  ],
  [
    /^on (\S+) run (systemctl .*)$/,
    (world, names, script) => onHosts((_, host) => systemctl(world, host, script))(world, names),
  ],
  [/^on (\w+) set aside (\S+)$/, setAsideByHand],
  [/^remove member (\d+) of (\w+)$/, removeMember],
]

/** Returns false if `sentence` is no event. */
export function happen(world: World, sentence: string): boolean {
  for (const [pattern, event] of EVENTS) {
    const match = pattern.exec(sentence)
    if (match === null) continue
    event(world, ...match.slice(1))
    settle(world)
    return true
  }
  return false
}

export function directory({ directories }: World, name: string): Workspace {
  return (directories[name] ??= { owner: 'production', files: {} })
}

function onHosts(change: (world: World, host: Host) => unknown): Event {
  return (world, names) => {
    for (const name of names.split(',')) change(world, hostNamed(world, name))
  }
}

function create(world: World, name: string, east: string, west?: string): void {
  const hosts =
    west === undefined
      ? { hosts: east.split(',') }
      : { sites: { east: east.split(','), west: west.split(',') } }
  const owner = name === 'staging' ? name : 'production'
  world.directories[name] = { owner, files: { 'deployment.yaml': firstFile(hosts) } }
}

function shareDirectory(world: World, name: string): void {
  const hosts = fileOf(directory(world, name)).hostSets[0].sites ?? {}
  for (const site of Object.keys(hosts)) world.directories[site] = copyOf(directory(world, name))
  delete world.directories[name]
  world.sites = { hosts, here: 'east', chosen: {}, isDisturbed: false }
}

/** The operator also runs on each host what a warning has said to run when it returns. */
function bringBack(world: World, names: readonly string[]): void {
  const hosts = names.map((name) => hostNamed(world, name)).filter(({ isGone }) => !isGone)
  if (world.sites !== undefined && hosts.some(({ isCutOff }) => isCutOff)) setLink(world, 'up')
  for (const host of hosts) {
    host.isCutOff = false
    if (!host.isOn) boot(world, host)
    for (const script of world.scripts[host.name] ?? []) systemctl(world, host, script)
    delete world.scripts[host.name]
  }
}

/** A machine that was renumbered gets its new address, and a new machine takes the place of any other. */
function replaceLost(world: World, name: string, names: string): void {
  const listed = Object.values(world.directories).flatMap((one) =>
    fileOf(one) === null ? [] : hostsIn(fileOf(one)),
  )
  const spare = SPARE_HOSTS.filter(
    (host) => !listed.includes(host) && !world.hosts[host]?.program && !world.hosts[host]?.isGone,
  )
  const lost = names.split(',')
  const fresh = lost.map((host, at) => (hostNamed(world, host).isGone ? `${host}2` : (spare[at] ?? host)))
  edit(directory(world, name), (file) => replaceHosts(file, lost, fresh))
}

/** "Changing addresses" in the manual: the configurations get the new address, the members restart, and a leader records it. */
function readdressByHand(world: World, moved: Host): void {
  const renamed = (text: string): string =>
    text.replaceAll(new RegExp(`\\b${moved.name.slice(0, -1)}:(?=\\d)`, 'g'), `${moved.name}:`)
  for (const host of Object.values(world.hosts).filter(answers)) {
    for (const [path, text] of Object.entries(host.files)) host.files[path] = renamed(text)
    boot(world, host)
  }
  for (const leader of settle(world))
    changeSeats(leader, (seats) =>
      seats.map((one) => ({ ...one, client: renamed(one.client), peer: renamed(one.peer) })),
    )
}

/** The host reboots with a new address, which is its name with a 2. */
function renumber(world: World, host: Host): void {
  const name = `${host.name}2`
  world.hosts[name] = { ...host, name }
  world.hosts[host.name] = { ...hostNamed(emptyWorld(), host.name), isOn: false, isGone: true }
  boot(world, hostNamed(world, name))
}

/** A setting that no host has any more cannot be taken back. */
function reinstall(world: World, { name }: Host): void {
  destroy(world, () => delete world.hosts[name])
  const texts = Object.values(world.hosts).flatMap(({ files, record = '' }) => [
    record,
    ...Object.values(files),
  ])
  for (const [setting, value] of Object.entries(world.settings))
    if (!texts.some((text) => text.includes(`${setting.split(' ')[1]}: ${value}`)))
      delete world.settings[setting]
}

/** Takes back the new hosts and groups that no deploy has recorded, but not the new addresses. */
function undoAdditions(world: World, name: string): void {
  const workspace = directory(world, name)
  const record = workspace.files[RECORD_FILE]
  const installed = Object.keys(workspace.files).flatMap(
    (path) => /^(\w+)\/member\.yaml$/.exec(path)?.[1] ?? [],
  )
  const former = record === undefined ? installed.toSorted() : hostsInRecord(parseRecord(record, RECORD_FILE))
  edit(workspace, (file) => {
    const hosts = hostsIn(file)
    const kept = hosts.map((host, at) =>
      hostNamed(world, host).program === '' ? (former[at] ?? host) : host,
    )
    replaceHosts(
      file,
      hosts,
      kept.map((host) => (hostNamed(world, host).isGone ? `${host}2` : host)),
    )
    if (workspace.files[FOUNDED_FILE]?.includes('g1') !== true) file.hostSets[0].groups.splice(1)
  })
}

/** `dledger-cli cluster join`, with the newest cluster of each group. */
function joinByHand(world: World): void {
  const leaders = settle(world)
    .filter(({ data }) => data.owner === 'production')
    .toSorted((a, b) => a.data.folderId - b.data.folderId)
  const targets = new Map(leaders.map(({ data, address }) => [data.group, [address.client]]))
  try {
    join(new Session(world, 'production', undefined), [...targets.values()])
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
  }
}

function removeGroup(world: World, name: string): void {
  for (const leader of settle(world).filter(({ data }) => data.owner === 'production'))
    append(leader, { joined: joinedOf(leader.data).filter((one) => one.name !== name) })
}

function destroy(world: World, destruction: () => unknown): void {
  destruction()
  forgiveDestroyed(world)
}

/** That version keeps no record and no drop-in, and has the journal of a restore only in the directory that began it. */
function forgetRecords(world: World): void {
  for (const host of Object.values(world.hosts)) {
    host.record = undefined
    for (const path of Object.keys(host.files)) if (path.endsWith(MOUNT_DROP_IN)) delete host.files[path]
  }
  for (const { files } of Object.values(world.directories)) {
    const text = files[RECORD_FILE]
    const journal = text === undefined ? undefined : parseRecord(text, RECORD_FILE).unfinished.restore
    if (journal !== undefined) files['unfinished-restore.json'] = JSON.stringify(journal)
    delete files[RECORD_FILE]
  }
  // Without a record, nothing shows which of two files is the newer one.
  world.settings = {}
}

/** `script` is calls of `start`, `stop` and `disable`, joined by `&&`. */
function systemctl(world: World, host: Host, script: string): void {
  for (const [, verb, ...words] of script.split(' && ').map((call) => call.split(' ')))
    for (const unit of words) {
      if (verb === 'start') startUnit(world, host, unit)
      else if (verb === 'enable') host.enabled[unit] = true
      else if (verb === 'stop') delete host.running[unit]
      else if (words.includes('--now')) disableUnit(host, unit)
      else delete host.enabled[unit]
    }
}

function memberUnits({ enabled }: Host): string[] {
  return Object.keys(enabled).filter(isMemberUnit)
}

function setAsideByHand(world: World, name: string, path: string): void {
  const host = hostNamed(world, name)
  for (const unit of Object.keys(host.running).filter(isMemberUnit))
    if (configIn(host.files[configPathOf(unit)] ?? '').data === path) delete host.running[unit]
  setAside(world, host, path)
}

function removeMember(world: World, id: string, group: string): void {
  const leader = settle(world).find(({ data }) => data.owner === 'production' && data.group === group)
  if (leader !== undefined) changeSeats(leader, (seats) => seats.filter((seat) => seat.id !== Number(id)))
}
