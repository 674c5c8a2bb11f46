/** The call with which a broker group relays messages for devices to the home group. */
import { struct } from '../../../base/encoding/layout.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import {
  addressedName,
  proposeSteps,
  RELAY_FIELDS,
  type RelayBatch,
  relayedEnd,
} from '../../../broker/api/mqtt.ts'
import { servesAsHome } from '../../../core/holder/election-calls.ts'
import type { Call } from '../../../routing/calls/call.ts'
import type { Calls } from '../../../routing/calls/calls.ts'
import { codecOf } from '../../../routing/calls/codecs.ts'

/** Throws WRONG_BROKER_GROUP unless the group has taken the batch, now or before. */
export const RELAY: Call<RelayBatch, object> = {
  name: 'mqtt relay',
  address: { envelope: 'link', id: 136 },
  request: codecOf(struct<RelayBatch>(RELAY_FIELDS)),
  reply: codecOf(struct({})),
  target: 'leader',
  permission: 'administrative',
  repeatable: true,
  timeoutMs: 10_000,
}

/** Serves `RELAY`. Call it once per member. */
export function serveRelay(calls: Calls, broker: Broker): void {
  calls.serve(RELAY, (batch) => takeRelayed(broker, batch))
}

/** A message that matches no filter is left out of the log. */
async function takeRelayed(broker: Broker, batch: RelayBatch): Promise<object> {
  const { mqtt } = broker.machine
  if (!broker.log.leading) throw new BrokerError('NOT_LEADER', 'this member does not lead')
  if (!servesAsHome(broker)) throw new BrokerError('WRONG_BROKER_GROUP', 'this is not the home group')
  const messages = batch.messages.filter(({ stored }) => {
    const name = addressedName(stored)
    return name !== undefined && mqtt.filterTree.filtersOf(name).length > 0
  })
  if (messages.length > 0) broker.groupSpace.requireSpace()
  await proposeSteps(broker.log, [{ type: 'relay', ...batch, messages }])
  if ((relayedEnd(mqtt, batch.source) ?? 0) >= batch.end) return {}
  const message = 'the home group has changed, or it records the sender under another cluster id'
  throw new BrokerError('WRONG_BROKER_GROUP', message)
}
