/** Every port of an open member and of its name server, for clients whose address a PROXY header states. */
import { readFileSync, writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { generate } from 'mqtt-packet'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parse, stringify } from 'yaml'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { NameServerProcess } from '../../../../harness/name-server.ts'
import { freePort } from '../../../../harness/ports.ts'
import { WAIT } from '../../../../harness/wait.ts'
import type { Request } from '../../../../src/frontends/classic/api.ts'
import { decodeFrame, encodeFrame } from '../../../../src/frontends/classic/codec/frame.ts'
import { RequestCode, ResponseCode } from '../../../../src/frontends/classic/codes.ts'

const [FRIEND, STRANGER] = ['192.0.2.7', '198.51.100.7']
const KEYS = { proxyProtocol: { from: ['127.0.0.1'], optional: true }, trustedNetworks: ['192.0.2.0/24'] }
const frame = (request: Request): Uint8Array => encodeFrame(request, 1, 0, 'json')
const ROUTE = { code: RequestCode.GET_ROUTEINFO_BY_TOPIC, fields: { topic: 'orders' } }
const GET = Buffer.from('GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n')

let group: Group
let member: Member
let names: NameServerProcess
let namesPort: number
/** Each port with first bytes that it answers. */
let ports: [number, Uint8Array][]

beforeAll(async () => {
  const [metrics, remoting, alias, mqtt, amqp] = [
    await freePort(),
    await freePort(),
    await freePort(),
    await freePort(),
    await freePort(),
  ]
  namesPort = await freePort()
  const at = (port: number): string => `127.0.0.1:${port}`
  const config = {
    ...KEYS,
    nameServers: [at(namesPort)],
    listen: { metrics: at(metrics) },
    remoting: { listen: at(remoting), aliasPort: alias, vip: false, drainMs: 0 },
    mqtt: { plaintextListen: at(mqtt) },
    amqp: { listen: at(amqp) },
  }
  group = await Group.start({ count: 1, config })
  member = group.member(1)
  await group.createTopic('orders')
  names = new NameServerProcess(at(namesPort), group.folder, { config: KEYS })
  names.start()
  await names.ready()
  ports = [
    [Number(member.endpoint.split(':')[1]), GET],
    [metrics, GET],
    [remoting, frame(ROUTE)],
    [alias, frame(ROUTE)],
    [mqtt, generate({ cmd: 'connect', clientId: '' })],
    [amqp, Buffer.from('AMQP\0\x01\0\0')],
  ]
})

afterAll(async () => {
  await names.kill()
  await group.close()
})

/** The answer is `undefined` if the server closes the connection without one. */
async function exchange(
  from: string,
  port: number,
  bytes: Uint8Array,
): Promise<{ socket: Socket; answer?: Buffer }> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined)
  socket.write(Buffer.concat([Buffer.from(`PROXY TCP4 ${from} 192.0.2.1 4000 ${port}\r\n`), bytes]))
  return new Promise((resolve) =>
    socket.on('data', (answer: Buffer) => resolve({ socket, answer })).on('close', () => resolve({ socket })),
  )
}

async function answered(from: string): Promise<boolean[]> {
  const results = await Promise.all(ports.map(([port, bytes]) => exchange(from, port, bytes)))
  for (const { socket } of results) socket.destroy()
  return results.map(({ answer }) => answer !== undefined)
}

async function askNames(from: string, request: Request): Promise<{ code: number; text: string }> {
  const { socket, answer = Buffer.alloc(0) } = await exchange(from, namesPort, frame(request))
  socket.destroy()
  const { code, body, remark } = decodeFrame(answer)
  return { code, text: `${remark}${body.toString()}` }
}

async function reload(keys: object): Promise<string> {
  const start = member.log().length
  writeFileSync(member.configFile, stringify({ ...parse(readFileSync(member.configFile, 'utf8')), ...keys }))
  await member.signal('SIGHUP')
  await vi.waitFor(() => expect(member.log().slice(start)).toMatch(/configuration (not )?reloaded/), WAIT)
  return member.log().slice(start)
}

test('every port answers a trusted address and no other, and the operator learns of the refusals', async () => {
  expect(await answered(FRIEND)).toEqual(ports.map(() => true))
  expect(await answered(STRANGER)).toEqual(ports.map(() => false))
  await vi.waitFor(() => expect(member.log()).toMatch(/"from":"198.51.100.7".*outside trustedNetworks/), WAIT)
  const status = await member.admin.describeMember(WAIT.timeout)
  expect(status?.securityNotes).toContainEqual(expect.stringContaining(STRANGER))
})

test('a name server gives a stranger the route of a known topic, but relays neither a listing nor a change', async () => {
  await vi.waitFor(
    async () => expect((await askNames(STRANGER, ROUTE)).code).toBe(ResponseCode.SUCCESS),
    WAIT,
  )
  const list = { code: RequestCode.GET_ALL_TOPIC_LIST_FROM_NAMESERVER }
  const put = { code: RequestCode.PUT_KV_CONFIG, fields: { namespace: 'n', key: 'k', value: 'v' } }
  const wipe = { code: RequestCode.WIPE_WRITE_PERM_OF_BROKER, fields: { brokerName: 'broker-test' } }
  for (const request of [list, put, wipe]) {
    expect(await askNames(STRANGER, request)).toEqual({
      code: ResponseCode.NO_PERMISSION,
      text: expect.stringContaining(`${STRANGER} is not in trustedNetworks`),
    })
  }
  expect((await askNames(FRIEND, list)).text).toContain('orders')
  expect((await askNames(FRIEND, put)).code).toBe(ResponseCode.SUCCESS)
})

test('a port that authenticates is not restricted, and no reload leaves it open to a stranger', async () => {
  await reload({ auth: { mode: 'enforce' }, tls: { mode: 'optional' }, trustedNetworks: [] })
  expect(await answered(STRANGER)).toEqual(ports.map(() => true))
  const list = { code: RequestCode.GET_ALL_TOPIC_LIST_FROM_NAMESERVER }
  await vi.waitFor(async () => expect((await askNames(FRIEND, list)).text).not.toContain('orders'), WAIT)

  expect(await reload({ auth: { mode: 'log' } })).toMatch(/without authentication.*not reloaded/)
  expect((await exchange(STRANGER, ...(ports[2] ?? [0, GET]))).answer?.toString()).toContain('credentials')

  const { socket } = await exchange(STRANGER, ...(ports[2] ?? [0, GET]))
  await reload({ trustedNetworks: [FRIEND] })
  expect(await answered(STRANGER)).toEqual(ports.map(() => false))
  expect(socket.readableEnded || socket.destroyed).toBe(true)
})

test('a reload closes the connections of an address that it takes off the list', async () => {
  const open = await Promise.all(ports.map(([port, bytes]) => exchange(FRIEND, port, bytes)))
  expect(open.map(({ socket }) => socket.closed)).toEqual(ports.map(() => false))
  await reload({ trustedNetworks: [STRANGER] })
  // The connections are closed before the reload is logged, and long before they would idle out.
  await answered(STRANGER)
  expect(open.map(({ socket }) => socket.readableEnded || socket.destroyed)).toEqual(ports.map(() => true))
})
