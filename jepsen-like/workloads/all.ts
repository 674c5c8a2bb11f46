/** The workloads by name. */
import { CLASSIC_ORDERLY } from './classic/orderly.ts'
import { CLASSIC_PULL } from './classic/pull.ts'
import { CONSERVATION_WORKLOADS } from './conservation.ts'
import { DEDUPE } from './dedupe.ts'
import { DELAYED } from './delay.ts'
import { FAILOVER } from './failover.ts'
import { FIFO_GROUPS } from './fifo.ts'
import { JMS } from './jms.ts'
import { LEDGER_WORKLOAD } from './ledger.ts'
import { MQTT } from './mqtt.ts'
import { OFFICIAL_WORKLOADS } from './official.ts'
import { OFFSETS } from './offsets.ts'
import { PURGE } from './purge.ts'
import { FORWARD, QUEUE } from './queue.ts'
import { SHOP } from './shop.ts'
import { STORE_WORKLOADS } from './store/store.ts'
import { TOPICS } from './topics.ts'
import { TRANSACTIONS } from './transactions.ts'
import type { Workload } from './workload.ts'

export const WORKLOADS: readonly Workload[] = [
  QUEUE,
  FIFO_GROUPS,
  DELAYED,
  TRANSACTIONS,
  OFFSETS,
  DEDUPE,
  LEDGER_WORKLOAD,
  TOPICS,
  SHOP,
  FORWARD,
  ...OFFICIAL_WORKLOADS,
  ...CONSERVATION_WORKLOADS,
  PURGE,
  CLASSIC_ORDERLY,
  CLASSIC_PULL,
  MQTT,
  JMS,
  FAILOVER,
  ...STORE_WORKLOADS,
]

/** Whether the named workload uses MQTT or AMQP. Its clients have no credentials, and early releases do not serve them. */
export function isStream(name: string): boolean {
  return name === MQTT.name || name === JMS.name || name === FAILOVER.name
}

/** Whether the named workload needs Porcupine. Its replicas have no credentials, and early releases do not serve them. */
export function isStore(name: string): boolean {
  return STORE_WORKLOADS.some((workload) => workload.name === name)
}

/** Whether the named workload uses the Remoting protocol. */
export function isClassic(name: string): boolean {
  return WORKLOADS.some((workload) => workload.name === name && workload.isClassic === true)
}
