import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { WireWriter } from '../../../../src/base/encoding/wire-writer.ts'
import { ackRequests, ackResponses } from '../../../../src/frontends/grpc/codecs.ts'
import { ackResponse, readAckRequest } from '../../../../src/frontends/grpc/receive/ack-codec.ts'
import { INVALID_HANDLE } from '../../../../src/messaging/consume/handle.ts'
import { commonStatus, OK, statusOf } from '../../../../src/messaging/status.ts'

const texts = fc.oneof(fc.string(), fc.constantFrom('\ufeffa', 'ü'.repeat(64), 'x'.repeat(300)))
const fields = fc.constantFrom(1, 2, 3, 20)
/** Fields in any order, also missing, repeated and unknown ones. */
const requests = fc
  .array(fc.tuple(fields, fc.array(fc.tuple(fields, texts), { maxLength: 5 })))
  .map((outer) => {
    const request = new WireWriter()
    for (const [field, inner] of outer)
      request.message(
        field,
        inner.reduce((writer, one) => writer.text(...one), new WireWriter()),
      )
    return request.done()
  })

test('a request has the names and the response that the protobuf library gives it', async () => {
  await fc.assert(
    fc.property(requests, fc.nat(), (request, validBits) => {
      const { group, topic, entries } = ackRequests.decode(Buffer.from(request))
      const outline = readAckRequest(request)
      expect([outline.group, outline.topic]).toEqual([group?.name ?? '', topic?.name ?? ''])
      const results = entries.map((entry, i) => ({
        ...entry,
        status: (validBits >> i) & 1 ? OK : statusOf(INVALID_HANDLE.expired),
      }))
      const statuses = results.map((result) => result.status)
      const status = commonStatus(statuses)
      expect(Buffer.from(ackResponse(outline, statuses, status)).toString('hex')).toBe(
        ackResponses.encode({ status, entries: results }).toString('hex'),
      )
    }),
    { numRuns: 300 },
  )
})

test.each(['0a7f', '1801', '1a021001', '1a0212022001'])('the malformed request %s is refused', (hex) => {
  expect(() => readAckRequest(Buffer.from(hex, 'hex'))).toThrow(
    expect.objectContaining({ code: 'BAD_REQUEST' }),
  )
})
