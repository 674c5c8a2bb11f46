import { Command } from 'commander'
import { expect, test } from 'vitest'
import type { Attributes } from '../../../src/base/attributes/attribute.ts'
import { GROUP_ATTRIBUTES } from '../../../src/base/attributes/group.ts'
import { TOPIC_ATTRIBUTES } from '../../../src/base/attributes/topic.ts'
import {
  attributeSentences,
  attributesIn,
  withAttributes,
} from '../../../src/cli/options/attribute-options.ts'

function parse(table: Attributes, verb: 'create' | 'update', line: string): object {
  const command = withAttributes(new Command(), verb, table)
    .exitOverride()
    .configureOutput({ writeErr: () => {} })
  return attributesIn(table, command.parse(line.split(' '), { from: 'user' }).opts())
}

test.each([
  ['create', '--queues 3', { messageType: 1, queueCount: 3 }],
  ['create', '--type LITE --lite-expiration 2m', { messageType: 5, liteExpirationMs: 120_000 }],
  ['update', '--permission read --retention 1h', { permission: 2, retentionMs: 3_600_000 }],
  ['update', '--retention LOG --lite-expiration default', { retentionMs: 0, liteExpirationMs: 0 }],
] as const)('topic %s %s sets %o', (verb, line, settings) => {
  expect(parse(TOPIC_ATTRIBUTES, verb, line)).toEqual(settings)
})

test('an update of a group sets only the attributes that it names', () => {
  expect(parse(GROUP_ATTRIBUTES, 'update', '--priority-factor 0')).toEqual({ priorityFactor: 0 })
  expect(parse(GROUP_ATTRIBUTES, 'update', '--lite-quota 7')).toEqual({ liteSubscriptionQuota: 7 })
  expect(parse(GROUP_ATTRIBUTES, 'update', '--paused')).toEqual({ paused: true })
  expect(parse(GROUP_ATTRIBUTES, 'update', '--no-paused')).toEqual({ paused: false })
})

test.each([
  ['--queues 1025', 'give a whole number from 1 to 1024.'],
  ['--retention soon', 'give a time such as 30m, 12h or 3d, or log.'],
  ['--order', "unknown option '--order'"],
])('topic update %s is refused', (line, reason) => {
  expect(() => parse(TOPIC_ATTRIBUTES, 'update', line)).toThrow(reason)
})

test('a group is described with the attributes that were set, and with none by an older member', () => {
  expect(attributeSentences(GROUP_ATTRIBUTES, { priorityFactor: 80, liteSubscriptionQuota: 50 })).toEqual([
    '80% of its receives are served by priority.',
    'A client can subscribe to at most 50 lite topics.',
  ])
  expect(attributeSentences(GROUP_ATTRIBUTES, { priorityFactor: 100, liteSubscriptionQuota: 2_000 })).toEqual(
    [],
  )
  expect(attributeSentences(GROUP_ATTRIBUTES, { liteSubscriptionQuota: 0 })).toEqual([])
})

test('only a flag that an update can change has a negation', () => {
  expect(parse(GROUP_ATTRIBUTES, 'create', '--no-paused')).toMatchObject({ paused: false })
  expect(() => parse(GROUP_ATTRIBUTES, 'create', '--no-fifo')).toThrow("unknown option '--no-fifo'")
})
