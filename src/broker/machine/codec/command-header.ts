/** The header of each command: u8 kind, u8 version, u16 0, u32 length of the body. */
import { putUint32, Writer } from '../../../base/bytes.ts'

export const COMMAND_HEADER_BYTES = 8
export const FIRST_VERSION = 1

/** An encoded command with its header. Large message bytes are separate chunks and are not copied. */
export interface EncodedCommand {
  readonly size: number
  readonly chunks: readonly Uint8Array[]
}

/** Writes a header, whose length stays 0 until `finishCommand`. */
export function startCommand(kind: number, version: number): Writer {
  return new Writer(64).uint8(kind).uint8(version).uint16(0).uint32(0)
}

/** The chunks of `tail` end the body, and are not copied. */
export function finishCommand(written: Writer, tail?: readonly Uint8Array[]): EncodedCommand {
  const head = written.done()
  const size = head.byteLength + (tail?.reduce((sum, chunk) => sum + chunk.byteLength, 0) ?? 0)
  putUint32(head, 4, size - COMMAND_HEADER_BYTES)
  return { size, chunks: tail === undefined ? [head] : [head, ...tail] }
}
