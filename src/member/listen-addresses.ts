/** The addresses that the listeners of a member bind to. */
import { type BindOptions, bindHost } from '../rpc/bind-address.ts'
import { AMQP_LISTEN_KEYS, type BrokerConfig, MQTT_LISTEN_KEYS } from '../config/config.ts'
import { addressOf } from '../config/address-of.ts'

type Dependencies = Pick<BindOptions, 'clock' | 'logger'>

/** The configuration with the client, peer, Remoting, MQTT and AMQP addresses to bind to. Rejects as `bindHost` does. */
export async function withBindAddresses(
  config: BrokerConfig,
  dependencies: Dependencies,
): Promise<BrokerConfig> {
  const client = await bindEndpoint(config, 'client', config.listen.client, dependencies)
  const peer = await bindEndpoint(config, 'peer', config.listen.peer, dependencies)
  const mqtt = config.mqtt && { ...config.mqtt }
  for (const key of MQTT_LISTEN_KEYS) {
    if (mqtt?.[key] !== undefined) mqtt[key] = await bindEndpoint(config, 'mqtt', mqtt[key], dependencies)
  }
  const amqp = config.amqp && { ...config.amqp }
  for (const key of AMQP_LISTEN_KEYS) {
    if (amqp?.[key] !== undefined) amqp[key] = await bindEndpoint(config, 'amqp', amqp[key], dependencies)
  }
  const bound = {
    ...config,
    listen: { ...config.listen, client, peer },
    ...(mqtt && { mqtt }),
    ...(amqp && { amqp }),
  }
  if (config.remoting === undefined) return bound
  const listen = await bindEndpoint(config, 'remoting', config.remoting.listen, dependencies)
  return { ...bound, remoting: { ...config.remoting, listen } }
}

/** The `host:port` to bind to for one listener. Rejects as `bindHost` does. */
export async function bindEndpoint(
  config: BrokerConfig,
  listener: keyof BrokerConfig['listen'] | 'remoting' | 'mqtt' | 'amqp',
  endpoint: string,
  { clock, logger }: Dependencies,
): Promise<string> {
  const { host, port } = addressOf(endpoint)
  const peerHosts = config.members
    .filter(({ id }) => id !== config.id)
    .map(({ peer }) => addressOf(peer).host)
  const bind = await bindHost(host, { clock, logger: logger.child({ listener }), peerHosts })
  return bind.includes(':') ? `[${bind}]:${port}` : `${bind}:${port}`
}
