/** The AMQP codec under arbitrary input. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { decodeControl, decodePerformative, decodeSasl } from '../../../src/frontends/amqp/codec/decode.ts'
import { encodeControl, encodeFrame, encodeSasl } from '../../../src/frontends/amqp/codec/encode.ts'
import { type Frame, FrameReader } from '../../../src/frontends/amqp/codec/frame-reader.ts'
import { ProtocolFault } from '../../../src/frontends/amqp/codec/performatives.ts'
import { FRAME_BYTES_MAX } from '../../../src/base/amqp/amqp-limits.ts'
import { AmqpReader } from '../../../src/base/amqp/reader.ts'
import { CODE } from '../../../src/base/amqp/types.ts'
import { BytesError } from '../../../src/base/bytes.ts'
import { performatives, saslBodies } from '../../support/clients/amqp-frames.ts'
import { chunking, damage } from '../../support/clients/mqtt-packets.ts'

const frames = fc.oneof(
  { arbitrary: performatives.map((body) => encodeFrame(1, body)), weight: 4 },
  saslBodies.map(encodeSasl),
)
/** Mostly format codes and small sizes, so that a decoder gets past the first bytes. */
const likelyBytes = fc
  .array(fc.oneof(fc.constantFrom(...Object.values(CODE)), fc.nat(8), fc.nat(255)), {
    maxLength: 60,
    size: 'max',
  })
  .map((bytes) => Uint8Array.from(bytes))

/** `undefined` for a refusal of the expected class. Any other error fails the test. */
function attempt<T>(Refusal: new (...args: never[]) => Error, run: () => T): T | undefined {
  try {
    return run()
  } catch (error) {
    if (error instanceof Refusal) return undefined
    throw error
  }
}

test('a damaged body is refused, or decodes to something that can be sent back unchanged', async () => {
  const controls = fc
    .uint8Array({ maxLength: 32 })
    .map((txnId) => encodeControl({ type: 'discharge', txnId, fail: true }))
  const bodies = fc.oneof({ arbitrary: frames.map((frame) => frame.subarray(8)), weight: 9 }, controls)
  const counts = { decoded: 0, refused: 0 }
  await fc.assert(
    fc.property(bodies, damage, (whole, damaged) => {
      const body = damaged(Buffer.from(whole))
      attempt(ProtocolFault, () => decodeSasl(body))
      attempt(ProtocolFault, () => decodeControl(body))
      const decoded = attempt(ProtocolFault, () => decodePerformative(body))
      counts[decoded === undefined ? 'refused' : 'decoded']++
      if (decoded === undefined) return
      const echo = encodeFrame(0, decoded.performative)
      const again = decodePerformative(echo.subarray(8)).performative
      expect(Buffer.compare(encodeFrame(0, again), echo)).toBe(0)
    }),
    { numRuns: 10_000 },
  )
  expect(Math.min(counts.decoded, counts.refused)).toBeGreaterThan(1_000)
})

test('however a damaged stream is cut, it has the same frames and the same refusal', async () => {
  const framesOf = (chunks: readonly Uint8Array[]): unknown[] => {
    const reader = new FrameReader()
    const found: unknown[] = []
    const drain = (): true => {
      for (let frame: Frame | undefined; (frame = reader.next(FRAME_BYTES_MAX));)
        found.push([frame.isSasl, frame.channel, Buffer.from(frame.body).toString('hex')])
      return true
    }
    for (const chunk of chunks) {
      reader.push(chunk)
      if (attempt(ProtocolFault, drain) === undefined) return [...found, 'refused']
    }
    return found
  }
  await fc.assert(
    fc.property(fc.array(frames, { minLength: 1 }), damage, chunking, (sent, damaged, cut) => {
      const stream = damaged(Buffer.concat(sent))
      expect(framesOf(cut(stream))).toEqual(framesOf([stream]))
    }),
    { numRuns: 1_000 },
  )
})

test('reading a value and skipping it end at the same place, within the bounds of the reader', async () => {
  let read = 0
  await fc.assert(
    fc.property(likelyBytes, (bytes) => {
      const padded = Uint8Array.of(0xff, ...bytes, ...new Uint8Array(300).fill(CODE.null))
      const [skipper, reader] = [new AmqpReader(bytes), new AmqpReader(padded, 1, 1 + bytes.length)]
      while (reader.hasMore) {
        const skipped = attempt(BytesError, () => skipper.encoded())
        if (attempt(BytesError, () => reader.value()) === undefined) return
        read++
        expect([skipped !== undefined, skipper.at + 1]).toEqual([true, reader.at])
      }
    }),
    { numRuns: 20_000 },
  )
  expect(read).toBeGreaterThan(5_000)
})
