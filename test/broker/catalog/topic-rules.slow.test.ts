import { expect, test } from 'vitest'
import { millis } from '../../../src/base/brand.ts'
import { TOPIC_TYPE_MIXED } from '../../../src/broker/machine/index.ts'
import { requireTypes } from '../../../src/broker/catalog/topic-rules.ts'
import { MessageType } from '../../../src/rpc/generated/apache-enums.ts'

const { NORMAL, FIFO, DELAY, TRANSACTION, LITE, PRIORITY } = MessageType
const ALL = [NORMAL, FIFO, DELAY, TRANSACTION, LITE, PRIORITY]

function takenBy(messageType: number, name = 't'): number[] {
  const rest = {
    id: 1,
    queues: [1],
    createdAt: millis(0),
    permission: 4,
    retentionMs: millis(0),
    liteExpirationMs: millis(0),
  }
  return ALL.filter((type) => {
    try {
      requireTypes({ ...rest, name, messageType }, new Set([type]))
      return true
    } catch (error) {
      expect(error).toMatchObject({ code: 'WRONG_MESSAGE_TYPE' })
      return false
    }
  })
}

test('a topic takes messages of its own type and no others', () => {
  for (const type of ALL) expect(takenBy(type)).toEqual([type])
})

test('a mixed topic takes what RocketMQ had before there were priorities and lite topics', () => {
  expect(takenBy(TOPIC_TYPE_MIXED)).toEqual([NORMAL, FIFO, DELAY, TRANSACTION])
})

test('a dead letter topic takes everything but half messages', () => {
  expect(takenBy(NORMAL, '%DLQ%g')).toEqual(ALL.filter((type) => type !== TRANSACTION))
})
