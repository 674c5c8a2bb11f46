/**
 * The head of a snapshot, which consists of the tables after one entry and the log up to that entry. The state machine
 * is deterministic, so the index identifies a snapshot on any member; digest and chain verify it. The head is sent
 * first, and is stored with the received files.
 *
 * ```
 *  0  u32  magic "DLST"
 *  4  u32  format version, 1
 *  8       JSON, see `SnapshotHead`; in base64: `configuration` as in the log (configuration-codec.ts), `base` as in the
 *          file `log/base` (log-base.ts)
 *  .  u32  CRC-32 of all preceding bytes
 * ```
 */
import { z } from 'zod'
import { type LogIndex, logIndex, type LogPosition, logPosition, type Term, term } from '../../base/brand.ts'
import { BytesError, Reader, utf8, utf8Text, Writer } from '../../base/bytes.ts'
import { crc32 } from '../../base/crc32.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Configuration } from '../../raft/index.ts'
import { decodeConfiguration, encodeConfiguration } from '../membership/configuration-codec.ts'
import { decodeLogBase, encodeLogBase, type LogBase } from '../log/log-base.ts'

/** "DLST". */
export const SNAPSHOT_MAGIC = 0x444c5354

const VERSION = 1
const START_BYTES = 8
const CRC_BYTES = 4

export interface SnapshotHead {
  /** The tables hold everything up to this entry. */
  readonly index: LogIndex
  readonly term: Term
  /** The header CRC of that entry's record, which identifies the whole log up to it. */
  readonly chain: number
  /** Where that record ends. */
  readonly end: LogPosition
  /** The digest of the tables. */
  readonly digest: string
  /** The configuration in effect after that entry. */
  readonly configuration: Configuration
  readonly segmentBytes: number
  /** Where the log of the sender begins. */
  readonly base: LogBase
  /** The positions between `base` and `end` that hold nothing, because segments were closed early. Default: 0. */
  readonly skippedBytes?: number | undefined
}

const UINT = z.int().min(0)
const SCHEMA = z.object({
  index: UINT.transform(logIndex),
  term: UINT.transform(term),
  chain: UINT,
  end: UINT.transform(logPosition),
  digest: z.string(),
  configuration: z.base64(),
  segmentBytes: z.int().min(1),
  base: z.base64(),
  skippedBytes: UINT.optional(),
})

/** The size of the snapshot's log. */
export function logBytesOf({ base, end, skippedBytes = 0 }: SnapshotHead): number {
  return end - base.position - skippedBytes
}

/** Whether both describe the same snapshot, so that their parts are interchangeable. */
export function isSameSnapshot(a: SnapshotHead, b: SnapshotHead): boolean {
  return a.index === b.index && a.term === b.term && a.chain === b.chain && a.digest === b.digest
}

export function encodeHead(head: SnapshotHead): Uint8Array {
  const json = {
    ...head,
    configuration: Buffer.from(encodeConfiguration(head.configuration)).toString('base64'),
    base: Buffer.from(encodeLogBase(head.base)).toString('base64'),
  }
  const writer = new Writer()
  writer
    .uint32(SNAPSHOT_MAGIC)
    .uint32(VERSION)
    .raw(utf8(JSON.stringify(json)))
  return writer.uint32(crc32(writer.done())).done()
}

/** Throws DATA_DAMAGED for a malformed head, and FOLDER_REFUSED for a newer version. */
export function decodeHead(bytes: Uint8Array): SnapshotHead {
  const end = bytes.byteLength - CRC_BYTES
  if (end < START_BYTES) throw damaged('it is too short')
  if (new Reader(bytes, end).uint32() !== crc32(bytes.subarray(0, end)))
    throw damaged('its checksum is wrong')
  const reader = new Reader(bytes.subarray(0, end))
  if (reader.uint32() !== SNAPSHOT_MAGIC) throw damaged('its magic number is wrong')
  const version = reader.uint32()
  if (version !== VERSION) {
    const message = `The offered snapshot has format ${version}, but this version supports formats up to ${VERSION}.`
    throw new BrokerError('FOLDER_REFUSED', message)
  }
  try {
    const head = SCHEMA.parse(JSON.parse(utf8Text(reader.take(reader.left))))
    const base = decodeLogBase(Buffer.from(head.base, 'base64'))
    const configuration = decodeConfiguration(Buffer.from(head.configuration, 'base64'))
    if (base !== undefined) return { ...head, configuration, base }
  } catch (cause) {
    if (cause instanceof SyntaxError || cause instanceof z.ZodError || cause instanceof BytesError)
      throw damaged('it does not decode', cause)
    throw cause
  }
  throw damaged('it does not say where the log begins')
}

function damaged(reason: string, cause?: unknown): BrokerError {
  return new BrokerError('DATA_DAMAGED', `The snapshot header is damaged: ${reason}.`, { cause })
}
