import { describe, expect, test } from 'vitest'
import { millis } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { encodeRecallHandle } from '../../../src/broker/message/recall-handle.ts'
import { RECALL_CODEC } from '../../../src/frontends/grpc/calls/producer-calls.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import type {
  RecallMessageRequest,
  RecallMessageResponse,
} from '../../../src/rpc/generated/apache-service.ts'
import { headFor, v2, world } from '../../frontends/grpc/support/facade-world.ts'
import { runOperation } from '../../frontends/grpc/support/leader-call.ts'

const requests = v2<RecallMessageRequest>('RecallMessageRequest')
const responses = v2<RecallMessageResponse>('RecallMessageResponse')

const timer = { id: 9, dueMs: millis(1_900_000_000_000) }
const HANDLE = encodeRecallHandle('broker-0', { topicId: 3, timer, messageId: Buffer.from('id') })

function request(recallHandle = HANDLE, name = 'orders'): Buffer {
  return requests.encode({ topic: { name }, recallHandle })
}

describe('a recall', () => {
  test('asks for the message that the handle names and is answered with its id', async () => {
    const { context, operations } = world()
    const head = headFor('recallMessage')
    const reply = await runOperation(context, RECALL_CODEC, request())
    const ok = { code: Code.OK, message: 'OK' }
    expect(responses.decode(reply)).toEqual({ status: ok, messageId: 'id' })
    expect(operations.recalls).toEqual([
      { requestKey: head.requestKey, topic: 'orders', topicId: 3, timer, messageId: 'id' },
    ])
  })

  test('with what is no handle is refused as by RocketMQ', async () => {
    const { context, operations } = world()
    const asked = runOperation(context, RECALL_CODEC, request('nonsense'))
    await expect(asked).rejects.toMatchObject({ status: Code.INTERNAL_SERVER_ERROR })
    expect(operations.recalls).toEqual([])
  })

  test('needs a topic and passes on what the leader throws', async () => {
    const { context, operations } = world()
    const bad = runOperation(context, RECALL_CODEC, request(HANDLE, ''))
    await expect(bad).rejects.toMatchObject({ code: 'ILLEGAL_TOPIC' })
    operations.onRecall = () => Promise.reject(new BrokerError('ILLEGAL_OPERATION', 'too late'))
    const late = runOperation(context, RECALL_CODEC, request())
    await expect(late).rejects.toMatchObject({ code: 'ILLEGAL_OPERATION' })
  })
})
