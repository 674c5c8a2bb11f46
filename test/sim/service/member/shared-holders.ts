/**
 * The MQTT and AMQP holders that all clients of a seed share. A client that signs in passes the production access control.
 * The others may do everything.
 */
import { authenticator as amqpAuthenticator } from '../../../../src/frontends/amqp/access/authenticate.ts'
import { AmqpHolder } from '../../../../src/frontends/amqp/endpoint/holder.ts'
import type { Authenticate as AmqpAuthenticate } from '../../../../src/frontends/amqp/endpoint/ports.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { Aborter } from '../../../../src/base/signal.ts'
import type { AmqpStore } from '../../../../src/broker/amqp/amqp-store.ts'
import type { MqttStore } from '../../../../src/broker/mqtt/mqtt-store.ts'
import { authenticator as mqttAuthenticator } from '../../../../src/frontends/mqtt/access/authenticate.ts'
import { MqttHolder } from '../../../../src/frontends/mqtt/session/holder.ts'
import type { Authenticate as MqttAuthenticate } from '../../../../src/frontends/mqtt/session/ports.ts'
import { admitting } from '../../../support/simulated/sim-amqp-endpoint.ts'
import { ALLOW_ALL } from '../../../support/simulated/sim-mqtt.ts'
import type { Cluster } from './cluster.ts'
import { enforcedOn } from './enforced-access.ts'
import { HolderNetwork, type HolderParts } from './holder-network.ts'

export class Holders {
  readonly mqtt: HolderNetwork
  readonly amqp: HolderNetwork

  constructor(cluster: Cluster) {
    const prng = new Prng(cluster.settings.seed + 7)
    this.mqtt = new HolderNetwork(cluster, prng.split(), (parts) => openMqtt(parts, this.mqtt))
    this.amqp = new HolderNetwork(cluster, prng.split(), openAmqp)
  }
}

function openMqtt({ member, service, atLeader, options }: HolderParts, network: HolderNetwork): MqttHolder {
  const { broker } = service
  const submit: MqttStore['submit'] = async (batch) => {
    const submitted = await atLeader(({ mqtt }) => mqtt.submit(batch, new Aborter()))
    // Such a refusal ends its connection.
    if (submitted.results?.some((one) => one.type === 'refused' && one.refusal === 'groupClosed'))
      network.disturb(member)
    return submitted
  }
  const authenticate: MqttAuthenticate = async (packet, ...client) =>
    packet.userName === undefined
      ? ALLOW_ALL
      : mqttAuthenticator({ ...enforcedOn(service), broker, config: {} })(packet, ...client)
  return new MqttHolder({ ...options, store: { ...broker.mqtt, submit }, authenticate })
}

function openAmqp({ service, atLeader, options }: HolderParts): AmqpHolder {
  const submit: AmqpStore['submit'] = (batch) => atLeader(({ amqp }) => amqp.submit(batch, new Aborter()))
  const authenticate: AmqpAuthenticate = (peer) => ({
    ...admitting()(peer),
    mechanisms: ['PLAIN', 'ANONYMOUS'],
    start: (mechanism, response) => {
      const chosen = mechanism === 'PLAIN' ? amqpAuthenticator(enforcedOn(service)) : admitting()
      return chosen(peer).start(mechanism, response)
    },
  })
  const store = { ...service.broker.amqp, submit }
  return new AmqpHolder({ ...options, store, authenticate, messageBytesMax: () => 10_000 })
}
