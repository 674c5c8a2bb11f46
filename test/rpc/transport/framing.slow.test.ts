import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { chunksOf, framed, MessageReader, onlyMessage } from '../../../src/rpc/transport/framing.ts'
import { GrpcCode } from '../../../src/rpc/service.ts'

const LIMIT = 200_000

function cut(bytes: Buffer, sizes: readonly number[]): Buffer[] {
  const parts: Buffer[] = []
  let at = 0
  for (const size of sizes) {
    parts.push(bytes.subarray(at, at + size))
    at += size
  }
  return [...parts, bytes.subarray(at)]
}

test('messages come out as they went in, however their bytes are cut', async () => {
  const sizes = fc.array(fc.oneof(fc.nat(20), fc.nat(70_000)), { maxLength: 12 })
  await fc.assert(
    fc.property(sizes, fc.array(fc.nat(40_000)), (messageSizes, cuts) => {
      const messages = messageSizes.map((size, at) => Buffer.alloc(size, at))
      const written = [...chunksOf(messages)]
      const bytes = Buffer.concat(written.map((chunk) => chunk.bytes))
      expect(bytes.equals(Buffer.concat(messages.map(framed)))).toBe(true)
      expect(written.reduce((sum, chunk) => sum + chunk.messages, 0)).toBe(messages.length)
      const reader = new MessageReader(LIMIT)
      const read = cut(bytes, cuts).flatMap((chunk) => reader.push(chunk))
      expect(read.length).toBe(messages.length)
      expect(Buffer.concat(read).equals(Buffer.concat(messages))).toBe(true)
      expect(reader.atBoundary).toBe(true)
      expect(reader.held).toBe(0)
    }),
    { numRuns: 200 },
  )
})

test('a reader holds the bytes of an incomplete message only', () => {
  const reader = new MessageReader(LIMIT)
  const frame = framed(Buffer.from('message'))
  expect(reader.push(Buffer.concat([frame, frame.subarray(0, 3)]))).toEqual([Buffer.from('message')])
  expect([reader.held, reader.atBoundary]).toEqual([3, false])
  expect(reader.push(frame.subarray(3, 5))).toEqual([])
  expect([reader.held, reader.atBoundary]).toEqual([0, false])
  expect(reader.push(frame.subarray(5))).toEqual([Buffer.from('message')])
})

test('what begins behind a message stays as it is when the memory of the message is used again', () => {
  const reader = new MessageReader(LIMIT)
  const [first, second] = [Buffer.alloc(10_000, 1), Buffer.alloc(10_000, 2)]
  const bytes = Buffer.concat([framed(first), framed(second)])
  const [read] = [...reader.push(bytes.subarray(0, 7_000)), ...reader.push(bytes.subarray(7_000, 15_000))]
  expect(read?.equals(first)).toBe(true)
  read?.fill(9)
  expect(reader.push(bytes.subarray(15_000))[0]?.equals(second)).toBe(true)
})

test('a message that comes byte by byte is kept in a few buffers', () => {
  const reader = new MessageReader(LIMIT)
  const message = Buffer.alloc(100_000, 7)
  const read = [...framed(message)].flatMap((byte) => reader.push(Buffer.of(byte)))
  expect(read.length).toBe(1)
  expect(read[0]?.equals(message)).toBe(true)
})

test('a message beyond the limit or with an invalid flag is refused by its prefix', () => {
  const refusal = (bytes: number[]): unknown => {
    try {
      return new MessageReader(LIMIT).push(Buffer.from(bytes))
    } catch (error) {
      return error
    }
  }
  expect(refusal([0, 0, 3, 13, 65])).toMatchObject({ code: GrpcCode.RESOURCE_EXHAUSTED })
  expect(refusal([0, 0, 3, 13, 64])).toEqual([])
  expect(refusal([2, 0, 0, 0, 1])).toMatchObject({ code: GrpcCode.INTERNAL })
})

test('the short way takes exactly one whole message', () => {
  const frame = framed(Buffer.from('abc'))
  expect(onlyMessage(frame)).toEqual(Buffer.from('abc'))
  expect(onlyMessage(framed(Buffer.alloc(0)))).toEqual(Buffer.alloc(0))
  for (const other of [
    frame.subarray(1),
    Buffer.concat([frame, frame]),
    Buffer.concat([Buffer.of(1), frame.subarray(1)]),
  ]) {
    expect(onlyMessage(other)).toBeUndefined()
  }
})

test('small items are written together and large ones as they are', () => {
  const large = Buffer.alloc(100_000)
  const chunks = [...chunksOf([Buffer.alloc(10), Buffer.alloc(20), large, Buffer.alloc(30)])]
  expect(chunks.map((chunk) => [chunk.bytes.byteLength, chunk.messages])).toEqual([
    [40, 2],
    [5, 0],
    [100_000, 1],
    [35, 1],
  ])
  expect(chunks[2]?.bytes).toBe(large)
})

/** Views of one buffer, in which each message follows its prefix. */
function framedInPlace(sizes: readonly number[]): Buffer[] {
  return new MessageReader(LIMIT).push(Buffer.concat(sizes.map((size, i) => framed(Buffer.alloc(size, i)))))
}

test('messages that already follow their prefixes are written without a copy', () => {
  const items = framedInPlace([4_000, 4_000, 4_000])
  const chunks = [...chunksOf([Buffer.from('status'), ...items, Buffer.from('time')])]
  expect(chunks.map(({ messages }) => messages)).toEqual([1, 3, 1])
  expect(chunks[1]?.bytes.buffer).toBe(items[0]?.buffer)
})

test('framed messages that were dropped, shortened or replaced are written as they are now', async () => {
  const changes = fc.constantFrom('none', 'none', 'none', 'drop', 'shorten', 'replace')
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.constantFrom(1, 5_000, 20_000, 40_000), changes)), (plan) => {
      const sizes = plan.map(([size]) => size)
      const others = framedInPlace(sizes)
      const items = framedInPlace(sizes).flatMap((item, i) => {
        const change = plan[i]?.[1]
        if (change === 'drop') return []
        if (change === 'replace') return [others[i]?.fill(0xff) ?? item]
        return [change === 'shorten' ? item.subarray(0, -1) : item]
      })
      const chunks = [...chunksOf(items)]
      expect(Buffer.concat(chunks.map(({ bytes }) => bytes)).compare(Buffer.concat(items.map(framed)))).toBe(
        0,
      )
      expect(chunks.reduce((count, { messages }) => count + messages, 0)).toBe(items.length)
    }),
  )
})

test.each([0, 1, 2, 3, 4])('framed message %i stays dropped among others of its size', (dropped) => {
  const items = framedInPlace(Array(5).fill(5_000)).toSpliced(dropped, 1)
  const written = Buffer.concat(Array.from(chunksOf(items), ({ bytes }) => bytes))
  expect(written.compare(Buffer.concat(items.map(framed)))).toBe(0)
})
