/** The reader and the writer of AMQP values, against each other and against rhea. */
import * as fc from 'fast-check'
import rhea from 'rhea'
import { describe, expect, test } from 'vitest'
import { NESTING_MAX } from '../../../src/base/amqp/amqp-limits.ts'
import { DESCRIPTOR, UNKNOWN_DESCRIPTOR } from '../../../src/base/amqp/descriptors.ts'
import { AmqpReader } from '../../../src/base/amqp/reader.ts'
import { AmqpWriter } from '../../../src/base/amqp/writer.ts'
import { BytesError } from '../../../src/base/bytes.ts'
import { hex, values } from '../../support/clients/amqp-frames.ts'

const { types } = rhea
const read = (digits: string): AmqpReader => new AmqpReader(hex(digits))

describe('values', () => {
  test('keep their types, also as the elements of a list', async () => {
    await fc.assert(
      fc.property(fc.array(values), (written) => {
        const writer = new AmqpWriter(1).list()
        for (const value of written) writer.value(value)
        const bytes = writer.end().done()
        const list = new AmqpReader(bytes).list()
        expect(written.map(() => list.value())).toEqual(written)
        expect(list.hasMore).toBe(false)
        expect(new AmqpReader(bytes).encoded()).toEqual(bytes)
      }),
    )
  })

  test.each([
    ['ubyte', 200],
    ['ushort', 60_000],
    ['uint', 0],
    ['uint', 255],
    ['uint', 2 ** 32 - 1],
    ['ulong', 2n ** 40n],
    ['byte', -3],
    ['short', -300],
    ['int', -128],
    ['int', 2 ** 31 - 1],
    ['long', -1n],
    ['long', -(2n ** 40n)],
    ['float', 1.5],
    ['double', -0.1],
    ['timestamp', 1_700_000_000_000],
    ['string', 'grüße'],
    ['string', 'x'.repeat(256)],
    ['symbol', 'queue'],
  ] as const)('rhea encodes the %s %s alike', (type, value) => {
    const theirs = new types.Writer()
    theirs.write(types[`wrap_${type}`](typeof value === 'bigint' ? Number(value) : value))
    const bytes = new Uint8Array(theirs.toBuffer())
    expect(new AmqpReader(bytes).value()).toEqual({ type, value })
    expect(new AmqpWriter().value({ type, value }).done()).toEqual(bytes)
  })

  test('a composite omits its trailing nulls, and a list keeps them', () => {
    const fill = (writer: AmqpWriter): Uint8Array => writer.null().uint(1).null().end().done()
    expect(fill(new AmqpWriter().composite(0x70))).toEqual(hex('005370 c0 04 02 40 5201'))
    expect(fill(new AmqpWriter().list())).toEqual(hex('c0 05 03 40 5201 40'))
    expect(new AmqpWriter().composite(0x24).null().end().done()).toEqual(hex('005324 45'))
  })

  test.each([251, 252, 253, 254])('a list of %i bytes of binary has a size that fits', (length) => {
    const bytes = new AmqpWriter().list().binary(new Uint8Array(length)).end().done()
    expect(bytes[0]).toBe(length <= 252 ? 0xc0 : 0xd0)
    expect(new AmqpReader(bytes).list().binary()).toHaveLength(length)
  })

  test('an omitted field is undefined, and the bytes after its list are not read', () => {
    const list = read('c0 02 01 41 5207').list()
    expect([list.boolean(), list.uint(), list.text(), list.peek()]).toEqual([
      true,
      undefined,
      undefined,
      'null',
    ])
  })

  test('a descriptor is a code or a symbol', () => {
    const symbolic = (name: string): number =>
      new AmqpReader(new AmqpWriter().raw(hex('00')).symbol(name).null().done()).descriptor()
    expect([symbolic('amqp:data:binary'), symbolic('other')]).toEqual([DESCRIPTOR.data, UNKNOWN_DESCRIPTOR])
    expect(read('00 80 0000468c00000004 40').descriptor()).toBe(DESCRIPTOR.selectorFilter)
    expect(read('00 80 ff00000000000010 40').descriptor()).toBe(UNKNOWN_DESCRIPTOR)
  })

  test.each([
    'e0 01 00',
    'e0 02 00 a3',
    'e0 07 02 00 5301 52 01 02',
    'e0 08 02 c0 01 00 03 01 5201',
    'e0 02 01 41',
  ])('the array %s is skipped whole', (digits) => expect(read(`${digits} 40`).encoded()).toEqual(hex(digits)))
})

describe('refusals', () => {
  test.each([
    ['01', 'unknown format code 0x1'],
    ['a1 05 6162', 'unexpected end'],
    ['b0 ffffffff 00', 'unexpected end'],
    ['c0 00', 'unexpected end'],
    ['c0 02 01 52 07', 'unexpected end'],
    ['c0 03 01 40 40', 'larger than its elements'],
    ['c1 02 01 40', 'a key without a value'],
    ['d0 00000005 ffffffff 40', 'do not fit'],
    ['f0 00000005 ffffffff 40', 'do not fit'],
    ['e0 02 ff 45', 'do not fit'],
    ['e0 02 00 01', 'unknown format code'],
  ])('%s: %s', (digits, message) => {
    expect(() => read(digits).skip()).toThrow(message)
  })

  test('a typed read refuses another type, invalid UTF-8 and a number out of range', () => {
    expect(() => read('5407').uint()).toThrow('expected unsigned integer, found int')
    expect(() => read('a1 01 ff').text()).toThrow('not valid UTF-8')
    expect(() => read('80 0000000100000000').uint()).toThrow('exceeds')
    expect(() => read('5602').boolean()).toThrow(BytesError)
    expect(() => read('e0 03 01 52 07').symbols()).toThrow('expected symbol')
  })

  test('nesting is limited for lists, whether they are entered or skipped, and for descriptors', () => {
    const nested = (depth: number): AmqpReader => {
      const writer = new AmqpWriter()
      for (let level = 0; level < depth; level++) writer.list()
      writer.null()
      for (let level = 0; level < depth; level++) writer.end()
      return new AmqpReader(writer.done())
    }
    nested(NESTING_MAX).skip()
    expect(() => nested(NESTING_MAX + 1).skip()).toThrow('nested')
    expect(() =>
      nested(NESTING_MAX + 1)
        .list()
        .skip(),
    ).toThrow('nested')
    expect(() => {
      for (let reader = nested(NESTING_MAX + 1); reader.hasMore;) reader = reader.list()
    }).toThrow('nested')
    expect(() => new AmqpReader(new Uint8Array(100_000)).skip()).toThrow('nested')
  })
})
