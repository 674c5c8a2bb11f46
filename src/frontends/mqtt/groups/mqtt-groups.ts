/** Wires the part of MQTT that every member runs, with or without a listener: the store and the relay. */
import type { MqttStore } from '../../../broker/api/mqtt.ts'
import { serveStore, storeAt } from '../store-calls.ts'
import type { GroupLocator, GroupLocatorOptions } from '../../../core/holder/group-locator.ts'
import { serveRelay } from './relay-call.ts'
import { RelayJob } from './relay-job.ts'

export interface MqttGroups {
  /** The store of the home group, for one holder. */
  readonly store: MqttStore
  readonly relay: RelayJob
}

export function openMqttGroups(options: GroupLocatorOptions, locator: GroupLocator): MqttGroups {
  const { broker, links } = options
  const relay = new RelayJob(options, locator)
  serveStore(links.calls, broker.mqtt)
  serveRelay(links.calls, broker)
  return { store: storeAt(links.calls, locator), relay }
}
