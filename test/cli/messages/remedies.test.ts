/** What `produce` and `consume` advise after a refusal. */
import { expect, test } from 'vitest'
import { TOPIC_RULES, TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { receiveRemedy } from '../../../src/cli/messages/consumer-setup.ts'
import { sendRemedy, topicTypeFor } from '../../../src/cli/messages/send-remedies.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { scriptedAdmin } from '../scripted-admin.ts'

const FORBIDDEN = new BrokerError('FORBIDDEN', 'refused')
const OTHER = new BrokerError('BAD_REQUEST', 'refused')
const OPEN = 'topic update t --permission read-write'
const { choices } = TOPIC_RULES.permission

test('only a forbidden send to a closed topic is told to open it', async () => {
  const { admin } = scriptedAdmin({ DescribeTopic: { summary: { name: 't', permission: choices.read } } })
  expect(await sendRemedy(admin, 't', {}, FORBIDDEN)).toContain(OPEN)
  expect(await sendRemedy(admin, 't', {}, OTHER)).toBeUndefined()
})

test('only a forbidden receive from a closed topic is told to open it', async () => {
  const { admin } = scriptedAdmin({ DescribeTopic: { summary: { name: 't', permission: choices.write } } })
  const consumer = { admin, topic: 't', group: 'g' }
  expect(await receiveRemedy(consumer, FORBIDDEN)).toContain(OPEN)
  expect(await receiveRemedy(consumer, OTHER)).toBeUndefined()
})

test('the flags of a message decide the type of its topic, and the flag to replace', async () => {
  expect([{}, { messageGroup: 'a' }, { delay: 5 }, { priority: 0 }].map(topicTypeFor)).toEqual([
    'NORMAL',
    'FIFO',
    'DELAY',
    'PRIORITY',
  ])
  const { admin } = scriptedAdmin({ DescribeTopic: { summary: { messageType: TOPIC_TYPES.DELAY } } })
  const cause = { code: Code.MESSAGE_PROPERTY_CONFLICT_WITH_TYPE }
  expect(await sendRemedy(admin, 't', { priority: 1 }, new BrokerError('BAD_REQUEST', '', { cause }))).toBe(
    'replace --priority with --delay SECONDS',
  )
})
