/**
 * The commands that help to free disk space. The log accepts only these when the disk reserve is nearly exhausted, so
 * they must include everything that a retention round proposes: a refused command ends the round before the floor has
 * risen.
 */
import { MOVED_BYTES_TARGET } from '../../../base/limits.ts'
import { ACCESS_KINDS } from '../access/access-codec.ts'
import { CLUSTER_KINDS } from '../cluster/cluster-codec.ts'
import { COMMAND_KINDS } from '../codec/command-encode.ts'

const COPYING: ReadonlySet<number> = new Set([
  COMMAND_KINDS.moveUp,
  COMMAND_KINDS.mergeMoved,
  COMMAND_KINDS.moveTimers,
  COMMAND_KINDS.moveTransactions,
  // moveEntries, of the ledgers.
  69,
])

const FREEING: ReadonlySet<number> = new Set([
  COMMAND_KINDS.floor,
  COMMAND_KINDS.passFloor,
  COMMAND_KINDS.compact,
  COMMAND_KINDS.trim,
  COMMAND_KINDS.purge,
  COMMAND_KINDS.purgeTimers,
  COMMAND_KINDS.dropPages,
  ...COPYING,
  COMMAND_KINDS.mqttMaintain,
  COMMAND_KINDS.amqpMaintain,
  // Deletion by age resumes only after the grace period is recorded.
  COMMAND_KINDS.setGrace,
  // Retention rolls back transactions that are parked too long, and drops timers whose topic was deleted.
  COMMAND_KINDS.endTransaction,
  COMMAND_KINDS.fire,
  // Deleted data need not be moved up.
  COMMAND_KINDS.deleteTopic,
  COMMAND_KINDS.deleteGroup,
  COMMAND_KINDS.bulkStep,
  // Moving ledgers up requires a minimum format level.
  COMMAND_KINDS.activate,
  // An operator must be able to log in to free space, and to lock out the client that fills the disks.
  ...Object.values(ACCESS_KINDS),
  // An operator must be able to lower the retention, and to set a quota for the topic that fills the disks.
  COMMAND_KINDS.changeSettings,
  // A full group must still be able to join a new one and move its traffic there.
  ...Object.values(CLUSTER_KINDS),
  // deleteLedger, trimLedger and expireLedgers, of the ledgers.
  66,
  67,
  68,
])

/** Whether the encoded command is accepted on a full disk. */
export function freesSpace({ chunks: [head] }: { readonly chunks: readonly Uint8Array[] }): boolean {
  return FREEING.has(head?.[0] ?? 0)
}

/** Whether the encoded command copies old data to the end of the log. MQTT maintenance is large only when it does. */
export function isCopy(command: { readonly chunks: readonly Uint8Array[]; readonly size: number }): boolean {
  const kind = command.chunks[0]?.[0] ?? 0
  return COPYING.has(kind) || (kind === COMMAND_KINDS.mqttMaintain && command.size >= MOVED_BYTES_TARGET)
}
