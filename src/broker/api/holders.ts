/** The leases of the members that hold MQTT and AMQP connections, and the home group. */
export { CHANGES_WAIT_MS } from '../lease/change-journal.ts'
export { type HolderBatch, holderName } from '../machine/lease/holders.ts'
export { hasHomeState, isHomeGroup } from '../machine/lease/home-group.ts'
