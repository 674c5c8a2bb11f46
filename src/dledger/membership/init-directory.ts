/** Creates the data directory of a founding member, so that its configuration needs no `bootstrap`. */
import { BrokerError } from '../../base/errors.ts'
import type { Clock, Disk, Logger } from '../../base/ports.ts'
import { IDENTITY_PATH } from '../../base/identity-path.ts'
import { type IdentityExpected, IdentityStore } from './identity-store.ts'
import { LogStore } from '../log/log-store.ts'
import { MetaStore } from '../log/files/meta-store.ts'

export interface NewMember {
  readonly disk: Disk
  readonly clock: Clock
  readonly logger: Logger
  readonly segmentBytes: number
  readonly identity: IdentityExpected
  /** Must never be reused. */
  readonly folderId: string
}

/**
 * Writes an empty log, the vote and last the identity, so it can be repeated after a crash. Throws FOLDER_REFUSED when
 * the directory holds an identity, a vote or a log.
 */
export async function initDirectory(member: NewMember): Promise<void> {
  const { disk, clock, logger, segmentBytes, identity, folderId } = member
  if ((await disk.list('.')).includes(IDENTITY_PATH)) {
    throw new BrokerError(
      'FOLDER_REFUSED',
      'The data directory already holds a member; it is initialized only once.',
    )
  }
  await (await MetaStore.open(disk, { create: true }, logger)).close()
  await (await LogStore.open(disk, { clock, create: true, segmentBytes }, logger)).close()
  await IdentityStore.create(disk, identity, folderId)
}
