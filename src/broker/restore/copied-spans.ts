/** Finds the bytes of a log entry that are copies of earlier messages or ledger entries. */
import { BytesError, viewOf } from '../../base/bytes.ts'
import { decodeCommand } from '../machine/codec/command-decode.ts'
import { COMMAND_HEADER_BYTES, COMMAND_KINDS } from '../machine/codec/command-encode.ts'
import { commandEnd, timesOf } from '../machine/codec/entry-codec.ts'
import type { Command } from '../machine/commands.ts'
import type { Forward } from '../machine/forward/forward-commands.ts'
import type { Origin } from '../machine/resend/origin-set.ts'

/** Exactly one field is set. */
export interface CopySource {
  readonly movedFrom?: number
  readonly resent?: Origin
  readonly forwarded?: Pick<Forward, 'from' | 'to' | 'parts'>
}

const { moveUp, moveTimers, moveTransactions, resend, forward } = COMMAND_KINDS
const COPYING_KINDS: readonly number[] = [moveUp, moveTimers, moveTransactions, resend, forward]

/** The sources by the log position at which each copy ends. `position` is that of the entry's first byte. */
export function copiesIn(entry: Uint8Array, position: number): Map<number, CopySource> {
  const copies = new Map<number, CopySource>()
  const view = viewOf(entry)
  let at = timesOf(entry)?.size ?? entry.length
  for (let end = commandEnd(view, at); end !== undefined; at = end, end = commandEnd(view, at)) {
    const kind = view.getUint8(at)
    if (!COPYING_KINDS.includes(kind)) continue
    try {
      const command = decodeCommand(
        kind,
        view.getUint8(at + 1),
        entry.subarray(at + COMMAND_HEADER_BYTES, end),
      )
      for (const [{ byteOffset, length }, source] of copiesOf(command))
        copies.set(position + byteOffset - entry.byteOffset + length, source)
    } catch (error) {
      // `apply` has refused a malformed command, so no pointer leads into it.
      if (!(error instanceof BytesError)) throw error
    }
  }
  return copies
}

function copiesOf(command: Command): (readonly [Uint8Array, CopySource])[] {
  if (command.type === 'moveUp' || command.type === 'moveTransactions')
    return command.items.map(({ stored, position }) => [stored, { movedFrom: position }])
  if (command.type === 'moveTimers')
    return command.items.map(({ stored, timer }) => [stored, { movedFrom: timer.position }])
  if (command.type === 'resend') return command.items.map(({ body, origin }) => [body, { resent: origin }])
  if (command.type !== 'forward') return []
  const { from, to, parts } = command
  return command.messages.map((stored) => [stored, { forwarded: { from, to, parts } }])
}
