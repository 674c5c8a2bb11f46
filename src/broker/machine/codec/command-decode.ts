/** Decodes the commands of the broker machine as `command-table.ts` declares them. */
import { UnknownVersionError } from '../../../base/state-machine.ts'
import { COMMANDS_BY_KIND } from '../command-table.ts'
import type { Command } from '../commands.ts'
import { NEWEST_LEVEL } from '../levels.ts'
import { decodeAs } from './declaration.ts'

/** Byte arrays are views of `body`. Throws `BytesError` for malformed bytes, and `UnknownVersionError`. */
export function decodeCommand(
  kind: number,
  version: number,
  body: Uint8Array,
  level = NEWEST_LEVEL,
): Command {
  const declared = COMMANDS_BY_KIND[kind]
  if (declared === undefined) throw new UnknownVersionError(`command kind ${kind} is not known`)
  return decodeAs(declared, version, body, level)
}

/** Whether a number in the log is a kind of the broker machine. */
export function isKnownKind(kind: number): boolean {
  return COMMANDS_BY_KIND[kind] !== undefined
}

export function isKnownVersion(kind: number, version: number): boolean {
  return COMMANDS_BY_KIND[kind]?.versions[version - 1] !== undefined
}
