/** Extracts the fields that determine a SendMessageRequest's broker group, without decoding it. Pure. */
import { FNV_START, fnv, hash64, mix } from '../../base/encoding/hash64.ts'
import type { SendTarget } from '../groups/send-choice.ts'
import { MessageType } from '../../rpc/generated/apache-enums.ts'
import { messageTypeOf } from './check-message.ts'
import { refuseMalformed, topicOf } from './cut-message.ts'
import type { MessageScan } from './scan-message.ts'
import { outlineOf } from './send-outline.ts'

/** Throws `Refusal` only for a request that `cutSendRequest` refuses too. */
export function sendTargetOf(request: Uint8Array): SendTarget {
  try {
    return targetOf(request)
  } catch (error) {
    return refuseMalformed(error)
  }
}

function targetOf(bytes: Uint8Array): SendTarget {
  const outline = outlineOf(bytes)
  const topic = topicOf(outline.first)
  const orderedKeys: bigint[] = []
  for (const scan of outline.keyed) {
    const type = messageTypeOf(scan)
    if (type !== MessageType.FIFO && type !== MessageType.LITE) continue
    const { start, end } = type === MessageType.FIFO ? scan.messageGroup : scan.liteTopic
    // A message that lacks its key is left for the leader to refuse.
    if (end > start) orderedKeys.push(hash64(bytes.subarray(start, end)))
  }
  return { topic, orderedKeys, spread: spreadOf(outline.first) }
}

/**
 * A delayed or transactional message can have a message group without being ordered. `SendOrder` merges such sends,
 * so they are spread by message group: a retry must reach the same broker group whether it is sent alone or merged.
 */
function spreadOf({ bytes, messageGroup, messageId }: MessageScan): number {
  const { start, end } = messageGroup.end > messageGroup.start ? messageGroup : messageId
  return mix(fnv(bytes, start, end, FNV_START))
}
