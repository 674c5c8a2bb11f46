/** Stored messages as the facade makes them out of what a client sends. */
import { cutSendRequest } from '../../src/messaging/send/cut-message.ts'
import type { SystemProperties } from '../../src/rpc/generated/apache-definition.ts'
import type { SendMessageRequest } from '../../src/rpc/generated/apache-service.ts'
import type { Draft } from '../../src/rpc/draft.ts'
import { codecOf } from '../../src/rpc/protos.ts'

const requests = codecOf<SendMessageRequest>('apache.rocketmq.v2.SendMessageRequest')

/** A message of topic `orders` with these system and user properties. */
export function storedFor(
  system: Draft<SystemProperties>,
  userProperties: Readonly<Record<string, string>> = {},
  body: string | Uint8Array = 'body',
  storedAtMs = 1_790_000_000_000,
): Uint8Array {
  const request = requests.encode({
    messages: [
      {
        topic: { resourceNamespace: '', name: 'orders' },
        userProperties,
        systemProperties: { messageId: '01', messageType: 1, bodyEncoding: 1, ...system },
        body: Buffer.from(body),
      },
    ],
  })
  return Buffer.concat(cutSendRequest(request, 'client', storedAtMs).messages)
}
