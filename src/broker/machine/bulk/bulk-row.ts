/**
 * The row of the running bulk operation. It exists only while one runs.
 *
 * Bulk operation row: u8 version, u64 index of the entry that started it, the command with its header.
 */
import type { LogIndex } from '../../../base/brand.ts'
import { BytesError, Reader, type Writer } from '../../../base/bytes.ts'
import { decodeCommand } from '../codec/command-decode.ts'
import {
  COMMAND_HEADER_BYTES,
  COMMAND_KINDS,
  COMMAND_VERSION,
  encodeCommand,
} from '../codec/command-encode.ts'
import type { Command } from '../commands.ts'
import { Row } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_BULK_OPERATION } from '../rows/tables.ts'

const BULK_TYPES = ['deleteTopic', 'deleteGroup', 'leaveTopic', 'resetOffsets'] as const

/** A command whose work grows with the state that it removes. */
export type BulkCommand = Extract<Command, { readonly type: (typeof BULK_TYPES)[number] }>

export function isBulkCommand(command: Command): command is BulkCommand {
  return BULK_TYPES.some((type) => type === command.type)
}

export class BulkOperation extends Row {
  readonly index: LogIndex
  readonly command: BulkCommand
  readonly #bytes: Uint8Array

  /** Takes ownership of `bytes`, an encoded bulk command. Throws `BytesError` for any other bytes. */
  private constructor(index: LogIndex, bytes: Uint8Array) {
    super()
    const kind = bytes[0] ?? 0
    const isBulk = BULK_TYPES.some((type) => COMMAND_KINDS[type] === kind)
    const command = isBulk && decodeCommand(kind, COMMAND_VERSION, bytes.subarray(COMMAND_HEADER_BYTES))
    if (command === false || !isBulkCommand(command)) throw new BytesError('a bulk operation has no command')
    this.index = index
    this.command = command
    this.#bytes = bytes
  }

  /** Copies the command, whose byte fields are views of a log entry. */
  static of(index: LogIndex, command: BulkCommand): BulkOperation {
    return new BulkOperation(index, bytesOf(command))
  }

  /** Reads the value of the row. Throws `BytesError`. */
  static read(value: Uint8Array): BulkOperation {
    const reader = new Reader(value, 1)
    return new BulkOperation(reader.uint64() as LogIndex, reader.take(reader.left))
  }

  /** Whether `command` is a retry of the command that started the operation. */
  isOf(command: Command): boolean {
    const { command: own } = this
    if (command.type !== own.type) return false
    // A retried reset may resolve to other offsets; its request key identifies it.
    const [mine, other] =
      own.type === 'resetOffsets' && command.type === 'resetOffsets'
        ? [own.request, command.request]
        : [this.#bytes, bytesOf(command)]
    return mine.byteLength === other.byteLength && mine.every((byte, at) => byte === other[at])
  }

  override sizeHint(): number {
    return 11 + this.#bytes.byteLength
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_BULK_OPERATION)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint64(this.index).raw(this.#bytes)
  }
}

function bytesOf(command: Command): Uint8Array {
  return Uint8Array.from(encodeCommand(command).chunks[0] ?? [])
}
