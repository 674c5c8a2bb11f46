/** A stored classic message with its body decompressed, for readers that do not know RocketMQ's `sysFlag`. */
import { crc32 } from '../../base/crc32.ts'
import { WireReader } from '../../base/encoding/wire.ts'
import { WireWriter } from '../../base/encoding/wire-writer.ts'
import {
  isClassicBy,
  readStoredHeader,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../machine/queue/stored-message.ts'
import { CLASSIC_PART_FIELD, classicPartOf, writeClassicPart } from './classic-part.ts'
import { type Compression, compressionOf, decompressBody, type DecompressionBudget } from './compression.ts'

const BODY_FIELD = 4

/** The algorithm of a classic message's body; `undefined` for a plain body and for a gRPC message. */
export function classicCompressionOf(stored: Uint8Array): Compression | undefined {
  if (!isClassicBy(stored[3] ?? 0)) return undefined
  return compressionOf(classicPartOf(stored)?.sysFlag ?? 0)
}

/** A copy with the plain body, or `stored` itself if its body is plain or cannot be decompressed. */
export async function plainMessage(stored: Uint8Array, budget?: DecompressionBudget): Promise<Uint8Array> {
  const header = readStoredHeader(stored)
  const part = classicPartOf(stored, header)
  const compression = compressionOf(part?.sysFlag ?? 0)
  if (header === undefined || part === undefined || compression === undefined) return stored
  const { headerBytes, value, hash, ...common } = header
  const bodyStart = headerBytes + header.bodyStart
  const body = await decompressBody(
    stored.subarray(bodyStart, bodyStart + header.bodyLength),
    compression,
    budget,
  )
  if (body === undefined) return stored
  // The classic part and the body are the last two fields.
  const reader = new WireReader(stored, headerBytes, headerBytes + header.rawLength)
  while (reader.next()) if (reader.field === CLASSIC_PART_FIELD) break
  const copy = new WireWriter(bodyStart + body.length + 32)
    .copy(stored, 0, reader.fieldStart)
    .bytes(CLASSIC_PART_FIELD, writeClassicPart(new WireWriter(), { ...part, sysFlag: 0 }).view())
    .bytes(BODY_FIELD, body)
    .view()
  const rawLength = copy.length - headerBytes
  writeStoredHeader(copy, {
    ...common,
    ...(headerBytes === TYPED_HEADER_BYTES && { value, hash }),
    bodyCrc: crc32(body),
    rawLength,
    bodyStart: rawLength - body.length,
    bodyLength: body.length,
  })
  return copy
}
