/** Keeps members and offline commands from writing into the store of an Apache RocketMQ broker. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { BrokerError } from '../base/errors.ts'
import { IDENTITY_PATH } from '../base/identity-path.ts'

const ROCKETMQ_STORE_ENTRY = /^(?:commitlog|consumequeue|abort|timerwheel|dledger-\w+)$/

/** Throws FOLDER_REFUSED if the directory holds such a store and no member. */
export function refuseRocketmqStore(directory: string): void {
  const entries = existsSync(directory) && statSync(directory).isDirectory() ? readdirSync(directory) : []
  const isInitialized = entries.includes(IDENTITY_PATH)
  const foreign = entries.find((entry) => ROCKETMQ_STORE_ENTRY.test(entry))
  if (!isInitialized && foreign !== undefined) {
    throw new BrokerError(
      'FOLDER_REFUSED',
      `${directory} holds a RocketMQ store ("${foreign}"), which dledger cannot read; nothing was changed. Set storePathRootDir to an empty directory.`,
    )
  }
}
