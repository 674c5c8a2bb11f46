/** What the declarations say about a command, of the broker machine or of ledgers. */
import { assert } from '../../../base/assert.ts'
import { MOVED_BYTES_TARGET } from '../../../base/limits.ts'
import { COMMANDS, COMMANDS_BY_KIND } from '../command-table.ts'
import type { Command } from '../commands.ts'
import { LEDGER_COMMANDS_BY_KIND } from '../ledger/command-codec.ts'
import { FIRST_LEVEL } from '../levels.ts'
import type { Tracer } from '../tracer.ts'
import type { EncodedCommand } from './command-header.ts'

type Chunked = Pick<EncodedCommand, 'chunks'>

const DECLARED = COMMANDS_BY_KIND.map((declared, kind) => {
  const ofLedgers = LEDGER_COMMANDS_BY_KIND[kind]
  assert(declared === undefined || ofLedgers === undefined, 'a kind belongs to one machine', { kind })
  return declared ?? ofLedgers
})

/** The level that a group must reach before the command may enter its log. */
export function levelOf(command: Chunked): number {
  const version = declarationOf(command)?.versions[(command.chunks[0]?.[1] ?? 0) - 1]
  // Every declared version has a level. `readEntryHeader` rejects an undeclared kind or version.
  return version?.level ?? FIRST_LEVEL
}

/** Whether the command is one of the frequent, lazy commands of sending and consuming. */
export function isMessageTraffic(command: Chunked): boolean {
  return declarationOf(command)?.isLazy === true
}

/** Whether the command is accepted on a full disk. */
export function freesSpace(command: Chunked): boolean {
  return (declarationOf(command)?.diskSpace ?? 'uses') !== 'uses' || 'isNeededToFreeSpace' in command
}

/** False if no command of this kind has the bytes of a message or of a ledger entry. */
export function mayHoldData(kind: number): boolean {
  return kind !== COMMANDS.advance.kind && DECLARED[kind]?.diskSpace !== 'frees'
}

/** Lets a full disk accept one command of a kind that `uses` space. The mark does not enter the log. */
export function neededToFreeSpace(
  command: EncodedCommand,
): EncodedCommand & { readonly isNeededToFreeSpace: true } {
  return { ...command, isNeededToFreeSpace: true }
}

/** Whether the command copies old data to the end of the log. */
export function isCopy(command: EncodedCommand): boolean {
  const diskSpace = declarationOf(command)?.diskSpace
  return diskSpace === 'copies' || (diskSpace === 'copiesIfLarge' && command.size >= MOVED_BYTES_TARGET)
}

export const TRACED_KINDS: ReadonlySet<number> = new Set(
  COMMANDS_BY_KIND.flatMap((declared, kind) => (declared?.trace ? [kind] : [])),
)

export function traceCommand(command: Command, tracer: Tracer): void {
  COMMANDS_BY_KIND[COMMANDS[command.type].kind]?.trace?.(command, tracer)
}

function declarationOf({ chunks }: Chunked): (typeof DECLARED)[number] {
  return DECLARED[chunks[0]?.[0] ?? 0]
}
