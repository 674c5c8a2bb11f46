/**
 * Lets a member with a RocketMQ broker.conf found its group, as RocketMQ does on an empty directory. No operator has
 * confirmed that the group is new, so the member waits until every other founder has accepted its directory. One
 * surviving member is then enough to keep members that lost their disks from founding an empty group.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { refuseRocketmqStore } from '../../store/rocketmq-store.ts'
import { implicitClusterId } from '../../config/broker-conf-group.ts'
import { IDENTITY_PATH } from '../../base/identity-path.ts'
import type { BrokerConfig } from '../../config/config.ts'

/** The configuration to start with. Throws FOLDER_REFUSED when the data directory is a RocketMQ store. */
export function withImplicitFounding(
  config: BrokerConfig,
  fallbackGroup?: string,
  isSingleMaster = false,
): BrokerConfig {
  refuseRocketmqStore(config.dataFolder)
  const isInitialized = existsSync(join(config.dataFolder, IDENTITY_PATH))
  if (config.bootstrap !== undefined || config.join !== undefined) return config
  // Peers and name servers must never take a single master for a member of the DLedger group with its name.
  const group = isSingleMaster ? `single-${config.group}` : config.group
  // An initialized directory keeps its cluster id, which may come from "member init" or from a restore.
  const bootstrap = isInitialized ? undefined : implicitClusterId({ ...config, group })
  return { ...config, bootstrap, awaitsAllFounders: true, fallbackGroup }
}
