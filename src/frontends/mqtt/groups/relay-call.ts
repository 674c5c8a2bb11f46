/** The calls with which a broker group relays messages for devices to the home group. */
import { optional, struct, TEXT } from '../../../base/encoding/layout.ts'
import { BrokerError } from '../../../base/errors.ts'
import { type Broker, readBarrier } from '../../../broker/api/lifecycle.ts'
import {
  addressedName,
  proposeSteps,
  RELAY_FIELDS,
  RELAY_POSITION,
  type RelayBatch,
  type RelayPosition,
  relayedEnd,
} from '../../../broker/api/mqtt.ts'
import { MQTT_RELAY_CURSOR_LEVEL } from '../../../broker/machine/levels.ts'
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

/**
 * How far the home group has taken the relay queue of the named group; `undefined` if it has taken nothing. Throws
 * WRONG_BROKER_GROUP, and NOT_IMPLEMENTED if the home group's format level may have dropped the position.
 */
export const RELAYED_POSITION: Call<string, RelayPosition | undefined> = {
  name: 'mqtt relayed position',
  address: { envelope: 'link', id: 151 },
  request: codecOf(TEXT),
  reply: codecOf(optional(RELAY_POSITION)),
  target: 'leader',
  permission: 'administrative',
  repeatable: true,
  timeoutMs: 3_000,
}

/** Serves `RELAY` and `RELAYED_POSITION`. Call it once per member. */
export function serveRelay(calls: Calls, broker: Broker): void {
  calls.serve(RELAY, (batch) => takeRelayed(broker, batch))
  calls.serve(RELAYED_POSITION, (source) => relayedPosition(broker, source))
}

async function relayedPosition(broker: Broker, source: string): Promise<RelayPosition | undefined> {
  await readBarrier(broker.log)
  if (!servesAsHome(broker)) throw new BrokerError('WRONG_BROKER_GROUP', 'this is not the home group')
  const { mqtt, level } = broker.machine
  const position = mqtt.cluster.fields.sources.find(({ name }) => name === source)
  if (position !== undefined || level >= MQTT_RELAY_CURSOR_LEVEL) return position
  throw new BrokerError('NOT_IMPLEMENTED', `the home group is below format level ${MQTT_RELAY_CURSOR_LEVEL}`)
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
  if (messages.length > 0) {
    broker.groupSpace.requireSpace()
    broker.pacer.requireRoom()
  }
  await proposeSteps(broker.log, [{ type: 'relay', ...batch, messages }])
  if ((relayedEnd(mqtt, batch.source) ?? 0) >= batch.end) return {}
  const message = 'the home group has changed, or it records the sender under another cluster id'
  throw new BrokerError('WRONG_BROKER_GROUP', message)
}
