/** What every command declares, and how a declaration encodes and decodes its command. */
import { assert } from '../../../base/assert.ts'
import type { LogPosition } from '../../../base/brand.ts'
import type { Layout } from '../../../base/encoding/layout.ts'
import { UnknownVersionError } from '../../../base/state-machine.ts'
import type { BulkCommand } from '../bulk/bulk-row.ts'
import type { Command, Reply } from '../commands.ts'
import type { MachineState } from '../state.ts'
import type { Tracer } from '../tracer.ts'
import { type EncodedCommand, finishCommand, FIRST_VERSION, startCommand } from './command-header.ts'
import { commandReader } from './command-reader.ts'

/** The declarations of the broker machine. A command without one is a compile error in `command-table.ts`. */
export type CommandTable = {
  readonly [Value in Command as Value['type']]: Declaration<Value, MachineState, Reply>
}

export type Declaration<Value, State, Answer> = Format<Omit<Value, 'type'>> & {
  readonly apply: Apply<Value, State, Answer> | { readonly inPlace: ApplyInPlace<State, Answer> }
  readonly diskSpace: DiskSpace
  /** The work grows with the state that the command removes, so it may be applied in steps (`bulk-operation.ts`). */
  readonly isBulk: Value extends BulkCommand ? true : false
  /** Followers may learn of the commit late, because only the leader serves the result without a read barrier. */
  readonly isLazy: boolean
  /** Reports what the command does to a traced message; `null` if the command adds no event to a trace. */
  readonly trace: ((command: Value, tracer: Tracer) => void) | null
}

/** `position` is the log position of the body. A byte array of the command is at `origin` plus its `byteOffset`. */
export type Apply<Value, State, Answer> = (
  state: State,
  command: Value,
  position: number,
  origin: number,
) => Answer

/** Applies the body in `[start, end)` of the entry at `position`, without decoding it. */
type ApplyInPlace<State, Answer> = (
  state: State,
  entry: DataView,
  start: number,
  end: number,
  position: LogPosition,
) => Answer

/**
 * A nearly full disk refuses a command that `uses` space. It accepts a command that `frees` space or is needed to free
 * it, and one that `copies` old data to the end of the log for that purpose. Rule: no command of a retention round is
 * `uses`, because a refusal ends the round before the floor has risen.
 */
type DiskSpace = 'uses' | 'frees' | 'copies' | 'copiesIfLarge'

/** `kind` is the command's number in the log. Rule: kinds are never reassigned, and versions are only appended. */
type Format<Body> = { readonly kind: number } & (
  | { readonly versions: readonly [Version<Body>]; readonly versionOf?: undefined }
  | {
      readonly versions: readonly Version<Body>[]
      /** The oldest version that can represent the command, counted from 1. */
      readonly versionOf: (command: Body) => number
    }
)

export interface Version<Body> {
  /** The format level that a group must reach before this version may enter its log. */
  readonly level: number
  readonly layout: BodyLayout<Body>
}

export interface BodyLayout<Body> extends Layout<Body> {
  /** The messages that end the body. `write` omits them, so that they are not copied. */
  tailOf?(command: Body): readonly Uint8Array[]
  /** Throws `BytesError` for a value that members at this format level cannot decode. */
  checkAt?(level: number, command: Body): void
}

/** A declaration for any command of a machine. Rule: its functions get only commands of its `type`. */
export type Declared<Value, State, Answer> = Declaration<Value, State, Answer> & { readonly type: string }

/** The declarations of a table, indexed by kind. All have one shape, so reading a field stays fast. */
export function indexByKind<Value, State, Answer>(
  table: object,
): readonly (Declared<Value, State, Answer> | undefined)[] {
  const byKind = Array.from<Declared<Value, State, Answer> | undefined>({ length: 256 })
  for (const [type, declaration] of Object.entries(table)) {
    const { kind, versions, versionOf, apply, diskSpace, isBulk, isLazy, trace } = declaration
    assert(kind < byKind.length && byKind[kind] === undefined, 'each command has a kind of its own', { kind })
    byKind[kind] = { type, kind, versions, versionOf, apply, diskSpace, isBulk, isLazy, trace }
  }
  return byKind
}

export function kindsOf<Type extends string>(
  table: Record<Type, { readonly kind: number }>,
): Readonly<Record<Type, number>> {
  const entries = Object.entries<{ readonly kind: number }>(table)
  return Object.fromEntries(entries.map(([type, { kind }]) => [type, kind])) as Record<Type, number>
}

export function encodeAs<Body>(format: Format<Body> | undefined, command: NoInfer<Body>): EncodedCommand {
  assert(format !== undefined, 'an encoded command is declared')
  const version = format.versionOf?.(command) ?? FIRST_VERSION
  const layout = format.versions[version - 1]?.layout
  assert(layout !== undefined, 'an encoded version is declared')
  const into = startCommand(format.kind, version)
  layout.write(into, command)
  return finishCommand(into, layout.tailOf?.(command))
}

/** Byte arrays are views of `body`. Throws `BytesError` for malformed bytes, and `UnknownVersionError`. */
export function decodeAs<Value, State, Answer>(
  { type, versions }: Declared<Value, State, Answer>,
  version: number,
  body: Uint8Array,
  level: number,
): Value {
  const layout = versions[version - 1]?.layout
  if (layout === undefined) throw new UnknownVersionError(`version ${version} of ${type} is not known`)
  const reader = commandReader(body, level)
  const command = layout.read(reader) as Value & { type: string }
  reader.end()
  layout.checkAt?.(level, command)
  command.type = type
  return command
}
