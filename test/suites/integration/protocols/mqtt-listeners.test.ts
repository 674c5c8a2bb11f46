/** MQTT.js against three members: every transport, the refusals of a port, and a planned stop. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { freePort } from '../../../../harness/ports.ts'
import { WAIT } from '../../../../harness/wait.ts'

const [tlsListen, webSocketListen] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`]
let group: Group

beforeAll(async () => {
  const keys = [{}, { tlsListen }, { webSocketListen, connectionsMax: 2 }]
  group = await Group.start({ mqtt: true, memberConfig: (id) => ({ mqtt: keys[id - 1] }) })
})

afterAll(() => group.close())

async function connect(scheme: string, member: Member, options: IClientOptions & { at?: string } = {}) {
  const ca = readFileSync(join(member.dataFolder, 'tls', 'ca.crt'))
  const payloads: string[] = []
  const client: MqttClient = await connectAsync(
    `${scheme}://${options.at ?? member.mqttEndpoint}`,
    {
      protocolVersion: 5,
      reconnectPeriod: 0,
      ca,
      // Queued messages can arrive before the promise resolves.
      customHandleAcks: (_name, payload, _packet, acknowledge) => {
        payloads.push(String(payload))
        acknowledge(0)
      },
      ...options,
    },
    false,
  )
  onTestFinished(() => client.endAsync(true))
  return { client, payloads }
}

test('clients on TCP, TLS and WebSocket reach each other through different members', async () => {
  const [one, two, three] = group.members as [Member, Member, Member]
  const clients = [
    await connect('mqtt', one),
    await connect('ws', one),
    await connect('mqtts', two, { at: tlsListen }),
    await connect('wss', three, { at: webSocketListen }),
  ]
  const sent = clients.map((_, at) => String(at).repeat(200_000))
  for (const { client } of clients) await client.subscribeAsync('hall/+', { qos: 1 })
  for (const [at, { client }] of clients.entries())
    await client.publishAsync(`hall/${at}`, sent[at] ?? '', { qos: 1 })
  for (const { payloads } of clients) await expect.poll(() => payloads, WAIT).toEqual(sent)

  await expect(connect('mqtt', two, { at: tlsListen })).rejects.toMatchObject({ code: 0x87 })
  await connect('mqtt', three, { protocolVersion: 4 })
  await expect(connect('mqtt', three)).rejects.toMatchObject({ code: 0x89 })
})

test('a stopping member says so, and its client resumes elsewhere without a repeat', async () => {
  const [one, two] = group.members as [Member, Member]
  const session = { clientId: 'meter', clean: false, properties: { sessionExpiryInterval: 600 } }
  const [before, publisher] = [await connect('ws', one, session), await connect('mqtt', two)]
  await before.client.subscribeAsync('meter', { qos: 1 })
  await publisher.client.publishAsync('meter', 'first', { qos: 1 })
  await expect.poll(() => before.payloads, WAIT).toEqual(['first'])
  // Its answer shows that the member has read the PUBACK before it.
  await before.client.publishAsync('other', '', { qos: 1 })
  const told = new Promise((resolve) => before.client.once('disconnect', resolve))
  await one.signal('SIGTERM')
  expect(one.process?.exitCode).toBe(0)
  expect(await told).toMatchObject({ reasonCode: 0x8b })

  await publisher.client.publishAsync('meter', 'second', { qos: 1 })
  const after = await connect('mqtt', two, session)
  await expect.poll(() => after.payloads, WAIT).toEqual(['second'])
})
