/** Merges the states of two sites that no command can tell apart. */
import { createHash } from 'node:crypto'
import { supersedes } from '../../../../src/dledger/membership/cluster-lineage.ts'
import type { Failover } from '../../../../src/dledger/membership/failover-history.ts'
import { type DeploymentRecord, RECORD_FILE } from '../../../../src/ops/record/deployment-record.ts'
import { memberDataIn, savedMessages } from '../messages.ts'
import { joinedOf } from '../replication.ts'
import { configIn, isMemberUnit } from '../units.ts'
import type { Data, Entry, World } from '../world.ts'
import { isLinkCut, sitesOf } from './link.ts'

const CLUSTER_ID = /\w+-[\da-f]{8}(?:\.r\d+-[\da-f]{8})?/g

/**
 * The commands only compare epochs and the serial numbers of records, so each is replaced by its rank. Of the entries that all
 * members share, only the last membership and the last list of groups remain, and indexes and terms count from their end.
 */
export function siteFingerprintOf(world: World): string {
  const { chosen, isDisturbed } = sitesOf(world)
  const all = memberDataIn(world)
  const saved = new Set(savedMessages(world))
  const groups = [...new Set(all.map(({ group }) => group))].sort()
  const lostFiles = Object.values(world.directories).map(({ files }) =>
    Object.entries(files).filter(
      ([path]) =>
        path.endsWith('.saved') && all.some(({ clusterId }) => path.endsWith(`-${clusterId}.saved`)),
    ),
  )
  const state = [
    isLinkCut(world),
    isDisturbed,
    groups.map((group) => [
      chosen[group],
      groupState(
        all.filter((one) => one.group === group),
        saved,
      ),
    ]),
    Object.values(world.hosts).map(({ isOn, disk, files, running, enabled, pending }) => [
      isOn,
      Object.values(disk).map(({ data }) => data?.memberId),
      Object.keys(files).map((path) => (/\/member[^/]*\.yaml$/.test(path) ? configIn(files[path] ?? '') : 0)),
      Object.entries(running)
        .flatMap(([unit, { isLeader }]) => (isMemberUnit(unit) ? `${unit} ${isLeader}` : []))
        .sort(),
      Object.keys(enabled).length,
      Object.keys(pending),
    ]),
    recordsOf(world),
    lostFiles,
  ]
  const text = JSON.stringify(state)
  const ids = [...new Set(text.match(CLUSTER_ID))]
  const rankOf = (id: string): string =>
    `#${ids.indexOf(id)}>${ids.filter((other) => supersedes(id, other)).length}`
  const ranks = new Map(ids.map((id) => [id, rankOf(id)]))
  return createHash('sha1')
    .update(text.replace(CLUSTER_ID, (id) => ranks.get(id) ?? id))
    .digest('base64')
}

/** `members` are those of one group. */
function groupState(members: readonly Data[], saved: ReadonlySet<number>): unknown {
  const firstLog = members[0]?.log ?? []
  const filled = members.filter(({ log }) => log.length > 0)
  const shared = firstLog.findLastIndex((entry, at) => filled.every(({ log }) => log[at] === entry)) + 1
  const baseTerm = firstLog[shared - 1]?.term ?? 0
  const [entries, folders] = [[] as Entry[], members.map(({ folderId }) => folderId)]
  const entryState = (entry: Entry): unknown => {
    if (entries.includes(entry)) return [entries.indexOf(entry)]
    entries.push(entry)
    return [entry.term - baseTerm, entry.membership, entry.message && saved.has(entry.message)]
  }
  const forkState = ({ formerClusterId, clusterId, sourceId, log, term, details }: Failover): unknown => [
    formerClusterId,
    clusterId,
    sourceId,
    Math.max(-1, log.lastIndex - shared),
    term - baseTerm,
    details,
  ]
  // A fork matters only while some member is on another side of it.
  const isOpen = ({ clusterId }: Failover): boolean =>
    filled.some((one) => !one.failovers.some((followed) => followed.clusterId === clusterId))
  const state = [
    firstLog.slice(0, shared).findLast(({ membership }) => membership)?.membership,
    members.map((data) => [
      data.clusterId,
      data.fenced,
      data.term - baseTerm,
      data.log.length - (data.commitIndex ?? data.log.length),
      Object.entries(data.peers).map(([id, folder]) => [id, folders.indexOf(folder)]),
      data.log.length === 0 ? 'empty' : data.log.slice(shared).map(entryState),
      data.log.some(({ membership }, at) => membership && at >= (data.foundedAt ?? 0)),
      joinedOf(data).map(({ clusterId }) => clusterId),
      data.failovers.filter(isOpen).map(forkState),
      data.failovers.length > 0,
    ]),
  ]
  return JSON.stringify(state).replace(
    /"folderId":"?(\d+)/g,
    (_, id) => `folder ${folders.indexOf(Number(id))}`,
  )
}

/** The newest record is the one that counts, so the order of the copies matters, and what each lists as unfinished. */
function recordsOf({ hosts, directories }: World): unknown {
  const records = [
    ...Object.values(hosts).map(({ record }) => record),
    ...Object.values(directories).map(({ files }) => files[RECORD_FILE]),
  ].map((text) => JSON.parse(text ?? '{}') as Partial<DeploymentRecord>)
  const hasUnfinished = records.some(({ unfinished = {} }) => Object.keys(unfinished).length > 0)
  return records.map(({ revision, serial = 0, unfinished }) => [
    revision,
    unfinished,
    hasUnfinished && records.filter((other) => (other.serial ?? 0) < serial).length,
  ])
}
