/** Both header encodings, the frame reader and fastjson, with seeded fuzzing. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { BytesError } from '../../../../src/base/bytes.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Command } from '../../../../src/frontends/classic/codec/command.ts'
import {
  decodeFastjson,
  encodeFastjson,
  writeFastjson,
} from '../../../../src/frontends/classic/codec/fastjson.ts'
import { bigintField, integerField, booleanField } from '../../../../src/frontends/classic/codec/fields.ts'
import {
  encodeFrame,
  decodeFrame,
  FIELDS_MAX,
  frameBytesAt,
  HEADER_BYTES_MAX,
} from '../../../../src/frontends/classic/codec/frame.ts'
import { FrameReader } from '../../../../src/frontends/classic/server/frame-reader.ts'

const text = fc.string({ unit: 'grapheme' })
const commands: fc.Arbitrary<Command> = fc.record({
  code: fc.nat(32_767),
  opaque: fc.integer(),
  flag: fc.nat(3),
  language: fc.constantFrom('JAVA', 'GO', 'CPP'),
  version: fc.nat(600),
  remark: text,
  fields: fc.dictionary(
    text.filter((key) => key !== '__proto__'),
    text,
    { maxKeys: 5 },
  ),
  body: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  encoding: fc.constantFrom('json' as const, 'binary' as const),
})
const frameOf = (command: Command): Buffer =>
  encodeFrame(command, command.opaque, command.flag, command.encoding)

function read(bytes: Buffer, chunkBytes: number): Command[] {
  const found: Command[] = []
  const reader = new FrameReader((command) => found.push(command))
  for (let at = 0; at < bytes.length; at += chunkBytes) reader.push(bytes.subarray(at, at + chunkBytes))
  return found
}

function thrownBy(run: () => unknown): unknown {
  try {
    run()
    return undefined
  } catch (error) {
    return error
  }
}

test('a body can be discarded at any point, and the frames after it are whole', async () => {
  await fc.assert(
    fc.property(commands, commands, fc.nat(), (first, second, cut) => {
      const frame = frameOf(first)
      const at = cut % frame.length
      const found: [Command, number, boolean][] = []
      const reader = new FrameReader((...all) => found.push(all))
      reader.push(frame.subarray(0, at))
      reader.discardBody()
      const headBytes = frame.length - first.body.length
      expect(reader.heldBytes).toBe(Math.min(at, headBytes))
      reader.push(Buffer.concat([frame.subarray(at), frameOf(second)]))
      const isTruncated = at >= headBytes
      expect(found).toEqual([
        [isTruncated ? { ...first, body: Buffer.alloc(0) } : first, frame.length, isTruncated],
        [second, frameOf(second).length, false],
      ])
      expect(reader.heldBytes).toBe(0)
    }),
  )
})

test('frames survive any split of the stream', async () => {
  await fc.assert(
    fc.property(
      fc.array(commands, { maxLength: 4 }),
      fc.integer({ min: 1, max: 500 }),
      (sent, chunkBytes) => {
        expect(read(Buffer.concat(sent.map(frameOf)), chunkBytes)).toEqual(sent)
      },
    ),
  )
})

test('a JSON header keeps each Latin-1 character in otherwise plain text', () => {
  for (let code = 0; code <= 0xff; code++) {
    const value = `a${String.fromCharCode(code)}b`
    const sent = { code: 0, remark: value, fields: { [value]: value } }
    expect(read(encodeFrame(sent, 1, 0, 'json'), 1024)).toMatchObject([sent])
  }
})

test('a corrupted frame is decoded or refused, and never crashes the reader', async () => {
  const flips = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 })
  await fc.assert(
    fc.property(commands, flips, (command, changes) => {
      const frame = frameOf(command)
      for (const [at, byte] of changes) frame[at % frame.length] = byte
      const error = thrownBy(() => read(frame, 64))
      expect(error === undefined || error instanceof BytesError).toBe(true)
    }),
    { numRuns: 2_000 },
  )
})

test('an oversized frame is refused by its prefix', () => {
  expect(() => read(Buffer.from('00ffffff00000002', 'hex'), 8)).toThrow('a frame has at most')
})

test('fastjson has bare number keys, object keys and 64-bit integers', () => {
  expect(writeFastjson(new Map([[0, 'a:1']]))).toBe('{0:"a:1"}')
  const table = { offsetTable: new Map([[{ queueId: 1 }, 2n ** 63n - 1n]]) }
  expect(writeFastjson(table)).toBe('{"offsetTable":{{"queueId":1}:9223372036854775807}}')
  expect(decodeFastjson(encodeFastjson(table))).toEqual(table)
})

test('a corrupted or deeply nested body is decoded or refused', async () => {
  expect(() => decodeFastjson(Buffer.from('['.repeat(100_000)))).toThrow('nested')
  await fc.assert(
    fc.property(fc.json(), fc.nat(), fc.nat(255), (json, at, byte) => {
      const body = Buffer.from(json)
      body[at % body.length] = byte
      const error = thrownBy(() => decodeFastjson(body))
      expect(error === undefined || error instanceof BrokerError).toBe(true)
    }),
  )
})

test('integer fields are clamped or exact, and an error names the field', () => {
  const command = { fields: { end: '9223372036854775807', bad: '1x' } }
  expect(integerField(command, 'end')).toBe(Number.MAX_SAFE_INTEGER)
  expect(bigintField(command, 'end')).toBe(2n ** 63n - 1n)
  expect(() => bigintField({ fields: { end: String(2n ** 63n) } }, 'end')).toThrow('not a 64-bit integer')
  expect(() => integerField(command, 'bad')).toThrow('"bad" is not an integer')
})

test('an integer field is a sign and 1 to 19 digits, with the value that Number gives it', async () => {
  const nearLimit = fc.bigInt(2n ** 53n - 20n, 2n ** 53n + 20n).map(String)
  const texts = fc.oneof(
    fc.stringMatching(/^-?\d{0,21}$/),
    fc.stringMatching(/^[-+./:\d e]{0,4}$/),
    nearLimit,
  )
  await fc.assert(
    fc.property(texts, (text) => {
      const read = (): number => integerField({ fields: { text } }, 'text')
      const clamped = Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number(text), Number.MAX_SAFE_INTEGER))
      if (/^-?\d{1,19}$/.test(text)) expect(read()).toBe(clamped)
      else expect(read).toThrow('is not an integer')
    }),
    { numRuns: 1_000, examples: [['-'], [''], ['9'.repeat(19)], ['0'.repeat(20)]] },
  )
})

test('a header beyond its limits of size and fields is refused', () => {
  const frame = (fields: Command['fields'], encoding: Command['encoding']) =>
    encodeFrame({ code: 10, fields }, 0, 0, encoding)
  const fields = (length: number) => Object.fromEntries(Array.from({ length }, (_, n) => [`f${n}`, '']))
  for (const encoding of ['json', 'binary'] as const) {
    expect(() => frameBytesAt(frame({ a: 'x'.repeat(HEADER_BYTES_MAX) }, encoding), 0)).toThrow(BytesError)
    expect(decodeFrame(frame(fields(FIELDS_MAX), encoding)).fields).toEqual(fields(FIELDS_MAX))
    expect(() => decodeFrame(frame(fields(FIELDS_MAX + 1), encoding))).toThrow(BytesError)
  }
})

test('header fields are read as Java reads them: numbers as text, and true in any case', () => {
  const header = Buffer.from('{"code":10,"extFields":{"queueId":3,"batch":"True"}}')
  const command = decodeFrame(
    Buffer.concat([Buffer.of(0, 0, 0, header.length + 4, 0, 0, 0, header.length), header]),
  )
  expect([command.fields['queueId'], booleanField(command, 'batch')]).toEqual(['3', true])
})

test('a name in a header or a body is short enough to be hashed by its content', () => {
  const fields = { ['k'.repeat(16_384)]: 'v' }
  for (const encoding of ['json', 'binary'] as const)
    expect(() => decodeFrame(encodeFrame({ code: 10, fields }, 1, 0, encoding))).toThrow(
      'a name of more than',
    )
  expect(() => decodeFastjson(Buffer.from(JSON.stringify(fields)))).toThrow('a name of more than')
})

test('a name of the greatest length is read in a header and in a body', () => {
  const fields = { ['k'.repeat(16_383)]: 'v' }
  for (const encoding of ['json', 'binary'] as const)
    expect(decodeFrame(encodeFrame({ code: 10, fields }, 1, 0, encoding)).fields).toEqual(fields)
  expect(decodeFastjson(Buffer.from(JSON.stringify(fields)))).toEqual(fields)
})
