/** The MQTT and AMQP sockets of one group. Its holders reach the home group through the production calls. */
import type { Prng } from '../../../../src/base/prng.ts'
import { holderName } from '../../../../src/broker/api/holders.ts'
import { AmqpHolder } from '../../../../src/frontends/amqp/endpoint/holder.ts'
import { storeAt as amqpStoreAt } from '../../../../src/frontends/amqp/store-calls.ts'
import { MqttHolder } from '../../../../src/frontends/mqtt/session/holder.ts'
import { storeAt as mqttStoreAt } from '../../../../src/frontends/mqtt/store-calls.ts'
import { broken } from '../../../../src/base/assert.ts'
import { standbyNotice } from '../../../../src/routing/standby-clients.ts'
import { admitting } from '../../../support/simulated/sim-amqp-endpoint.ts'
import { ALLOW_ALL } from '../../../support/simulated/sim-mqtt.ts'
import type { Cluster } from './cluster.ts'
import { HolderNetwork, type HolderParts } from './holder-network.ts'

export interface SiteHolders {
  readonly mqtt: HolderNetwork
  readonly amqp: HolderNetwork
}

export function holdersOf(cluster: Cluster, prng: Prng): SiteHolders {
  const mqtt = new HolderNetwork(cluster, prng.split(), (holder) => {
    const { options, calls, homeGroup } = wiringOf(holder)
    return new MqttHolder({
      ...options,
      store: mqttStoreAt(calls, homeGroup),
      authenticate: async () => ALLOW_ALL,
    })
  })
  const amqp = new HolderNetwork(cluster, prng.split(), (holder) => {
    const { options, calls, homeGroup } = wiringOf(holder)
    const store = amqpStoreAt(calls, homeGroup)
    return new AmqpHolder({ ...options, store, authenticate: admitting(), messageBytesMax: () => 10_000 })
  })
  return { mqtt, amqp }
}

function wiringOf({ service, options }: HolderParts) {
  const { config, ownId, members, links, homeGroup } = service.parts ?? broken('the member has a site')
  const redirection = (): string | undefined => standbyNotice(members.members, ownId)
  return {
    options: { ...options, member: holderName(config.group, ownId), redirection },
    calls: links.calls,
    homeGroup,
  }
}
