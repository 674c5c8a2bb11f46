/** Home Assistant, Node-RED and Mosquitto with their default settings. MQTT.js plays the devices. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { connectAsync } from 'mqtt'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { freePort } from '../../../../harness/ports.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { type Broker, startMosquitto } from './brokers.ts'
import { type Program, Site } from './site.ts'

const PLUGS = 100

export function mqttScenarios(broker: () => Broker, isControl: boolean): void {
  let site: Site
  beforeEach(() => {
    site = new Site()
  })
  afterEach(() => site.close())

  test('Home Assistant finds and switches every plug of a house, also after a reload', async () => {
    const house = await connect(broker(), 'cmnd/+/POWER')
    house.client.on('message', (name, state) =>
      house.client.publish(name.replace('cmnd', 'stat'), state, { retain: true }),
    )
    await Promise.all(
      numbers(PLUGS)
        .flatMap((n) => plug(`plug${n}`))
        .map(([name, text]) => house.publish(name, text, true)),
    )
    const hub = startHomeAssistant(site, broker())
    expect(await hub.prints(/^started: (.*)\n/m)).toBe(
      `${PLUGS} sensors, ${PLUGS} switches, ${PLUGS} switched`,
    )
    expect(await hub.prints(/^reloaded: (.*)\n/m)).toBe(
      `${PLUGS} sensors, ${PLUGS} switches, ${PLUGS} switched`,
    )
  })

  test('Node-RED fires each node once for overlapping filters, with MQTT 3.1 and 3.1.1', async () => {
    const red = startNodeRed(site, broker())
    const device = await connect(broker())
    const nodes = ['button3', 'logger3', 'button4', 'logger4']
    const counts = (text: string) => nodes.map((id) => red.output().split(`${id} got ${text}`).length - 1)
    const reachAll = (text: string) =>
      vi.waitFor(async () => {
        await device.publish('house/button', text)
        expect(counts(text)).not.toContain(0)
      }, WAIT)
    await red.prints(/Started flows/)
    await reachAll('first')
    for (const _ of numbers(10)) await device.publish('house/button', 'press')
    await reachAll('last')
    expect(counts('press')).toEqual([10, 10, 10, 10])
  })

  test.each(['mqttv31', 'mqttv311', 'mqttv50'])(
    'a Mosquitto bridge with %s has no echo, and keeps the retain flag',
    async (version) => {
      const { mqttPort, login } = broker()
      const name = `plant/${version}`
      const state = `$SYS/broker/connection/${version}/state`
      const edge = { mqttPort: await freePort() }
      await startMosquitto(site, edge.mqttPort, [
        'connection uplink',
        `address 127.0.0.1:${mqttPort}`,
        `topic ${name} both 1`,
        `remote_clientid ${version}`,
        `bridge_protocol_version ${version}`,
        ...(login
          ? [
              `bridge_cafile ${login.ca}`,
              `remote_username ${login.user}`,
              `remote_password ${login.password}`,
            ]
          : []),
      ])
      await (await connect(broker(), state)).receives('1')
      const [center, plant] = [await connect(broker(), name), await connect(edge, name)]
      await plant.publish(name, 'up')
      await center.receives('up')
      await center.publish(name, 'down', true)
      await plant.receives('down')
      await plant.publish(name, 'last')
      for (const side of [center, plant]) expect(await side.receives('last')).toEqual(['up', 'down', 'last'])
      await (await connect(edge, name)).receives('down')
    },
  )

  test('a health check with mosquitto_sub reads the uptime', async () => {
    const { mqttPort, login } = broker()
    const args = ['-h', '127.0.0.1', '-p', `${mqttPort}`, '-t', '$SYS/broker/uptime', '-C', '1']
    if (login) args.push('--cafile', login.ca, '-u', login.user, '-P', login.password)
    await site.start('check', 'mosquitto_sub', args).prints(/^\d+ seconds/)
  })

  // Mosquitto drops publishes above its Receive Maximum, which MQTT.js ignores.
  if (isControl) return
  test('a burst of QoS 2 from MQTT.js arrives once and in order', async () => {
    const [reader, meter] = [await connect(broker(), 'readings'), await connect(broker())]
    const readings = numbers(1_000).map(String)
    for (const text of readings) meter.client.publish('readings', text, { qos: 2 })
    expect(await reader.receives('999')).toEqual(readings)
  })
}

/** Connects a device that records the payloads of `filter`. */
async function connect({ mqttPort, login }: Omit<Broker, 'amqpPort'>, filter?: string) {
  const options = login && { ca: readFileSync(login.ca), username: login.user, password: login.password }
  const client = await connectAsync(
    `${login ? 'mqtts' : 'mqtt'}://127.0.0.1:${mqttPort}`,
    { ...options, protocolVersion: 5, reconnectPeriod: 0 },
    false,
  )
  onTestFinished(() => client.endAsync(true))
  const received: string[] = []
  client.on('message', (_, payload) => received.push(payload.toString()))
  if (filter !== undefined) await client.subscribeAsync(filter, { qos: 1 })
  return {
    client,
    publish: (name: string, text: string, retain = false) =>
      client.publishAsync(name, text, { qos: 1, retain }),
    /** Waits for `text`, and returns all payloads so far. */
    receives: (text: string) => vi.waitFor(() => expect(received).toContain(text), WAIT).then(() => received),
  }
}

/** The retained messages of a plug with Tasmota's names: a switch and a sensor. */
function plug(id: string): [string, string][] {
  const common = { availability_topic: `tele/${id}/LWT`, device: { identifiers: [id], name: id } }
  const config = (kind: string, topics: object): [string, string] => [
    `homeassistant/${kind}/${id}/config`,
    JSON.stringify({ ...common, ...topics, unique_id: `${id}-${kind}` }),
  ]
  return [
    config('switch', { state_topic: `stat/${id}/POWER`, command_topic: `cmnd/${id}/POWER` }),
    config('sensor', { state_topic: `tele/${id}/SENSOR` }),
    [`tele/${id}/LWT`, 'online'],
    [`tele/${id}/SENSOR`, '42'],
    [`stat/${id}/POWER`, 'OFF'],
  ]
}

function startHomeAssistant(site: Site, { mqttPort, login }: Broker): Program {
  const secured = login && {
    username: login.user,
    password: login.password,
    certificate: readFileSync(login.ca, 'utf8'),
  }
  const data = { broker: '127.0.0.1', port: mqttPort, protocol: '5', ...secured }
  const entry = { entry_id: 'mqtt', version: 1, domain: 'mqtt', title: 'broker', source: 'user', data }
  site.write('.storage/core.config_entries', { version: 1, data: { entries: [entry] } })
  site.write('configuration.yaml', 'homeassistant:\n')
  return site.start('home-assistant', 'python3', [join(import.meta.dirname, 'home-assistant.py'), `${PLUGS}`])
}

/** For each protocol level, the flow has one connection with two input nodes, which print what they get. */
function startNodeRed(site: Site, { mqttPort, login }: Broker): Program {
  const place = { z: 'tab', x: 0, y: 0 }
  const input = (id: string, broker: string, topic: string) => [
    { ...place, id, type: 'mqtt in', broker, topic, qos: '2', datatype: 'utf8', wires: [[`${id}-print`]] },
    {
      ...place,
      id: `${id}-print`,
      type: 'function',
      func: `node.warn('${id} got ' + msg.payload)`,
      wires: [],
    },
  ]
  const server = {
    type: 'mqtt-broker',
    broker: '127.0.0.1',
    port: mqttPort,
    ...(login && { usetls: true, tls: 'tls' }),
  }
  const flows = site.write('flows.json', [
    { id: 'tab', type: 'tab' },
    { id: 'tls', type: 'tls-config', cert: '', key: '', ca: login?.ca ?? '', verifyservercert: true },
    ...[3, 4].flatMap((level) => [
      { ...server, id: `broker${level}`, protocolVersion: level },
      ...input(`button${level}`, `broker${level}`, 'house/button'),
      ...input(`logger${level}`, `broker${level}`, 'house/#'),
    ]),
  ])
  site.write('flows_cred.json', { broker3: login, broker4: login })
  const settings = { httpAdminRoot: false, httpNodeRoot: false, credentialSecret: false }
  site.write('settings.js', `module.exports = ${JSON.stringify(settings)}`)
  return site.start('node-red', 'node-red', ['--no-telemetry', '--userDir', site.path(''), flows])
}

function numbers(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index)
}
