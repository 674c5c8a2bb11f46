/** Extracts the fields that determine a SendMessageRequest's broker group, without decoding it. Pure. */
import { FNV_START, fnv, hash64, mix } from '../../base/encoding/hash64.ts'
import type { SendTarget } from '../../routing/groups/send-choice.ts'
import { Code, MessageType } from '../../rpc/generated/apache-enums.ts'
import { refuse } from '../refusal.ts'
import { messageTypeOf } from './check-message.ts'
import { messageRanges, refuseMalformed, topicOf } from './cut-message.ts'
import { MessageScan } from './scan-message.ts'

/** Throws `Refusal` only for a request that `cutSendRequest` refuses too. */
export function sendTargetOf(request: Uint8Array): SendTarget {
  try {
    return targetOf(new Uint8Array(request.buffer, request.byteOffset, request.byteLength))
  } catch (error) {
    return refuseMalformed(error)
  }
}

function targetOf(bytes: Uint8Array): SendTarget {
  const ranges = messageRanges(bytes)
  if (ranges.length === 0) refuse(Code.MESSAGE_CORRUPTED, 'no message to send')
  const scan = new MessageScan(bytes)
  const orderedKeys: bigint[] = []
  let topic = ''
  let spread = 0
  for (let i = 0; i < ranges.length; i += 2) {
    scan.scan(ranges[i] as number, ranges[i + 1] as number)
    if (i === 0) {
      topic = topicOf(scan)
      spread = spreadOf(scan)
    }
    const type = messageTypeOf(scan)
    if (type !== MessageType.FIFO && type !== MessageType.LITE) continue
    const { start, end } = type === MessageType.FIFO ? scan.messageGroup : scan.liteTopic
    // A message that lacks its key is left for the leader to refuse.
    if (end > start) orderedKeys.push(hash64(bytes.subarray(start, end)))
  }
  return { topic, orderedKeys, spread }
}

/**
 * A delayed or transactional message can have a message group without being ordered. `SendBatcher` merges such sends,
 * so they are spread by message group: a retry must reach the same broker group whether it is sent alone or merged.
 */
function spreadOf({ bytes, messageGroup, messageId }: MessageScan): number {
  const { start, end } = messageGroup.end > messageGroup.start ? messageGroup : messageId
  return mix(fnv(bytes, start, end, FNV_START))
}
