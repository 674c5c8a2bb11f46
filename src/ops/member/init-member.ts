/** `member init`: creates the data directory of a founding member. */
import { randomUUID } from 'node:crypto'
import type { BrokerConfig } from '../../config/config.ts'
import type { IdentityExpected } from '../../dledger/membership/identity-store.ts'
import { initDirectory } from '../../dledger/membership/init-directory.ts'
import { expectedIdentity, refuseSelfFounding, withDirectory } from './offline-member.ts'

export async function initMember(config: BrokerConfig, clusterId: string): Promise<IdentityExpected> {
  refuseSelfFounding(config)
  const identity = expectedIdentity(config, clusterId)
  const { segmentBytes } = config.log
  await withDirectory(config, (directory) =>
    initDirectory({ ...directory, segmentBytes, identity, folderId: randomUUID() }),
  )
  return identity
}
