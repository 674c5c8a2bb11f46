/** `createTopic` against a scripted broker. */
import { expect, test } from 'vitest'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { createTopic } from '../../../src/cli/topics/topic-creation.ts'
import { scriptedAdmin } from '../scripted-admin.ts'

const PLAIN = { messageType: TOPIC_TYPES.NORMAL, queueCount: 4 }
const KEPT = { ...PLAIN, keepUnconsumed: true }
const MISSING = new BrokerError('TOPIC_NOT_FOUND', 'no such topic')

test('a refused lite expiration names the type that takes it', async () => {
  const { admin } = scriptedAdmin({ CreateTopic: new BrokerError('BAD_REQUEST', 'refused') })
  await expect(createTopic(admin, 't', { ...PLAIN, liteExpirationMs: 60_000 })).rejects.toThrow(
    'refused; add --type LITE, or omit --lite-expiration',
  )
  await expect(createTopic(admin, 't', PLAIN)).rejects.toThrow(/^refused$/)
})

test('a creation can be repeated with the same settings, and changes no existing topic', async () => {
  const { admin, called } = scriptedAdmin({ DescribeTopic: { summary: KEPT }, CreateTopic: {} })
  await createTopic(admin, 't', KEPT)
  await expect(createTopic(admin, 't', { ...KEPT, keepUnconsumed: false })).rejects.toThrow(
    'topic update t --no-keep-unconsumed',
  )
  expect(called).not.toContain('UpdateTopic')
})

test('a user who may not apply the settings leaves no topic behind', async () => {
  const forbidden = new BrokerError('FORBIDDEN', 'no Update')
  const { admin, called } = scriptedAdmin({ DescribeTopic: MISSING, UpdateTopic: forbidden, CreateTopic: {} })
  await expect(createTopic(admin, 't', KEPT)).rejects.toBe(forbidden)
  expect(called).not.toContain('CreateTopic')
})
