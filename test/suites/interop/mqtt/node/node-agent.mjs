/** The agent for MQTT.js. */
import { once } from 'node:events'
import mqtt from 'mqtt'
import { received, serve } from './protocol.mjs'

const clients = new Map()

await serve({
  async connect({ name, version, servers, clientId, persistent = false, reconnects, will, subscription }) {
    const client = mqtt.connect({
      protocol: 'mqtt',
      servers: servers.map((server) => ({ host: server.split(':')[0], port: Number(server.split(':')[1]) })),
      protocolVersion: version,
      clientId,
      clean: !persistent,
      properties: persistent ? { sessionExpiryInterval: 3_600 } : {},
      reconnectPeriod: reconnects ? 200 : 0,
      resubscribe: false,
      will: will && { ...will, qos: 1 },
    })
    clients.set(name, client)
    client.on('error', (error) => console.error(name, error))
    client.on('message', (topic, payload, { qos, retain, properties }) => {
      const identifier = properties?.subscriptionIdentifier
      const message = { topic, payload: payload.toString(), qos, retain, identifier }
      received(name, { ...message, properties: properties && fromLibrary(properties) })
    })
    const [{ sessionPresent }] = await once(client, 'connect')
    if (subscription !== undefined) {
      const { filter, qos, identifier } = subscription
      const properties = identifier && { subscriptionIdentifier: identifier }
      await client.subscribeAsync(filter, { qos, properties })
    }
    return { sessionPresent }
  },

  async publish({ name, topic, payloads, qos, retain, properties }) {
    const options = { qos, retain, properties: properties && toLibrary(properties) }
    await Promise.all(payloads.map((payload) => clients.get(name).publishAsync(topic, payload, options)))
  },

  disconnect: ({ name }) => clients.get(name).endAsync(),
  drop: ({ name }) => clients.get(name).endAsync(true),
})

function toLibrary({ contentType, responseTopic, correlationData, expirySeconds, user }) {
  const userProperties = {}
  for (const [key, value] of user) (userProperties[key] ??= []).push(value)
  return {
    contentType,
    responseTopic,
    correlationData: Buffer.from(correlationData),
    messageExpiryInterval: expirySeconds,
    userProperties,
  }
}

function fromLibrary({
  contentType,
  responseTopic,
  correlationData,
  messageExpiryInterval,
  userProperties = {},
}) {
  return {
    contentType,
    responseTopic,
    correlationData: correlationData?.toString(),
    expirySeconds: messageExpiryInterval,
    user: Object.entries(userProperties).flatMap(([key, values]) =>
      [values].flat().map((value) => [key, value]),
    ),
  }
}
