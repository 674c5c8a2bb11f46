import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { LIST_ITEMS_MAX, REQUEST_DEPTH_MAX, REQUEST_FIELDS_MAX } from '../../../src/base/limits.ts'
import { WIRE_BYTES, WIRE_VARINT } from '../../../src/base/encoding/wire.ts'
import { violationOf } from '../../../src/rpc/checks/checked-methods.ts'
import { RequestScan } from '../../../src/rpc/checks/request-scan.ts'
import { serviceNames } from '../../../src/rpc/proto-types.ts'
import { callsOf, codecOf, type MessageShape, shapeOf } from '../../../src/rpc/protos.ts'
import { editsOf, encodeField, variantsOf, varint } from '../../suites/fuzz/sweep/grpc-variants.ts'
import { Prng } from '../../../src/base/prng.ts'
import { ADMIN_METHODS } from '../../support/admin-services.ts'

const ACK = 'apache.rocketmq.v2.AckMessageRequest'
const GROUP = 'dledger.v1.UpdateGroupRequest'
const LONG_MAX = '9223372036854775807'

/** The code and the message of the refusal, or `ok`. */
function verdict(type: string, request: object | Buffer): string {
  const bytes = Buffer.isBuffer(request) ? request : codecOf(type).encode(request)
  const limits = ADMIN_METHODS.find(({ path }) => type === `dledger.v1.${path.split('/')[2]}Request`)?.limits
  const error = violationOf(new RequestScan(shapeOf(type), limits), bytes)
  return error === undefined ? 'ok' : `${error.code}: ${error.message}`
}

function entries(count: number): Buffer {
  return Buffer.alloc(2 * count, Buffer.from([0x1a, 0]))
}

test('a list is refused from its first item beyond the limit', () => {
  expect(verdict(ACK, entries(LIST_ITEMS_MAX))).toBe('ok')
  expect(verdict(ACK, entries(LIST_ITEMS_MAX + 1))).toBe(
    'BAD_REQUEST: the field "entries" has at most 1024 items',
  )
})

test('the items of a packed list count, and each list has its own count', () => {
  const items = Array.from({ length: LIST_ITEMS_MAX }, () => 1)
  expect(verdict(GROUP, { backoffDelaysMs: [...items, 1] })).toContain('at most 1024 items')
  const entry = { actions: items.map(String) }
  expect(verdict('dledger.v1.SetPolicyRequest', { entries: [entry, entry] })).toBe('ok')
})

test('unknown and repeated fields count towards the request', () => {
  for (const field of [
    encodeField(99, WIRE_VARINT, varint(0n)),
    encodeField(1, WIRE_BYTES, Buffer.alloc(0)),
  ]) {
    const request = (count: number): Buffer => Buffer.alloc(count * field.length, field)
    expect(verdict(ACK, request(REQUEST_FIELDS_MAX))).toBe('ok')
    expect(verdict(ACK, request(REQUEST_FIELDS_MAX + 1))).toContain('at most 65536 fields')
  }
})

test('a name is refused with the code of its kind, also inside a resource', () => {
  const name = 'x'.repeat(256)
  expect(verdict(ACK, { topic: { name } })).toBe(
    'ILLEGAL_TOPIC: the field "topic.name" has at most 255 bytes',
  )
  expect(verdict(ACK, { group: { name } })).toMatch(/^ILLEGAL_GROUP/)
})

test.for([
  ['UpdateTopicRequest', 'name', 'ILLEGAL_TOPIC'],
  ['DeleteTopicRequest', 'name', 'ILLEGAL_TOPIC'],
  ['DescribeTopicRequest', 'name', 'ILLEGAL_TOPIC'],
  ['StartForwardRequest', 'from', 'ILLEGAL_TOPIC'],
  ['StartForwardRequest', 'to', 'ILLEGAL_TOPIC'],
  ['StopForwardRequest', 'from', 'ILLEGAL_TOPIC'],
  ['StopForwardRequest', 'to', 'ILLEGAL_TOPIC'],
  ['RedriveDeadLettersRequest', 'to', 'ILLEGAL_TOPIC'],
  ['UpdateGroupRequest', 'name', 'ILLEGAL_GROUP'],
  ['DeleteGroupRequest', 'name', 'ILLEGAL_GROUP'],
  ['DescribeGroupRequest', 'name', 'ILLEGAL_GROUP'],
  ['DeleteLedgerRequest', 'name', 'ILLEGAL_LEDGER'],
] as const)('%s.%s has the limit of a name', ([request, field, code]) => {
  const withBytes = (count: number): string =>
    verdict(`dledger.v1.${request}`, { [field]: 'x'.repeat(count) })
  expect(withBytes(255)).toBe('ok')
  expect(withBytes(256)).toBe(`${code}: the field "${field}" has at most 255 bytes`)
})

test('a 64-bit number beyond 2^53 passes only as an open bound', () => {
  expect(verdict(GROUP, { backoffMaxMs: Number.MAX_SAFE_INTEGER })).toBe('ok')
  expect(verdict(GROUP, { backoffMaxMs: LONG_MAX })).toContain('"backoffMaxMs" is beyond')
  expect(verdict(GROUP, { backoffDelaysMs: ['18446744073709551615'] })).toContain('is beyond')
  expect(verdict('dledger.v1.QueryMessagesRequest', { endMs: LONG_MAX })).toBe('ok')
  expect(verdict('apache.rocketmq.v2.ListMessageRequest', { endTimestamp: { seconds: LONG_MAX } })).toBe('ok')
})

test.each([
  ['a message with the wire type of a number', [0x18, 0]],
  ['a tag of six bytes', [0x9a, 0x80, 0x80, 0x80, 0x80, 0, 0]],
  ['a length of six bytes', [0x1a, 0x80, 0x80, 0x80, 0x80, 0x80, 0]],
])('%s is refused, because the decoder would read other fields than the scan', (_, bytes) => {
  expect(verdict(ACK, Buffer.from(bytes))).toMatch(
    /^BAD_REQUEST: the bytes are not a valid AckMessageRequest/,
  )
})

test('a recursive message type is bounded in depth', () => {
  const shape: MessageShape = {
    name: 'Tree',
    fields: [
      { name: 'child', number: 1, type: 'message', isRepeated: false, isMap: false, message: () => shape },
    ],
  }
  const nested = (depth: number): Buffer =>
    depth === 1 ? Buffer.alloc(0) : encodeField(1, WIRE_BYTES, nested(depth - 1))
  expect(violationOf(new RequestScan(shape), nested(REQUEST_DEPTH_MAX))).toBeUndefined()
  expect(violationOf(new RequestScan(shape), nested(REQUEST_DEPTH_MAX + 1))?.message).toContain(
    'nested more than',
  )
})

test('whatever the scan accepts of any request decodes, to bounded lists', async () => {
  const samples = await fc.sample(fc.uint8Array({ maxLength: 8, max: 0x2f }), { numRuns: 100 })
  const noise = samples.map((bytes) => ({ label: 'noise', bytes: Buffer.from(bytes) }))
  let accepted = 0
  for (const call of serviceNames().flatMap((name) => Object.values(callsOf(name)))) {
    const scan = new RequestScan(call.requestShape())
    const variants = variantsOf(Buffer.alloc(0), editsOf(call.requestShape()), new Prng(1))
    for (const { label, bytes } of [...variants, ...noise]) {
      if (violationOf(scan, bytes) !== undefined) continue
      accepted++
      expect(label, call.path).not.toContain('200000 items')
      call.request.decode(bytes)
    }
  }
  expect(accepted).toBeGreaterThan(1_000)
})

test('the key of a map is short enough to be hashed by its content', () => {
  const ofLength = (length: number): string =>
    verdict('apache.rocketmq.v2.AdminSendMessageRequest', { userProperties: { ['k'.repeat(length)]: 'v' } })
  expect([ofLength(16_383), ofLength(16_384)]).toEqual(['ok', expect.stringContaining('at most 16383 bytes')])
})
