/** Apache RocketMQ's controller mode: three replicas with synchronous flush, of which two acknowledge a send. */
import { APACHE_BROKER_NAME, type ApacheKeys, controlledKeys } from '../../harness/apache.ts'
import { query, registeredBrokers } from '../../harness/clients/classic-calls.ts'
import { RequestCode } from '../../src/frontends/classic/codes.ts'

const CONTROLLER_ELECT_MASTER = 1_002
const MASTER_ID = 0

/**
 * `CommitLog` waits for `inSyncReplicas` acknowledgements, the master's included, unless `allAckInSyncStateSet` makes it wait for all.
 * It refuses a send while fewer than `minInSyncReplicas` replicas are in the set from which the controller elects.
 */
const DURABILITY: ApacheKeys = {
  enableControllerMode: true,
  flushDiskType: 'SYNC_FLUSH',
  totalReplicas: 3,
  inSyncReplicas: 2,
  minInSyncReplicas: 2,
  allAckInSyncStateSet: false,
}

export function replicaKeys(controller: string): ApacheKeys {
  return { ...DURABILITY, ...controlledKeys(controller) }
}

/** Rejects unless each running broker reports these settings and its role, and all slaves are in sync. `brokers` has the addresses by id. */
export async function checkReplicas(brokers: ReadonlyMap<number, string>): Promise<void> {
  for (const [id, address] of brokers) {
    const lines = (await query(address, { code: RequestCode.GET_BROKER_CONFIG })).split('\n')
    const wanted = { ...DURABILITY, brokerRole: id === MASTER_ID ? 'SYNC_MASTER' : 'SLAVE' }
    for (const [key, value] of Object.entries(wanted)) {
      if (!lines.includes(`${key}=${value}`)) throw new Error(`${address} does not report ${key}=${value}`)
    }
  }
  const status = await query(brokers.get(MASTER_ID) ?? '', { code: RequestCode.GET_BROKER_HA_STATUS })
  const { inSyncSlaveNums } = JSON.parse(status) as { readonly inSyncSlaveNums?: number }
  if (inSyncSlaveNums !== brokers.size - 1)
    throw new Error(`not all of Apache's slaves are in sync: ${status}`)
}

/** Makes a slave the master, as `mqadmin electMaster` does. */
export async function electMaster(controller: string, nameServer: string): Promise<void> {
  const brokerId = Math.max(...(await registeredBrokers(nameServer)).keys())
  const fields = {
    clusterName: 'DefaultCluster',
    brokerName: APACHE_BROKER_NAME,
    brokerId,
    designateElect: true,
  }
  await query(controller, { code: CONTROLLER_ELECT_MASTER, fields })
}
