import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { entryText } from '../../../src/admin/access/access-admin.ts'
import { parseEntry } from '../../../src/admin/access/access-changes.ts'
import { parsePlainAccount, plainAccountOf } from '../../../src/admin/rocketmq/plain-account.ts'
import { onGroup, onTopic, type Permission } from '../../../src/auth/permission.ts'
import { grants } from '../../../src/auth/policy.ts'

const TOPICS = ['a', 'ab', '%DLQ%g', '%DLQ%h']
const GROUPS = ['g', 'h']
const WORD = fc.constantFrom('PUB', 'SUB', 'PUB|SUB', 'DENY', 'sub')
const items = (names: string[]) =>
  fc.array(
    fc.tuple(fc.constantFrom(...names), WORD).map((pair) => pair.join('=')),
    { maxLength: 4 },
  )
const ACCOUNTS = fc.record({
  accessKey: fc.constant('shop'),
  admin: fc.boolean(),
  defaultTopicPerm: WORD,
  defaultGroupPerm: WORD,
  topicPerms: items([...TOPICS, 'a*']),
  groupPerms: items(GROUPS),
})

function may(account: object, permission: Permission): boolean {
  const { type, entries } = parsePlainAccount(account)
  return type === 'Super' || grants(entries.map(parseEntry), 'c', permission)
}

test('a user may publish and subscribe where its account could, and nowhere else', async () => {
  await fc.assert(
    fc.property(ACCOUNTS, (account) => {
      const { admin, topicPerms, groupPerms, defaultTopicPerm, defaultGroupPerm } = account
      const had = (list: string[], fallback: string, name: string, word: string): boolean =>
        (admin && topicPerms.length + groupPerms.length === 0) ||
        (list.findLast((one) => one.startsWith(`${name}=`))?.split('=')[1] ?? fallback).includes(word)
      for (const name of GROUPS)
        expect(may(account, onGroup(name, 'Sub'))).toBe(had(groupPerms, defaultGroupPerm, name, 'SUB'))
      for (const name of TOPICS) {
        for (const [word, permission] of [
          ['PUB', onTopic(name, 'Pub')],
          ['SUB', onTopic(name, 'Sub', 'Get')],
        ] as const) {
          const [before, after] = [had(topicPerms, defaultTopicPerm, name, word), may(account, permission)]
          expect(after).toBe(name.startsWith('%') ? before && after : before)
        }
      }
      for (const name of GROUPS) {
        expect(may(account, onGroup(name, 'AutoCreate'))).toBe(
          admin || had(groupPerms, defaultGroupPerm, name, 'SUB'),
        )
        expect(may(account, onGroup(name, 'Create'))).toBe(admin)
      }
      for (const name of ['a', 'ab', 'new'])
        expect(may(account, onTopic(name, 'AutoCreate'))).toBe(
          admin || had(topicPerms, defaultTopicPerm, name, 'PUB'),
        )
      expect(may(account, onTopic('new', 'Create'))).toBe(admin)
    }),
    { seed: 1, numRuns: 500 },
  )
})

test('the account that shows a user maps to the same policy', async () => {
  const policyOf = (account: object) => parsePlainAccount(account).entries.map(parseEntry).map(entryText)
  await fc.assert(
    fc.property(ACCOUNTS, (account) => {
      const { name, type, unsupported } = parsePlainAccount(account)
      fc.pre(unsupported.length === 0)
      const again = policyOf(plainAccountOf(name, type, policyOf(account)))
      expect(new Set(again)).toEqual(new Set(policyOf(account)))
    }),
    { seed: 1, numRuns: 500 },
  )
})

test('a white list and a pattern are reported, and a numeric secret is text', () => {
  const account = {
    accessKey: 'shop',
    secretKey: 12345678,
    whiteRemoteAddress: '10.*',
    topicPerms: ['a*=PUB'],
  }
  expect(parsePlainAccount(account)).toMatchObject({
    secretKey: '12345678',
    entries: [],
    unsupported: [expect.stringContaining('whiteRemoteAddress'), expect.stringContaining('"a*"')],
  })
  expect(() => parsePlainAccount({ accessKey: 'shop', topicPerms: ['a'] })).toThrow('NAME=PERMISSION')
})
