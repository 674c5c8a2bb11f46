/** MQTT on three members that enforce access control, as docs/operating/access-control.md describes it. */
import { createHmac } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { freePort } from '../../../../harness/ports.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { createPki, type TestPki } from '../../../support/test-pki.ts'
import { cli } from '../programs.ts'

const ROOT = { accessKey: 'root', secretKey: 'the secret of root' }
const FLEET_SECRET = 'the secret of the fleet'
const OWN = 'Mqtt:cars/${clientId}/*'
const plaintextListen = `127.0.0.1:${await freePort()}`

let directory: string
let group: Group
let pki: TestPki
const clients: MqttClient[] = []

function file(name: string, text: string): string {
  writeFileSync(join(directory, name), text, { mode: 0o600 })
  return join(directory, name)
}

async function run(line: string, expectedCode = 0): Promise<string> {
  const profile = join(directory, 'root.yaml')
  const { code, text } = await cli(...line.split(' '), '--profile', profile, '-e', group.endpoints.join(','))
  expect(code, text).toBe(expectedCode)
  return text
}

async function connect(scheme: string, member: Member, options: IClientOptions): Promise<MqttClient> {
  const defaults = { protocolVersion: 5, reconnectPeriod: 0, ca: pki.ca } as const
  const client = await connectAsync(`${scheme}://${member.mqttEndpoint}`, { ...defaults, ...options })
  clients.push(client)
  return client
}

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'dledger-mqtt-access-'))
  pki = await createPki()
  const { cert, key, ca } = await pki.issue({ type: 'server', hosts: [] })
  const config = {
    auth: { mode: 'enforce', firstUserFile: file('root.yaml', JSON.stringify(ROOT)) },
    tls: { cert: file('member.crt', cert), key: file('member.key', key), ca: file('ca.crt', ca) },
    mqtt: { certificateUser: 'fleet' },
  }
  const memberConfig = (id: number) => (id === 1 ? { mqtt: { ...config.mqtt, plaintextListen } } : {})
  group = await Group.start({ mqtt: true, user: ROOT, config, memberConfig })
  await run('status --wait healthy --timeout 50s')
  await run(`user create fleet --secret-file ${file('secret', FLEET_SECRET)}`)
  await run(`acl set fleet ${OWN} --actions Pub,Sub`)
})

afterAll(async () => {
  await Promise.all(clients.map((client) => client.endAsync(true)))
  await group.close()
  rmSync(directory, { recursive: true, force: true })
})

test('acl check takes a filter and a client id', async () => {
  await Promise.all([
    run('acl check fleet Mqtt:cars/17/# --action Sub --client-id 17'),
    run('acl check fleet Mqtt:cars/+/speed --action Sub --client-id 17', 1),
    run('acl check fleet Mqtt:cars/17/# --action Sub', 64),
  ])
})

test('the plaintext port takes a secret key, here from MQTT 3.1 on a WebSocket', async () => {
  await run('acl set fleet Mqtt:+/Küche --actions Pub')
  const options = { protocolId: 'MQIsdp', protocolVersion: 3, reconnectPeriod: 0, username: 'fleet' } as const
  const signIn = (password: string) => connectAsync(`ws://${plaintextListen}`, { ...options, password })
  await expect(signIn('wrong')).rejects.toMatchObject({ code: 4 })
  const client = await signIn(FLEET_SECRET)
  await client.publishAsync('home/Küche', '21', { qos: 1 })
  await client.endAsync()
})

test('devices keep to their own names, outlast the leader, and end with their permission', async () => {
  const leader = await group.healthy()
  const [one, other] = group.others(leader) as [Member, Member]
  const secret = { username: ROOT.accessKey, password: ROOT.secretKey }
  await expect(connect('mqtt', one, {})).rejects.toMatchObject({ code: 0x87 })
  await expect(connect('mqtt', one, secret)).rejects.toMatchObject({ code: 0x86 })
  const certificate = await pki.issue({ type: 'client', name: '18' })
  await expect(connect('mqtts', one, { ...certificate, clientId: '17' })).rejects.toMatchObject({
    code: 0x87,
  })
  const foreign = await (await createPki()).issue({ type: 'client', name: '18' })
  await expect(connect('mqtts', one, { ...foreign, ca: pki.ca, clientId: '18' })).rejects.toThrow()

  const service = await connect('mqtts', other, secret)
  const received: string[] = []
  service.on('message', (_name, payload) => received.push(payload.toString()))
  await service.subscribeAsync('cars/#', { qos: 1 })
  const password = createHmac('sha1', FLEET_SECRET).update('17').digest('base64')
  const will = { topic: 'cars/17/state', payload: Buffer.from('will'), qos: 1 } as const
  const signed = await connect('mqtt', one, { clientId: '17', username: 'fleet', password, will })
  const certified = await connect('mqtts', one, { ...certificate, clientId: '18' })
  await certified.subscribeAsync('cars/18/in/#', { qos: 1 })
  await expect(certified.publishAsync('cars/17/a', 'foreign', { qos: 1 })).rejects.toMatchObject({
    code: 0x87,
  })
  await certified.publishAsync('cars/18/a', 'before', { qos: 1 })

  await leader.signal('SIGKILL')
  await signed.publishAsync('cars/17/a', 'after', { qos: 1 })
  expect([service, signed, certified].map(({ connected }) => connected)).toEqual([true, true, true])

  await run(`acl delete fleet ${OWN}`)
  await vi.waitFor(() => expect([signed.connected, certified.connected]).toEqual([false, true]), WAIT)
  expect(await run('mqtt session list --state suspended')).toContain('1 suspended')
  await service.publishAsync('cars/last', 'last', { qos: 1 })
  await vi.waitFor(() => expect(received).toEqual(['before', 'after', 'last']), WAIT)
})
