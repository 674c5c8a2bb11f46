/** Decides what a restore does with each group and with the present data on each host. */
import { z } from 'zod'
import { parseBrokerConfig } from '../../config/config-file.ts'
import { allHostsOf, dataDirectoryOf, type HostSet, type Group } from '../deployment/host-set.ts'
import { DEPLOYMENT_FILE } from '../deployment/deployment-file.ts'
import { memberConfig } from '../deployment/host-files.ts'
import { bytesText } from '../format.ts'
import { refuse } from '../deploy/plan-group.ts'
import { type Point, POINT } from './backup-source.ts'
import { asidePathOf, COPY, type Copy, COPY_DAYS, type Room } from './data-scripts.ts'

/** The old data stays only if this multiple of the needed space is free, so that the restored group can grow. */
const HEADROOM = 1.25

export const GROUP_PLAN = POINT.extend({
  /** New, so that old and restored members reject each other. A member that has this id is restored. */
  clusterId: z.string().regex(/^[\w.@-]+$/),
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
  readonly rooms: ReadonlyMap<string, Room>
}

/** Throws ILLEGAL_OPERATION if a member could not take its backup. The groups of a host are assumed to share a disk. */
export function planRestore(surveys: readonly Survey[]): GroupPlan[] {
  return surveys.map(({ set, group, point, clusterId, rooms }) => {
    const neighbors = surveys.filter((other) => other.set === set)
    const restoredBytes = neighbors.reduce((sum, other) => sum + other.point.bytes, 0)
    const oldData: GroupPlan['oldData'] = {}
    for (const [host, { freeBytes, usedBytes, asideFreeBytes }] of rooms) {
      const { log } = parseBrokerConfig(
        memberConfig({ ...set, hosts: allHostsOf(set) }, group, host),
        DEPLOYMENT_FILE,
      )
      if (log.segmentBytes !== point.segmentBytes)
        refuse(
          `the backup of ${group.name} needs the setting log.segmentBytes: ${point.segmentBytes} in ${DEPLOYMENT_FILE}`,
        )
      const roomBytes = neighbors.reduce(
        (sum, other) => sum + (other.rooms.get(host)?.usedBytes ?? 0),
        freeBytes,
      )
      const earlier = neighbors.flatMap((other) =>
        (other.rooms.get(host)?.copies ?? []).map((copy) => ({
          ...copy,
          text: copyText(set, other.group.name, copy),
        })),
      )
      const hints = earlier.map(({ text }) => `\n  To make room, delete ${text}.`).join('')
      if (roomBytes < restoredBytes)
        refuse(
          `${host} has room for ${bytesText(roomBytes)}, but its backups need ${bytesText(restoredBytes)}${hints}`,
        )
      const expiredBytes = earlier.reduce((sum, { bytes, isExpired }) => sum + (isExpired ? bytes : 0), 0)
      const fits =
        asideFreeBytes + expiredBytes >= HEADROOM * (restoredBytes + set.groups.length * log.diskReserveBytes)
      oldData[host] = usedBytes === 0 ? 'none' : fits ? 'kept' : 'deleted'
    }
    const copies = Object.fromEntries([...rooms].map(([host, room]) => [host, [...room.copies]]))
    return { ...point, clusterId, oldData, copies }
  })
}

export function planText(
  set: HostSet,
  { group, savedAtMs, bytes, clusterId, oldData, copies }: GroupPlan,
): string {
  const fates = {
    none: 'has no data',
    kept: `keeps its present data in ${asidePathOf(dataDirectoryOf(set, group), clusterId)}`,
    deleted: 'DELETES its present data, because the disk has no room for both',
  }
  return [
    `Restore ${group} to ${new Date(savedAtMs).toISOString()} (${bytesText(bytes)}):`,
    ...Object.entries(oldData).flatMap(([host, fate]) => [
      `  ${host} ${fates[fate]}${set.hosts.includes(host) ? '' : ', and stays stopped until deploy makes it a standby'}`,
      ...(copies[host] ?? []).map((copy) =>
        copy.isExpired
          ? `  ${host} DELETES ${copyText(set, group, copy)}, which is over ${COPY_DAYS} days old`
          : `  ${host} keeps ${copyText(set, group, copy)}${fate === 'deleted' ? ': delete it first to make room' : ''}`,
      ),
    ]),
  ].join('\n')
}

function copyText(set: HostSet, group: string, { name, bytes }: Copy): string {
  return `${dataDirectoryOf(set, group)}/${name} (${bytesText(bytes)}, from an earlier restore)`
}
