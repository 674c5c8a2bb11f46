import { expect, test } from 'vitest'
import { onCluster, onTopic } from '../../../src/auth/permission.ts'
import { explainDecision, explainWithOrigins } from '../../../src/cli/access/acl-explanation.ts'
import type { AclEntry, UserDetail, UserSummary } from '../../../src/rpc/generated/access-types.ts'

function entry(resource: string, more: Partial<AclEntry> = {}): AclEntry {
  return { resource, actions: ['All'], sourceIps: [], decision: 'Allow', ...more }
}

function detail(entries: readonly AclEntry[], more: Partial<UserSummary> = {}): UserDetail {
  const times = { previousSecretExpiresMs: 0, createdMs: 0, updatedMs: 0 }
  const user = {
    name: 'ann',
    type: 'Normal',
    enabled: true,
    hasPreviousSecret: false,
    entryCount: 0,
    ...times,
  }
  return { user: { ...user, ...more }, entries, cluster: 'main', origins: [] }
}

test('the explanation names the entries that decide', () => {
  const [allow, deny, cluster] = [
    entry('Topic:a*'),
    entry('Topic:ab', { decision: 'Deny' }),
    entry('Cluster:main'),
  ]
  const user = detail([allow, deny, cluster])
  expect(explainDecision(user, onTopic('a', 'Pub'), undefined)).toMatchObject({
    allowed: true,
    entries: [allow],
  })
  expect(explainDecision(user, onTopic('ab', 'Pub'), undefined)).toMatchObject({
    allowed: false,
    entries: [deny],
  })
  expect(explainDecision(user, onTopic('b', 'Pub'), undefined)).toMatchObject({ allowed: false, entries: [] })
  expect(explainDecision(user, onCluster('Get'), undefined)).toMatchObject({
    allowed: true,
    entries: [cluster],
  })
})

test('a source address is required where it matters', () => {
  const user = detail([entry('Topic:a', { sourceIps: ['10.0.0.0/8'] })])
  expect(() => explainDecision(user, onTopic('a', 'Pub'), undefined)).toThrow('--source-ip')
  expect(explainDecision(user, onTopic('a', 'Pub'), '10.1.1.1').allowed).toBe(true)
  expect(explainDecision(user, onTopic('a', 'Pub'), '11.1.1.1').reason).toBe(
    'no entry allows it from this address',
  )
})

test('entries do not apply to a super user or a disabled one', () => {
  const denied = [entry('*', { decision: 'Deny' })]
  expect(explainDecision(detail(denied, { type: 'Super' }), onCluster('Get'), undefined).allowed).toBe(true)
  expect(explainDecision(detail([entry('*')], { enabled: false }), onCluster('Get'), undefined).allowed).toBe(
    false,
  )
})

test('the owner and the topics of a consumer group decide on its dead letters', async () => {
  const origins = [
    { group: 'JMS_SUB_1', jms: false, topics: [], owner: '' },
    { group: 'JMS_SUB_1', jms: true, topics: ['a'], owner: 'bob' },
    { group: 'JMS_SUB_2', jms: true, topics: ['a'], owner: 'ann' },
    { group: 'g', jms: false, topics: ['a'], owner: '' },
    { group: 'h', jms: false, topics: ['%DLQ%g'], owner: '' },
  ]
  const isAllowed = async (name: string, more: Partial<AclEntry> = {}): Promise<boolean> => {
    const user = detail([entry('Group:*'), entry('Topic:a', more)])
    const explanation = await explainWithOrigins(
      user,
      onTopic(`%DLQ%${name}`, 'Sub'),
      undefined,
      async (groups) => origins.filter(({ group }) => groups.includes(group)),
    )
    return explanation.allowed
  }
  expect(await isAllowed('JMS_SUB_1')).toBe(false)
  expect(await isAllowed('JMS_SUB_2')).toBe(true)
  expect(await isAllowed('h')).toBe(true)
  expect(await isAllowed('h', { decision: 'Deny' })).toBe(false)
  expect(await isAllowed('unknown', { decision: 'Deny' })).toBe(true)
  await expect(isAllowed('JMS_SUB_2', { sourceIps: ['10.0.0.0/8'] })).rejects.toThrow('--source-ip')
})
