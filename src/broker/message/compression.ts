/**
 * Decompresses a body for a consumer whose protocol cannot name the algorithm. The log holds bodies as they were sent.
 * Nothing here throws: a body that is corrupt or too large is delivered as it is, so that it cannot block its queue.
 */
import { unzipSync, zstdDecompressSync } from 'node:zlib'
import { MESSAGE_BODY_BYTES_MAX, RECEIVE_BYTES_MAX } from '../../base/limits.ts'

/** A producer with default settings checks this limit before it compresses. */
export const DECODED_BODY_BYTES_MAX = MESSAGE_BODY_BYTES_MAX

/** The property that names the algorithm of a body that is delivered compressed. */
export const ENCODED_BODY_PROPERTY = 'DLEDGER_BODY_ENCODING'

export type Compression = 'zlib' | 'lz4' | 'zstd'

const LZ4_MAGIC = 0x184d_2204
/** A frame states only the largest size of its blocks, and the last block can be nearly empty. */
const LZ4_BLOCK_BYTES_MAX = 4 * 1024 * 1024

/** A byte of a deflate stream expands to at most this many. */
const DEFLATE_RATIO_MAX = 1_032

/**
 * Bounds the decompression for one answer, which ends once the budget is spent. The size of the answer is no such
 * bound: a body that turns out too large or corrupt has been expanded too, and is then delivered small.
 */
export class DecompressionBudget {
  /** The most that one body may expand to. */
  readonly bodyBytesMax: number
  #spentBytes = 0

  constructor(bodyBytesMax = DECODED_BODY_BYTES_MAX) {
    this.bodyBytesMax = bodyBytesMax
  }

  get isSpent(): boolean {
    return this.#spentBytes >= RECEIVE_BYTES_MAX
  }

  /** Charges the size of `plain`, or without it the most that the failed attempt can have produced. */
  charge(plain: Uint8Array | undefined, failedBytes: number): void {
    this.#spentBytes += plain?.length ?? Math.min(failedBytes, this.bodyBytesMax)
  }
}

/** The algorithm that a classic message's `sysFlag` names; `undefined` for a plain body. */
export function compressionOf(sysFlag: number): Compression | undefined {
  if ((sysFlag & 1) === 0) return undefined
  const compressor = (sysFlag >> 8) & 7
  if (compressor === 1) return 'lz4'
  return compressor === 2 ? 'zstd' : 'zlib'
}

/** Takes gzip and zlib, since gRPC clients label both GZIP. `undefined` if the body is corrupt or too large. */
export function gunzipBody(body: Uint8Array, budget?: DecompressionBudget): Uint8Array | undefined {
  let plain: Uint8Array | undefined
  try {
    plain = unzipSync(body, { maxOutputLength: budget?.bodyBytesMax ?? DECODED_BODY_BYTES_MAX })
  } catch {
    plain = undefined
  }
  budget?.charge(plain, body.length * DEFLATE_RATIO_MAX)
  return plain
}

/** `undefined` if the body is corrupt or too large, or the LZ4 library, which loads on first use, does not load here. */
export async function decompressBody(
  body: Uint8Array,
  compression: Compression,
  budget?: DecompressionBudget,
): Promise<Uint8Array | undefined> {
  if (compression === 'zlib') return gunzipBody(body, budget)
  const bytesMax = budget?.bodyBytesMax ?? DECODED_BODY_BYTES_MAX
  const decoded = await (compression === 'lz4' ? decodeLz4 : decodeZstd)(body, bytesMax).catch(
    () => undefined,
  )
  budget?.charge(decoded, bytesMax)
  return decoded !== undefined && decoded.length <= bytesMax ? decoded : undefined
}

async function decodeLz4(body: Uint8Array, bytesMax: number): Promise<Uint8Array | undefined> {
  const frame = Buffer.from(body.buffer, body.byteOffset, body.byteLength)
  if (lz4BoundBytes(frame) > bytesMax + LZ4_BLOCK_BYTES_MAX) return undefined
  const { decompressFrameSync } = await import('lz4-napi')
  return decompressFrameSync(frame)
}

/**
 * The most that a single LZ4 frame can decode to, from its block headers: the library has no output limit. Infinite for
 * anything else, and throws `RangeError` for a truncated frame. Source: the LZ4 frame format description.
 */
function lz4BoundBytes(frame: Buffer): number {
  if (frame.readUInt32LE(0) !== LZ4_MAGIC) return Number.POSITIVE_INFINITY
  const flags = frame.readUInt8(4)
  const blockBytesMax = 1 << (8 + 2 * ((frame.readUInt8(5) >> 4) & 7))
  const blockChecksumBytes = flags & 0x10 ? 4 : 0
  let at = 7 + (flags & 0x08 ? 8 : 0) + (flags & 0x01 ? 4 : 0)
  let bound = 0
  for (let size = frame.readUInt32LE(at); size !== 0; size = frame.readUInt32LE(at)) {
    const length = size & 0x7fff_ffff
    // The highest bit marks a block that is not compressed.
    bound += size === length ? blockBytesMax : length
    at += 4 + length + blockChecksumBytes
  }
  return at + 4 + (flags & 0x04 ? 4 : 0) === frame.length ? bound : Number.POSITIVE_INFINITY
}

/** The library refuses a window above 128 MiB, which no compression level chooses. */
async function decodeZstd(body: Uint8Array, bytesMax: number): Promise<Uint8Array> {
  return zstdDecompressSync(body, { maxOutputLength: bytesMax, rejectGarbageAfterEnd: true })
}
