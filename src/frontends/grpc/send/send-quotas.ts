/** Describes a SendMessageRequest to the quotas. */
import type { Core } from '../../../core/core.ts'
import type { ClientConnection, Write } from '../../../core/quotas/quota.ts'
import type { Signal } from '../../../base/signal.ts'
import { Refusal } from '../../../messaging/refusal.ts'
import { outlineOf, sendTopicOf } from '../../../messaging/send/send-outline.ts'

/** Throws `Refusal` for a request that the leader would refuse as malformed. */
export function writeOf(
  request: Uint8Array,
  user?: string,
  connection?: ClientConnection,
): Write & { readonly topic: string } {
  const topic = sendTopicOf(request)
  return { user, topic, messages: outlineOf(request).count, bytes: request.byteLength, connection }
}

/** Applies the topic's quotas to a send that a member of broker group `from` has routed here. Throws `BrokerError`. */
export async function admitRoutedSend(
  { quotas, routes }: Pick<Core, 'quotas' | 'routes'>,
  from: string,
  request: Uint8Array,
  signal: Signal,
): Promise<void> {
  let write: ReturnType<typeof writeOf>
  try {
    write = writeOf(request)
  } catch (error) {
    // The leader part answers it with its specific code.
    if (error instanceof Refusal) return
    throw error
  }
  if (!quotas.limitsTopic(write.topic)) return
  const route = routes.cached(write.topic) ?? (await routes.lookUp(write.topic, signal))
  quotas.admitRouted(write, route?.shards.some(({ group }) => group === from) === true)
}
