/** How many messages an encoded command can add to the deduplication window. */
import { viewOf } from '../../../base/bytes.ts'
import { COMMAND_HEADER_BYTES, COMMAND_KINDS } from '../codec/command-encode.ts'

/** Both kinds of send start with a topic id and the count. */
const COUNT_AT = COMMAND_HEADER_BYTES + 4

/** 0 for a command that is not a send. */
export function sentCount({ chunks: [head] }: { readonly chunks: readonly Uint8Array[] }): number {
  if (head?.[0] === COMMAND_KINDS.appendStaged) return 1
  if (head === undefined || (head[0] !== COMMAND_KINDS.send && head[0] !== COMMAND_KINDS.sendToQueue))
    return 0
  return viewOf(head).getUint32(COUNT_AT)
}
