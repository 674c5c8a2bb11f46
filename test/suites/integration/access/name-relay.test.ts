/** The requests that a name server relays and the routes of a member, in a group that requires TLS and credentials. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { RemotingClient } from '../../../../src/frontends/classic/client.ts'
import { Group } from '../../../../harness/group.ts'
import { loopbackPlaces } from '../../../../harness/member.ts'
import { NameServerProcess } from '../../../../harness/name-server.ts'
import { freePort } from '../../../../harness/ports.ts'
import { CLUSTER_NAME, generateAuth, generateTls, newCredentials } from '../../../../harness/secure-group.ts'
import type { Command, Request } from '../../../../src/frontends/classic/api.ts'
import { RequestCode, ResponseCode } from '../../../../src/frontends/classic/codes.ts'
import type { Credentials } from '../../../../src/rpc/client-security.ts'

const WAIT = { timeout: 30_000, interval: 200 }
const { SUCCESS, NO_PERMISSION, QUERY_NOT_FOUND } = ResponseCode

let folder: string
let group: Group
let names: NameServerProcess
let member: string
let root: Credentials
let ca: string
let brokerName: string

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-relay-'))
  const [auth, tls] = [generateAuth(folder), await generateTls(folder, ['127.0.0.1'])]
  const places = await loopbackPlaces(1)
  root = auth.credentials
  ca = readFileSync(tls.caPath, 'utf8')
  member = places[0]?.endpoint ?? ''
  names = new NameServerProcess(`127.0.0.1:${await freePort()}`, folder, { config: tls.nameServer })
  names.start()
  const remoting = { listen: member, vip: false, drainMs: 0, routeGraceMs: 600_000 }
  const config = { ...auth.member, ...tls.member, nameServers: [names.address], remoting }
  group = await Group.launch({ places, config, user: root })
  const topic = { topic: 'orders', readQueueNums: 1, writeQueueNums: 1, perm: 6 }
  await vi.waitFor(() => must(member, { code: RequestCode.UPDATE_AND_CREATE_TOPIC, fields: topic }), WAIT)
  brokerName = (await vi.waitFor(route, WAIT)).brokerName
  // The first change that needs the newest format level.
  await vi.waitFor(() => must(names.address, writePermission(true)), WAIT)
})

afterAll(async () => {
  await names.kill()
  await group.close()
  rmSync(folder, { recursive: true, force: true })
})

async function ask(address: string, request: Request, user?: Credentials): Promise<Command> {
  using client = await RemotingClient.connect(address, { tls: { ca }, ...(user && { user }) })
  return await client.request(request)
}

async function must(address: string, request: Request): Promise<Command> {
  const answer = await ask(address, request, root)
  expect(answer.code, answer.remark).toBe(SUCCESS)
  return answer
}

async function route(): Promise<{ brokerName: string; perm: number }> {
  const fields = { topic: 'orders', acceptStandardJsonOnly: true }
  const { body } = await must(names.address, { code: RequestCode.GET_ROUTEINFO_BY_TOPIC, fields })
  return JSON.parse(body.toString()).queueDatas[0]
}

function writePermission(writable: boolean): Request {
  const code = writable ? RequestCode.ADD_WRITE_PERM_OF_BROKER : RequestCode.WIPE_WRITE_PERM_OF_BROKER
  return { code, fields: { brokerName } }
}

function onKey(code: number, namespace: string, value?: string): Request {
  return { code, fields: { namespace, key: 'orders', value } }
}

async function userWith(name: string, entry: object): Promise<Credentials> {
  const user = newCredentials(name)
  const json = (value: object): Buffer => Buffer.from(JSON.stringify(value))
  const body = json({ username: name, password: user.secretKey, userType: 'Normal' })
  await must(member, { code: RequestCode.AUTH_CREATE_USER, fields: { username: name }, body })
  const subject = `User:${name}`
  const policies = [{ policyType: 'Custom', entries: [{ ...entry, decision: 'Allow' }] }]
  await must(member, {
    code: RequestCode.AUTH_CREATE_ACL,
    fields: { subject },
    body: json({ subject, policies }),
  })
  return user
}

test('only a user with Update on the cluster changes anything, except the order configuration of its topics', async () => {
  const owner = await userWith('owner', { resource: 'Topic:orders', actions: ['Create'] })
  for (const user of [undefined, newCredentials(root.accessKey), owner]) {
    for (const request of [writePermission(false), onKey(RequestCode.PUT_KV_CONFIG, 'other', 'v')])
      expect((await ask(names.address, request, user)).code).toBe(NO_PERMISSION)
  }
  expect((await route()).perm).toBe(6)
  const order = onKey(RequestCode.PUT_KV_CONFIG, 'ORDER_TOPIC_CONFIG', 'a:1')
  expect((await ask(names.address, order, owner)).code).toBe(SUCCESS)
})

test("a policy's source addresses apply to the client of a relayed request", async () => {
  const local = await userWith('local', {
    resource: 'Topic:orders',
    actions: ['Create'],
    sourceIps: ['127.0.0.1'],
  })
  const order = onKey(RequestCode.PUT_KV_CONFIG, 'ORDER_TOPIC_CONFIG', 'a:1')
  expect((await ask(member, { ...order, remark: '192.0.2.1' }, local)).code).toBe(NO_PERMISSION)
  expect((await ask(names.address, { ...order, remark: '192.0.2.1' }, local)).code).toBe(SUCCESS)
})

test('the write permission and the values outlast the name server, and an older route still works', async () => {
  expect((await must(names.address, writePermission(false))).fields).toEqual({ wipeTopicCount: '1' })
  await must(names.address, onKey(RequestCode.PUT_KV_CONFIG, 'mine', 'värde'))
  await names.kill()
  names.start()
  expect((await vi.waitFor(route, WAIT)).perm).toBe(4)
  const fields = { a: 'shop', b: 'orders', c: 'TBW102', d: 1, e: 0, f: 0, g: 5, h: 0 }
  await must(member, { code: RequestCode.SEND_MESSAGE_V2, fields, body: Buffer.from('late') })
  expect((await must(names.address, onKey(RequestCode.GET_KV_CONFIG, 'mine'))).fields).toEqual({
    value: 'värde',
  })
  const list = await must(names.address, onKey(RequestCode.GET_KVLIST_BY_NAMESPACE, 'mine'))
  expect(JSON.parse(list.body.toString())).toEqual({ table: { orders: 'värde' } })
  await must(names.address, onKey(RequestCode.DELETE_KV_CONFIG, 'mine'))
  expect((await ask(names.address, onKey(RequestCode.GET_KV_CONFIG, 'mine'), root)).code).toBe(
    QUERY_NOT_FOUND,
  )
  await must(names.address, writePermission(true))
  await vi.waitFor(async () => expect((await route()).perm).toBe(6), WAIT)
})

test('a member gives any user the route that the name server gives', async () => {
  const user = await userWith('sender', { resource: 'Topic:orders', actions: ['Pub'] })
  const query = { code: RequestCode.GET_ROUTEINFO_BY_TOPIC, fields: { topic: 'orders' } }
  expect((await ask(member, query, user)).body.toString()).toBe(
    (await must(names.address, query)).body.toString(),
  )
  expect((await ask(member, query)).code).toBe(NO_PERMISSION)
  const list = { code: RequestCode.GET_ALL_TOPIC_LIST_FROM_NAMESERVER }
  expect((await ask(member, list, user)).code).toBe(NO_PERMISSION)
  expect((await must(member, list)).body.toString()).toContain('orders')
})

test('a name server lists topics only to a user with Get on the cluster, and gives a route to anyone', async () => {
  const reader = await userWith('reader', { resource: 'Cluster:*', actions: ['Get'] })
  const remote = await userWith('remote', {
    resource: 'Cluster:*',
    actions: ['Get'],
    sourceIps: ['127.0.0.1'],
  })
  for (const list of [
    { code: RequestCode.GET_ALL_TOPIC_LIST_FROM_NAMESERVER },
    {
      code: RequestCode.GET_TOPICS_BY_CLUSTER,
      fields: { cluster: CLUSTER_NAME },
    },
  ]) {
    for (const user of [undefined, newCredentials(root.accessKey)]) {
      const { code, body } = await ask(names.address, list, user)
      expect([code, body.length]).toEqual([NO_PERMISSION, 0])
    }
    expect(JSON.parse((await ask(names.address, list, reader)).body.toString()).topicList).toContain('orders')
    expect((await ask(member, { ...list, remark: '192.0.2.1' }, remote)).code).toBe(NO_PERMISSION)
  }
  const query = { code: RequestCode.GET_ROUTEINFO_BY_TOPIC, fields: { topic: 'orders' } }
  expect((await ask(names.address, query)).code).toBe(SUCCESS)
})

test('a super user advertises a mapped port, which the name server need not reach', async () => {
  const port = await freePort()
  const change = { code: RequestCode.UPDATE_BROKER_CONFIG, body: Buffer.from(`listenPort=${port}`) }
  const user = await userWith('mapper', { resource: 'Topic:orders', actions: ['Update'] })
  expect((await ask(member, change, user)).code).toBe(NO_PERMISSION)
  await must(member, change)
  for (const address of [member, names.address]) {
    await vi.waitFor(async () => {
      const { body } = await must(address, { code: RequestCode.GET_BROKER_CLUSTER_INFO })
      expect(body.toString()).toContain(`"127.0.0.1:${port}"`)
    }, WAIT)
  }
  const fields = { a: 'shop', b: 'orders', c: 'TBW102', d: 1, e: 0, f: 0, g: 5, h: 0 }
  const sent = await must(member, { code: RequestCode.SEND_MESSAGE_V2, fields, body: Buffer.from('m') })
  expect(Buffer.from(sent.fields['msgId'] ?? '', 'hex').readUInt32BE(4)).toBe(port)
  await must(names.address, onKey(RequestCode.PUT_KV_CONFIG, 'mapped', 'v'))
})
