/** The generated types and constants describe what `protos.ts` decodes. */
import { join } from 'node:path'
import protobuf from 'protobufjs8'
import { expect, test } from 'vitest'
import type { Message, OffsetOption, Subscription } from '../../src/rpc/generated/apache-definition.ts'
import * as apacheEnums from '../../src/rpc/generated/apache-enums.ts'
import * as dledgerEnums from '../../src/rpc/generated/dledger-enums.ts'
import { PROTO_FOLDER } from '../../src/rpc/proto-files.ts'
import { codecOf } from '../../src/rpc/protos.ts'

const root = new protobuf.Root()
root.resolvePath = (_origin, target) => join(PROTO_FOLDER, target)
root.loadSync(['apache/rocketmq/v2/admin.proto', 'dledger/v1/ledger.proto'], { keepCase: true })

const NESTED: Readonly<Record<string, string>> = {
  OffsetOptionPolicy: 'OffsetOption.Policy',
  ChangeLogLevelRequestLevel: 'ChangeLogLevelRequest.Level',
  GetTopicRouteRequestNetworkType: 'GetTopicRouteRequest.NetworkType',
}

test.each(Object.entries({ ...apacheEnums, ...dledgerEnums }))(
  '%s has the names and numbers of the .proto file',
  (name, values) => {
    expect(values).toEqual(root.lookupEnum(NESTED[name] ?? name).values)
  },
)

test('absent messages decode to null, and absent maps and bytes are empty', () => {
  const expected: Message = { topic: null, userProperties: {}, systemProperties: null, body: Buffer.alloc(0) }
  expect(codecOf('apache.rocketmq.v2.Message').decode(Buffer.alloc(0))).toStrictEqual(expected)
})

test('absent optional fields are left out, and absent repeated fields are empty', () => {
  const expected: Subscription = { subscriptions: [] }
  expect(codecOf('apache.rocketmq.v2.Subscription').decode(Buffer.alloc(0))).toStrictEqual(expected)
})

test('a oneof names the field that is set, and a 64-bit integer is a number', () => {
  const codec = codecOf<OffsetOption>('apache.rocketmq.v2.OffsetOption')
  const expected: OffsetOption = { offsetType: 'tailN', tailN: 2 ** 40 }
  expect(codec.decode(codec.encode({ tailN: 2 ** 40 }))).toStrictEqual(expected)
})
