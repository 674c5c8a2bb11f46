/** The frequent commands of sending and consuming. Only the leader serves their results without a read barrier. */
import { COMMAND_KINDS } from './command-encode.ts'

const TRAFFIC: ReadonlySet<number> = new Set([
  COMMAND_KINDS.send,
  COMMAND_KINDS.sendToQueue,
  COMMAND_KINDS.endTransaction,
  COMMAND_KINDS.claim,
  COMMAND_KINDS.claimInOrder,
  COMMAND_KINDS.ack,
  COMMAND_KINDS.changeInvisible,
  COMMAND_KINDS.commitOffset,
])

export function isMessageTraffic({ chunks: [head] }: { readonly chunks: readonly Uint8Array[] }): boolean {
  return TRAFFIC.has(head?.[0] ?? 0)
}
