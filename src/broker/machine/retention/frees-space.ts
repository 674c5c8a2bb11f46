/**
 * Which commands lead to less on the disks. They are all that the log takes when nearly nothing of the reserve is left, so
 * everything that a round of retention proposes must be among them: one that is refused ends the round before the floor
 * has risen.
 */
import { ACCESS_KINDS } from '../access/access-codec.ts'
import { CLUSTER_KINDS } from '../cluster/cluster-codec.ts'
import { COMMAND_KINDS } from '../codec/command-encode.ts'

const FREEING: ReadonlySet<number> = new Set([
  COMMAND_KINDS.floor,
  COMMAND_KINDS.trim,
  COMMAND_KINDS.dropPages,
  COMMAND_KINDS.moveUp,
  COMMAND_KINDS.moveTimers,
  COMMAND_KINDS.moveTransactions,
  // Deletion by age resumes only after the grace period is recorded.
  COMMAND_KINDS.setGrace,
  // Retention rolls back what is parked too long, and ends timers whose topic is gone.
  COMMAND_KINDS.endTransaction,
  COMMAND_KINDS.fire,
  // What is deleted need not be moved up.
  COMMAND_KINDS.deleteTopic,
  COMMAND_KINDS.deleteGroup,
  COMMAND_KINDS.bulkStep,
  // Ledgers are moved up from a level on.
  COMMAND_KINDS.activate,
  // An operator must be able to get in to free space, and to lock out the client that fills the disks.
  ...Object.values(ACCESS_KINDS),
  // A full group must still be able to join a new one and move its traffic there.
  ...Object.values(CLUSTER_KINDS),
  // deleteLedger, trimLedger, expireLedgers and moveEntries, of the ledgers.
  66,
  67,
  68,
  69,
])

/** Whether the command, an encoded one, is taken for the sake of the room that it makes. */
export function freesSpace({ chunks: [head] }: { readonly chunks: readonly Uint8Array[] }): boolean {
  return FREEING.has(head?.[0] ?? 0)
}
