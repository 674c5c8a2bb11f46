/**
 * The MQTT and AMQP sockets of one group. Its holders reach the home group through the production calls. A client that signs in
 * passes the member's access control, and the others may do everything.
 */
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { Aborter, type Signal } from '../../../../src/base/signal.ts'
import { holderName } from '../../../../src/broker/api/holders.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import { proposeSteps } from '../../../../src/broker/mqtt/mqtt-maintenance.ts'
import type { MqttStore } from '../../../../src/broker/mqtt/mqtt-store.ts'
import { servesAsHome } from '../../../../src/core/holder/election-calls.ts'
import { authenticator as amqpAuthenticator } from '../../../../src/frontends/amqp/access/authenticate.ts'
import { AmqpHolder } from '../../../../src/frontends/amqp/endpoint/holder.ts'
import type { Authenticate as AmqpAuthenticate } from '../../../../src/frontends/amqp/endpoint/ports.ts'
import { storeAt as amqpStoreAt } from '../../../../src/frontends/amqp/store-calls.ts'
import { authenticator as mqttAuthenticator } from '../../../../src/frontends/mqtt/access/authenticate.ts'
import { MqttHolder } from '../../../../src/frontends/mqtt/session/holder.ts'
import type { Authenticate as MqttAuthenticate } from '../../../../src/frontends/mqtt/session/ports.ts'
import { storeAt as mqttStoreAt } from '../../../../src/frontends/mqtt/store-calls.ts'
import { standbyNotice } from '../../../../src/routing/standby-clients.ts'
import { admitting } from '../../../support/simulated/sim-amqp-endpoint.ts'
import { ALLOW_ALL } from '../../../support/simulated/sim-mqtt.ts'
import { ABSENT_GROUP } from '../clients/catalog.ts'
import type { Cluster } from './cluster.ts'
import { HolderNetwork, type HolderParts } from './holder-network.ts'

const LATE_COPY_MS_MAX = 1_500

export interface SiteHolders {
  readonly mqtt: HolderNetwork
  readonly amqp: HolderNetwork
}

type Submit<Batch, Reply> = (batch: Batch, signal: Signal) => Promise<Reply>
/** Adds faults to the `submit` of a store. `at` is the same method of a leader. */
type Faults = <Batch, Reply>(
  submit: Submit<Batch, Reply>,
  at: (leader: Broker) => { submit: Submit<Batch, Reply> },
) => Submit<Batch, Reply>

/** With `losesBatches`, some replies are lost, and some batches reach a leader a second time much later. */
export function holdersOf(cluster: Cluster, prng: Prng, { losesBatches = false } = {}): SiteHolders {
  const faults: Faults = losesBatches ? batchFaults(cluster, prng.split()) : (submit) => submit
  const mqtt: HolderNetwork = new HolderNetwork(cluster, prng.split(), (holder) =>
    openMqtt(holder, faults, () => mqtt.disturb(holder.member)),
  )
  const amqp = new HolderNetwork(cluster, prng.split(), (holder) => openAmqp(holder, faults))
  return { mqtt, amqp }
}

function openMqtt(holder: HolderParts, faults: Faults, disturb: () => void): MqttHolder {
  const { parts } = holder.service
  const store = mqttStoreAt(parts.links.calls, parts.homeGroup)
  const submit: MqttStore['submit'] = async (batch, signal) => {
    const submitted = await store.submit(batch, signal)
    // Such a refusal ends its connection.
    if (submitted.results?.some((one) => one.type === 'refused' && one.refusal === 'groupClosed')) disturb()
    return submitted
  }
  const signIn = mqttAuthenticator(parts)
  const authenticate: MqttAuthenticate = async (packet, ...client) =>
    packet.userName === undefined ? ALLOW_ALL : signIn(packet, ...client)
  return new MqttHolder({
    ...optionsOf(holder),
    store: { ...store, submit: faults(submit, ({ mqtt }) => mqtt) },
    authenticate,
  })
}

function openAmqp(holder: HolderParts, faults: Faults): AmqpHolder {
  const { parts } = holder.service
  const store = amqpStoreAt(parts.links.calls, parts.homeGroup)
  const signIn = amqpAuthenticator(parts)
  const authenticate: AmqpAuthenticate = (peer) => ({
    ...admitting()(peer),
    mechanisms: ['PLAIN', 'ANONYMOUS'],
    start: (mechanism, response) =>
      (mechanism === 'PLAIN' ? signIn : admitting())(peer).start(mechanism, response),
  })
  return new AmqpHolder({
    ...optionsOf(holder),
    store: { ...store, submit: faults(store.submit.bind(store), ({ amqp }) => amqp) },
    authenticate,
    messageBytesMax: () => 10_000,
  })
}

function optionsOf({ service, options }: HolderParts) {
  const { config, ownId, members } = service.parts
  const redirection = (): string | undefined => standbyNotice(members.members, ownId)
  return { ...options, member: holderName(config.group, ownId), redirection }
}

function batchFaults(cluster: Cluster, prng: Prng): Faults {
  return (submit, at) => async (batch, signal) => {
    const repeat = async (): Promise<void> => {
      await cluster.sleep(prng.below(LATE_COPY_MS_MAX))
      await cluster.call(({ broker }) => at(broker).submit(batch, new Aborter()))
    }
    if (prng.chance(0.01)) cluster.spawn(repeat())
    electWithoutAbsentGroup(cluster)
    const submitted = await submit(batch, signal)
    if (prng.chance(0.02)) throw new BrokerError('TIMEOUT', 'the reply was lost', { outcome: 'unknown' })
    return submitted
  }
}

/** The election of a home group needs the answer of every recorded group, so it cannot end while the explorer's is recorded. */
function electWithoutAbsentGroup(cluster: Cluster): void {
  for (const { service } of cluster.leaders) {
    if (!service?.broker.brokerGroups.groups.has(ABSENT_GROUP) || servesAsHome(service.broker)) continue
    const { log, machine } = service.broker
    const step = { type: 'takeRole', epoch: machine.mqtt.cluster.fields.epoch } as const
    cluster.spawn(cluster.callOn(service, () => proposeSteps(log, [step])).then(() => undefined))
  }
}
