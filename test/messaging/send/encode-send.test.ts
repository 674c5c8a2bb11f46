import { expect, test } from 'vitest'
import { sendOf } from '../../../src/broker/restore/origin.ts'
import { cutSendRequest } from '../../../src/messaging/send/cut-message.ts'
import { encodeSend } from '../../../src/messaging/send/encode-send.ts'
import { Encoding } from '../../../src/rpc/generated/apache-enums.ts'
import { draftMessage, sendRequests, systemOf } from '../../frontends/grpc/support/facade-world.ts'

const ORIGIN = { bornMs: 5_000, bornHost: 'here' }

test("a message gets its origin, and keeps its sender's encoding and time of the first check", () => {
  const kept = { bodyEncoding: Encoding.GZIP, orphanedTransactionRecoveryDuration: { seconds: 9 } }
  const { payload } = encodeSend([{}, { systemProperties: { ...kept, bornHost: 'there' } }], ORIGIN)
  const born = { bornTimestamp: { seconds: 5 }, bornHost: 'here' }
  expect(sendRequests.decode(payload).messages).toMatchObject([
    { systemProperties: { ...born, bodyEncoding: Encoding.IDENTITY } },
    { systemProperties: { ...born, ...kept } },
  ])
})

test('a restore tells keyed sends apart by the schedule in their stored bytes', () => {
  const message = draftMessage({ systemProperties: systemOf({ deliveryTimestamp: { seconds: 60 } }) })
  const checkOf = (scheduleMs: number, isKeyed: boolean): number => {
    const { payload } = encodeSend([{ ...message, scheduleMs }], { ...ORIGIN, isKeyed })
    return sendOf(Buffer.concat(cutSendRequest(payload, 'client', 0).messages)).check
  }
  expect(checkOf(1, true)).not.toBe(checkOf(2, true))
  expect(checkOf(1, false)).toBe(checkOf(2, false))
})
