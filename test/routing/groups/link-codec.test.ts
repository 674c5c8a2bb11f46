import fc from 'fast-check'
import { expect, test } from 'vitest'
import { BytesError } from '../../../src/base/bytes.ts'
import * as codec from '../../../src/routing/groups/link-codec.ts'
import { headFor } from '../../proxy/support/facade-world.ts'

const text = fc.string({ unit: 'grapheme', maxLength: 8 })
const id = fc.nat(0xffff_ffff)
const caller = fc.record({ user: text, address: text, proof: text })
const report = fc.record({
  clusterId: text,
  term: fc.maxSafeNat(),
  isLeading: fc.boolean(),
  state: fc.constantFrom('active', 'draining'),
  members: fc.array(fc.record({ id, peer: text, client: text }), { maxLength: 7 }),
})
const head = headFor('sendMessage')
const joined = (chunks: readonly Uint8Array[]): Uint8Array => new Uint8Array(Buffer.concat(chunks))

test('every call and report is read back', () => {
  fc.assert(
    fc.property(caller, report, text, id, fc.uint8Array(), (caller, report, path, id, request) => {
      const from = { id, peer: path }
      expect(codec.decodeWatch(codec.encodeWatch(id, from))).toEqual({ version: id, from })
      expect(codec.decodeReport(codec.encodeReport(id, report))).toEqual({ version: id, report })
      expect(codec.decodeClientCall(joined(codec.encodeClientCall(caller, head, request)))).toEqual({
        caller,
        head,
        request,
      })
      expect(codec.decodeMethodCall(joined(codec.encodeMethodCall(caller, path, request)))).toEqual({
        caller,
        path,
        request,
      })
      expect(codec.decodeMemberCall(joined(codec.encodeMemberCall(caller, 40, [request])))).toEqual({
        caller,
        kind: 40,
        request,
      })
    }),
  )
})

test('random, damaged and truncated bytes throw nothing but BytesError', () => {
  const valid = fc.oneof(
    fc.uint8Array({ maxLength: 64 }),
    report.map((one) => codec.encodeReport(1, one)),
    text.map((peer) => codec.encodeWatch(1, { id: 1, peer })),
    caller.map((one) => joined(codec.encodeClientCall(one, head, Uint8Array.of(1)))),
    caller.map((one) => joined(codec.encodeMethodCall(one, '/a/b', Uint8Array.of(1)))),
  )
  const decoders = [
    codec.decodeWatch,
    codec.decodeReport,
    codec.decodeClientCall,
    codec.decodeMethodCall,
    codec.decodeMemberCall,
  ]
  fc.assert(
    fc.property(valid, fc.array(fc.tuple(fc.nat(), fc.nat(255))), fc.nat(8), (original, edits, cut) => {
      const bytes = original.slice(0, Math.max(1, original.length - cut))
      for (const [at, value] of edits.slice(0, 3)) bytes[at % bytes.length] = value
      for (const decode of decoders) {
        try {
          decode(bytes)
        } catch (error) {
          expect(error).toBeInstanceOf(BytesError)
        }
      }
    }),
    { numRuns: 2_000 },
  )
})

test('a text beyond the limit is refused', () => {
  const peer = 'x'.repeat(codec.LINK_TEXT_LENGTH_MAX + 1)
  expect(() => codec.decodeWatch(codec.encodeWatch(0, { id: 1, peer }))).toThrow(/at most 512/)
})
