/** Decides what a restore does with each group and with the present data on each host. */
import { z } from 'zod'
import { parseBrokerConfig } from '../../config/config-file.ts'
import type { BrokerConfig } from '../../config/config.ts'
import { withoutRemovedLines } from '../../config/removed-keys.ts'
import { expiryWarning } from '../backup/expiry-warning.ts'
import { allHostsOf, dataDirectoryOf, type HostSet, type Group } from '../deployment/host-set.ts'
import { DEPLOYMENT_FILE } from '../deployment/deployment-file.ts'
import { memberConfig } from '../deployment/host-files.ts'
import { bytesText } from '../format.ts'
import { type Intent, reject } from '../situation/admit.ts'
import { type Point, POINT } from './backup-point.ts'
import { COPY, type Copy, type Room } from './data-scripts.ts'

/** The old data stays only if this multiple of the needed space is free, so that the restored group can grow. */
const HEADROOM = 1.25

export const GROUP_PLAN = POINT.extend({
  /** New, so that old and restored members reject each other. A member that has this id is restored. */
  clusterId: z.string().regex(/^[\w.@-]+$/),
  /** For each host that is not restored yet, what was planned for its data. */
  oldData: z.record(z.string(), z.enum(['none', 'kept', 'deleted'])),
  copies: z.record(z.string(), z.array(COPY)),
})
export type GroupPlan = z.output<typeof GROUP_PLAN>

export interface Target {
  /** With the hosts of one site, which get the backup. */
  readonly set: HostSet
  readonly group: Group
  /** The hosts of the other site. They are emptied, and `deploy` adds them as standbys again. */
  readonly standbyHosts: readonly string[]
}

export interface Survey extends Target {
  readonly point: Point
  readonly clusterId: string
  /** The hosts that are not restored yet. */
  readonly rooms: ReadonlyMap<string, Room>
}

/**
 * Plans the hosts of `survey.rooms`. The groups of a host are assumed to share a disk. Throws `AdvisedError` if a member
 * could not take its backup, or could only without its present data and `mayDelete` is false.
 */
export function planRestore(
  intent: Intent,
  survey: Survey,
  all: readonly Survey[],
  mayDelete: boolean,
): GroupPlan {
  const { set, group, point, clusterId, rooms } = survey
  const oldData: GroupPlan['oldData'] = {}
  for (const [host, { freeBytes, usedBytes }] of rooms) {
    const { log } = configOf(survey, host)
    if (log.segmentBytes !== point.segmentBytes) {
      const fact = `the backup of ${group.name} needs the setting log.segmentBytes: ${point.segmentBytes} in ${DEPLOYMENT_FILE}`
      reject(intent, { host: { is: 'unfit', fact } })
    }
    const neighbors = all.flatMap((other) => {
      const room = other.rooms.get(host)
      return room === undefined
        ? []
        : [{ ...room, group: other.group.name, restoredBytes: other.point.bytes }]
    })
    const restoredBytes = neighbors.reduce((sum, other) => sum + other.restoredBytes, 0)
    const roomBytes = neighbors.reduce((sum, other) => sum + other.usedBytes, freeBytes)
    const hints = neighbors
      .flatMap((other) =>
        other.copies.map(
          (copy) =>
            `\n  To make room, run "dledger-cli data delete ${pathOf(set, other.group, copy)}" on ${host} (${bytesText(copy.bytes)}).`,
        ),
      )
      .join('')
    if (roomBytes < restoredBytes) {
      const fact = `${host} has room for ${bytesText(roomBytes)}, but its backups need ${bytesText(restoredBytes)}${hints}`
      reject(intent, { plan: { is: 'no-room', fact, hosts: [host] } })
    }
    const neededBytes = HEADROOM * (restoredBytes + set.groups.length * log.diskReserveBytes)
    oldData[host] = usedBytes === 0 ? 'none' : freeBytes >= neededBytes ? 'kept' : 'deleted'
    if (oldData[host] === 'deleted' && !mayDelete) {
      const fact = `${host} has ${bytesText(freeBytes)} free, but needs ${bytesText(neededBytes)} to keep the present data of ${group.name} beside the backup.${hints}`
      reject(intent, { plan: { is: 'no-room', fact, hosts: [host], flags: { 'delete-present-data': true } } })
    }
  }
  const copies = Object.fromEntries([...rooms].map(([host, room]) => [host, [...room.copies]]))
  return { ...point, clusterId, oldData, copies }
}

export function planText(
  set: HostSet,
  { group, savedAtMs, file, bytes, clusterId, oldData, copies }: GroupPlan,
): string {
  const fates = {
    none: 'has no data',
    kept: `keeps its present data in ${dataDirectoryOf(set, group)}/before-${clusterId}-*`,
    deleted: 'DELETES its present data, because the disk has no room for both',
  }
  return [
    `Restore ${group} to ${new Date(savedAtMs).toISOString()} (${bytesText(bytes)})${file === undefined ? '' : ` from ${file}`}:`,
    ...Object.entries(oldData).flatMap(([host, fate]) => [
      `  ${host} ${fates[fate]}${set.hosts.includes(host) ? '' : ', and stays stopped until deploy makes it a standby'}`,
      ...(copies[host] ?? []).map(
        (copy) => `  ${host} keeps ${pathOf(set, group, copy)} (${bytesText(copy.bytes)}, set aside earlier)`,
      ),
    ]),
    ...(Object.keys(oldData).length === 0 ? ['  No data is left to restore.'] : []),
  ].join('\n')
}

/** One warning at most, from the first host whose retention the backup exceeds. */
export function expiryWarnings(target: Pick<Target, 'set' | 'group'>, point: Point, nowMs: number): string[] {
  return target.set.hosts
    .flatMap((host) => expiryWarning(point, configOf(target, host).retention, DEPLOYMENT_FILE, nowMs) ?? [])
    .slice(0, 1)
}

function configOf({ set, group }: Pick<Target, 'set' | 'group'>, host: string): BrokerConfig {
  const text = memberConfig({ ...set, hosts: allHostsOf(set) }, group, host)
  return parseBrokerConfig(withoutRemovedLines(text), DEPLOYMENT_FILE)
}

function pathOf(set: HostSet, group: string, { name }: Copy): string {
  return `${dataDirectoryOf(set, group)}/${name}`
}
