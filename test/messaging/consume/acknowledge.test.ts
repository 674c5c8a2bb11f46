import { describe, expect, test } from 'vitest'
import { ACK_CODEC } from '../../../src/frontends/grpc/calls/receipt-calls.ts'
import { statusOf } from '../../../src/messaging/status.ts'
import type { Draft } from '../../../src/rpc/draft.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import type { AckMessageRequest, AckMessageResponse } from '../../../src/rpc/generated/apache-service.ts'
import { encodeReceiptHandle } from '../../support/receipt-handles.ts'
import { v2, world, type World } from '../../frontends/grpc/support/facade-world.ts'
import { runOperation } from '../../frontends/grpc/support/leader-call.ts'
import { receiptAt } from '../../frontends/grpc/support/receive-world.ts'

const requests = v2<AckMessageRequest>('AckMessageRequest')
const responses = v2<AckMessageResponse>('AckMessageResponse')

const GOOD = encodeReceiptHandle(receiptAt(5))
const FOREIGN = encodeReceiptHandle(receiptAt(5, 4))

function ackBytes(handles: readonly string[], changes: Draft<AckMessageRequest> = {}): Buffer {
  return requests.encode({
    group: { name: 'billing' },
    topic: { name: 'orders' },
    entries: handles.map((receiptHandle, i) => ({ messageId: `m${i}`, receiptHandle })),
    ...changes,
  })
}

async function ack({ context }: World, request: Uint8Array): Promise<AckMessageResponse> {
  const reply = await runOperation(context, ACK_CODEC, request)
  return responses.decode(reply)
}

describe('an ack', () => {
  test('is answered entry by entry', async () => {
    const at = world()
    expect(await ack(at, ackBytes([GOOD]))).toMatchObject({
      status: { code: Code.OK },
      entries: [{ messageId: 'm0', receiptHandle: GOOD, status: { code: Code.OK } }],
    })
    expect(at.operations.acks).toMatchObject([{ receipts: [receiptAt(5)], clientId: 'host@1@0@abc' }])
  })

  test('with handles that are not readable or of another group still acks the others', async () => {
    const answer = await ack(world(), ackBytes(['rubbish', GOOD, FOREIGN]))
    expect(answer.status?.code).toBe(Code.MULTIPLE_RESULTS)
    expect(answer.entries.map(({ status }) => status?.code)).toEqual([
      Code.INVALID_RECEIPT_HANDLE,
      Code.OK,
      Code.INVALID_RECEIPT_HANDLE,
    ])
  })

  test('names the cause of each invalid handle', async () => {
    const at = world()
    at.operations.onAck = () => Promise.resolve([false, false, false])
    const { entries } = await ack(at, ackBytes([GOOD.slice(0, -2), GOOD, FOREIGN]))
    expect(entries.map(({ status }) => status?.message)).toEqual([
      expect.stringContaining('is not readable'),
      expect.stringContaining('has expired'),
      expect.stringContaining('belongs to another group'),
    ])
  })

  test('of an earlier delivery is told so', async () => {
    const at = world()
    at.operations.onAck = () => Promise.resolve([false])
    expect((await ack(at, ackBytes([GOOD]))).status?.code).toBe(Code.INVALID_RECEIPT_HANDLE)
  })

  test.each<readonly [what: string, code: number, request: Uint8Array]>([
    ['no entries', Code.INTERNAL_SERVER_ERROR, ackBytes([])],
    ['no topic', Code.ILLEGAL_TOPIC, ackBytes([GOOD], { topic: null })],
    ['an illegal group', Code.ILLEGAL_CONSUMER_GROUP, ackBytes([GOOD], { group: { name: 'a b' } })],
  ])('with %s is refused', async (_, code, request) => {
    expect(await ack(world(), request).catch(statusOf)).toMatchObject({ code })
  })
})

test('a refusal repeats every entry, because clients look there first', () => {
  const status = { code: Code.PROXY_TIMEOUT, message: 'late' }
  expect(responses.decode(ACK_CODEC.refusal(ackBytes([GOOD, 'x']), status))).toEqual({
    status,
    entries: [
      { messageId: 'm0', receiptHandle: GOOD, status },
      { messageId: 'm1', receiptHandle: 'x', status },
    ],
  })
  expect(responses.decode(ACK_CODEC.refusal(Uint8Array.from([0x0a, 0x7f]), status))).toEqual({
    status,
    entries: [],
  })
})
