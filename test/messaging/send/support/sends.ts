/** Sends and their results, for tests in which a function stands for the leader. */
import { utf8Text } from '../../../../src/base/bytes.ts'
import { messageRanges } from '../../../../src/messaging/send/cut-message.ts'
import { MessageScan } from '../../../../src/messaging/send/scan-message.ts'
import type { MessageSend, Stored } from '../../../../src/messaging/send/send-request.ts'

export function sendOf(payload: Uint8Array, isKeyed = false): MessageSend {
  return { payload, isKeyed, isBackup: false }
}

export function storedOf({ payload }: MessageSend, firstOffset = 0): Stored[] {
  const ranges = messageRanges(payload)
  const scan = new MessageScan(payload)
  return Array.from({ length: ranges.length / 2 }, (_, at) => {
    scan.scan(ranges[2 * at], ranges[2 * at + 1])
    const { start: idStart, end: idEnd } = scan.messageId
    return { idStart, idEnd, offset: firstOffset + at, transactionId: undefined, recallHandle: undefined }
  })
}

export function idOf({ payload }: MessageSend, { idStart, idEnd }: Stored): string {
  return utf8Text(payload.subarray(idStart, idEnd))
}
