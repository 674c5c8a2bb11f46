/** Saves the logs of the simulated groups, and implements `BackupSource` on them. */
import { BrokerError } from '../../../src/base/errors.ts'
import type { BackupSource } from '../../../src/ops/restore/backup-point.ts'
import { type Leader, membershipOf } from './replication.ts'
import type { Owner, World } from './world.ts'

export const SEGMENT_BYTES = 2 ** 26

export function backUp({ backups }: World, leader: Leader): void {
  const { owner, group, log } = leader.data
  backups.push({ owner, group, log, voters: membershipOf(leader).seats.filter(({ isVoter }) => isVoter) })
}

export function newestBackup({ backups }: World, owner: Owner, group: string): number {
  return backups.findLastIndex((one) => one.owner === owner && one.group === group)
}

/** The bytes of a backup are its id. */
export function simulatedBackups(world: World, owner: Owner): BackupSource {
  return {
    find(group) {
      const id = newestBackup(world, owner, group)
      if (id < 0) return Promise.reject(new BrokerError('INCOMPLETE', `there is no backup of ${group}`))
      return Promise.resolve({
        group,
        backup: String(id),
        savedAtMs: id,
        segmentBytes: SEGMENT_BYTES,
        bytes: 2 ** 20,
      })
    },
    verify: () => Promise.resolve(),
    export: ({ backup }, output) => Promise.resolve(output.write(backup)),
  }
}
