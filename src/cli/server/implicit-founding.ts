/**
 * Lets a member with a RocketMQ broker.conf found its group, as RocketMQ does on an empty directory. No operator has
 * confirmed that the group is new, so the member waits until every other founder has accepted its directory. One
 * surviving member is then enough to keep members that lost their disks from founding an empty group.
 */
import { existsSync, readdirSync } from 'node:fs'
import { BrokerError } from '../../base/errors.ts'
import { implicitClusterId } from '../../config/broker-conf-group.ts'
import { IDENTITY_PATH } from '../../base/identity-path.ts'
import type { BrokerConfig } from '../../config/config.ts'

const ROCKETMQ_STORE_ENTRY = /^(?:commitlog|consumequeue|dledger-\w+)$/

/** The configuration to start with. Throws FOLDER_REFUSED when the data directory is a RocketMQ store. */
export function withImplicitFounding(config: BrokerConfig, fallbackGroup?: string): BrokerConfig {
  const entries = existsSync(config.dataFolder) ? readdirSync(config.dataFolder) : []
  const isInitialized = entries.includes(IDENTITY_PATH)
  const foreign = entries.find((entry) => ROCKETMQ_STORE_ENTRY.test(entry))
  if (!isInitialized && foreign !== undefined) {
    throw new BrokerError(
      'FOLDER_REFUSED',
      `${config.dataFolder} holds a RocketMQ store ("${foreign}"), which dledger cannot read; nothing was changed. Set storePathRootDir to an empty directory.`,
    )
  }
  if (config.bootstrap !== undefined || config.join !== undefined) return config
  // An initialized directory keeps its cluster id, which may come from "member init" or from a restore.
  const bootstrap = isInitialized ? undefined : implicitClusterId(config)
  return { ...config, bootstrap, awaitsAllFounders: true, fallbackGroup }
}
