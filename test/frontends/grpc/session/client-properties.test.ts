import { describe, expect, test } from 'vitest'
import { checkClientProperties } from '../../../../src/frontends/grpc/session/client-properties.ts'
import type { TelemetryCommand } from '../../../../src/rpc/generated/apache-service.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import { v2 } from '../support/facade-world.ts'

type Properties = Readonly<Record<string, string>>

const commands = v2<TelemetryCommand>('TelemetryCommand')
const EMPTY_BYTES = commands.encode({ settings: {} }).byteLength

function many(count: number, value = ''): Properties {
  return Object.fromEntries(Array.from({ length: count }, (_, n) => [`key-${n + 10}`, value]))
}

/** Pairs that take exactly so many bytes on the wire. */
function ofBytes(bytes: number): Properties {
  const properties = { ...many(15, 'x'.repeat(256)), last: '' }
  const size = (): number => commands.encode({ settings: { clientProperties: properties } }).byteLength
  // The length of the settings takes a byte more than that of empty ones.
  while (size() - EMPTY_BYTES - 1 < bytes) properties.last += 'x'
  return properties
}

describe('client properties', () => {
  test.each<readonly [what: string, properties: Properties]>([
    ['none', {}],
    ['32 pairs', many(32)],
    ['a key of 64 signs', { ['k'.repeat(64)]: 'v' }],
    ['every sign that a key may have', { 'aZ09_.-': 'v' }],
    ['an empty value', { team: '' }],
    ['256 signs of three bytes each', { team: '\u4e2d'.repeat(256) }],
    ['4 KiB', ofBytes(4096)],
    ['a key that only begins like a reserved one', { rocketmq: 'v', 'rocketmq-x': 'v' }],
  ])('with %s are legal', (_, properties) => {
    expect(() => checkClientProperties(properties)).not.toThrow()
  })

  test.each<readonly [what: string, properties: Properties]>([
    ['33 pairs', many(33)],
    ['an empty key', { '': 'v' }],
    ['a key of 65 signs', { ['k'.repeat(65)]: 'v' }],
    ['a key that begins with a digit', { '1a': 'v' }],
    ['a blank in a key', { 'a b': 'v' }],
    ['a line break after a key', { 'a\n': 'v' }],
    ['a reserved key', { 'rocketmq.team': 'v' }],
    ['a value of 257 signs', { team: 'x'.repeat(257) }],
    ['4 KiB and a byte', ofBytes(4097)],
  ])('with %s are refused', (_, properties) => {
    expect(() => checkClientProperties(properties)).toThrow(
      expect.objectContaining({ status: Code.INVALID_CLIENT_PROPERTIES }),
    )
  })
})
