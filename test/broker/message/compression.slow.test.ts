import { deflateSync } from 'node:zlib'
import * as fc from 'fast-check'
import { compressFrameSync } from 'lz4-napi'
import { expect, test } from 'vitest'
import {
  type Compression,
  DECODED_BODY_BYTES_MAX,
  decompressBody,
} from '../../../src/broker/message/compression.ts'
import { plainMessage } from '../../../src/broker/message/plain-message.ts'
import { readStoredHeader } from '../../../src/broker/machine/queue/stored-message.ts'
import { storedOne } from '../../frontends/classic/message/classic-messages.ts'

const PLAIN = Buffer.from('order '.repeat(2000))

/** `PLAIN` as the Java client 5.5.0 compresses it, with the `sysFlag` that it sends. */
const JAVA: readonly [Compression, number, Buffer][] = [
  [
    'lz4',
    0x101,
    Buffer.from(
      'BCJNGGBwcz4AAABvb3JkZXIgBgD/////////////////////////////////////////////////////////////8FByZGVyIAAAAAA=',
      'base64',
    ),
  ],
  ['zstd', 0x201, Buffer.from('KLUv/QBYdAAAMG9yZGVyIAEA1y58KQIBAAA=', 'base64')],
  [
    'zlib',
    0x301,
    Buffer.from('eF7txCERAAAIBLAqhAP9d/QXxMBsYtmerdi2bdu2bdu2bdu2bdu2bdu2/foBO3l1wA==', 'base64'),
  ],
]

/** A Zstandard frame of run-length blocks of 128 KiB. */
function zstdZeros(blocks: number): Buffer {
  const block = (i: number): number[] => [i === blocks - 1 ? 3 : 2, 0, 0x10, 0]
  return Buffer.from([
    0x28,
    0xb5,
    0x2f,
    0xfd,
    0,
    0x58,
    ...Array.from({ length: blocks }, (_, i) => block(i)).flat(),
  ])
}

test.each(JAVA)(
  'a message with a %s body of the Java client becomes the plain message',
  async (_, sysFlag, body) => {
    const properties = { DELAY: '1', size: 'L' }
    const plain = await plainMessage(storedOne(properties, { sysFlag, body }))
    const expected = storedOne(properties, { body: PLAIN })
    expect(readStoredHeader(plain)).toEqual(readStoredHeader(expected))
    expect(expected.equals(plain)).toBe(true)
  },
)

test.each<[Compression, (bytes: number) => Buffer]>([
  ['zlib', (bytes) => deflateSync(Buffer.alloc(bytes))],
  ['lz4', (bytes) => compressFrameSync(Buffer.alloc(bytes))],
  ['zstd', (bytes) => zstdZeros(bytes >> 17)],
])('%s output is limited', async (compression, zeros) => {
  const lengthOf = async (bytes: number): Promise<number | undefined> =>
    (await decompressBody(zeros(bytes), compression))?.length
  expect(await lengthOf(DECODED_BODY_BYTES_MAX)).toBe(DECODED_BODY_BYTES_MAX)
  expect(await lengthOf(DECODED_BODY_BYTES_MAX + (1 << 17))).toBeUndefined()
  expect(await lengthOf(8 * DECODED_BODY_BYTES_MAX)).toBeUndefined()
})

test.each(JAVA)(
  'a damaged %s body throws nothing and leaves the decoder usable',
  async (compression, _, body) => {
    await fc.assert(
      fc.property(fc.nat({ max: body.length - 1 }), fc.nat({ max: 255 }), async (at, byte) => {
        const plain = await decompressBody(Buffer.from(body).fill(byte, at, at + 1), compression)
        expect(plain?.length ?? 0).toBeLessThanOrEqual(DECODED_BODY_BYTES_MAX)
        expect(await decompressBody(body.subarray(0, at), compression)).toBeUndefined()
      }),
    )
    expect(PLAIN.equals((await decompressBody(body, compression)) ?? Buffer.alloc(0))).toBe(true)
  },
)
