/** Name servers beside a group: they learn everything from the members, and nothing depends on them. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import { NameServerProcess } from '../../../../harness/name-server.ts'
import { freePort } from '../../../../harness/ports.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import { openClient, type ServiceClient } from '../../../../src/rpc/client.ts'
import type { BrokerGroup, NameServerCalls } from '../../../../src/rpc/generated/namesrv-types.ts'
import { REGISTER_EVERY_MS } from '../../../../src/namesrv/client.ts'
import { cli } from '../programs.ts'

const TOPIC = 'named'
/** This wait ends before a periodic registration could stand in for the one that an event must cause. */
const BEFORE_NEXT_ROUND = { ...WAIT, timeout: (2 * REGISTER_EVERY_MS) / 3 }

let folder: string
let servers: NameServerProcess[]
let names: ServiceClient<NameServerCalls>[]
let group: Group

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-names-'))
  servers = []
  for (let n = 0; n < 2; n++) servers.push(new NameServerProcess(`127.0.0.1:${await freePort()}`, folder))
  for (const server of servers) server.start()
  names = servers.map(({ address }) => openClient({ service: 'dledger.v1.NameServer', address }))
  group = await Group.start({ config: { nameServers: servers.map(({ address }) => address) } })
  await group.member(1).admin.createTopic(TOPIC, 4)
})

afterAll(async () => {
  for (const one of names) one.close()
  for (const server of servers) await server.kill()
  await group.close()
  rmSync(folder, { recursive: true, force: true })
})

/** `undefined` when the name server does not answer. */
function describe(name: ServiceClient<NameServerCalls>) {
  return name.call('DescribeCluster', { cluster: 'default' }, { timeoutMs: 10_000 }).catch(() => undefined)
}

/** What a name server says of the group; `undefined` when it does not answer or knows none. */
async function known(name: ServiceClient<NameServerCalls>): Promise<BrokerGroup | undefined> {
  return (await describe(name))?.groups[0]
}

/** Waits until every name server knows the whole group, its leader and its topics. */
async function allKnow(): Promise<void> {
  for (const name of names) await expect.poll(() => describe(name), WAIT).toBeDefined()
  const leader = await group.leader()
  const { term = 0 } = (await leader.admin.describeMember()) ?? {}
  for (const name of names) {
    await vi.waitUntil(async () => {
      const found = await known(name)
      const heard = found?.liveness.filter(({ silentMs }) => silentMs !== undefined)
      const { leaderId, topicCount } = found ?? {}
      return found?.term === term && leaderId === leader.id && topicCount === 1 && heard?.length === 3
    }, BEFORE_NEXT_ROUND)
  }
}

test('a name server knows the members, the leader and the topics of a group', async () => {
  await allKnow()
  for (const name of names) {
    const found = await known(name)
    expect(found?.group).toBe('broker-test')
    expect(found?.members.map((member) => member.clientEndpoint)).toEqual(group.endpoints)
    const route = await name.call('DescribeTopicRoute', { topic: TOPIC }, { timeoutMs: 10_000 })
    expect(route.topic).toMatchObject({ name: TOPIC, queueCount: 4 })
    expect(route.groups.map((one) => one.group)).toEqual(['broker-test'])
    const nothing = await name.call('DescribeTopicRoute', { topic: 'nowhere' }, { timeoutMs: 10_000 })
    expect(nothing).toMatchObject({ groups: [], topic: null })
  }
})

test('a name server tells the new leader soon after a change', async () => {
  const old = await group.healthy()
  await old.signal('SIGKILL')
  const next = await group.leader()
  for (const name of names) {
    await expect.poll(() => known(name), BEFORE_NEXT_ROUND).toMatchObject({ leaderId: next.id })
  }
  old.start()
  await group.healthy()
  await allKnow()
})

test('a name server that starts again learns everything soon, though nothing changes in the group', async () => {
  await group.healthy()
  await allKnow()
  for (const server of servers) {
    await server.kill()
    server.start()
  }
  await allKnow()
})

test('status takes a name server as its entry point', async () => {
  await group.healthy()
  const { code, text } = await cli('status', '--endpoints', servers[0]?.address ?? '')
  expect(text).toContain('Group broker-test is HEALTHY: 3 of 3 members answer')
  expect(code).toBe(0)
})

test('with all name servers dead sends, receives and a failover go on, and one that is back learns everything', async () => {
  const leader = await group.healthy()
  for (const server of servers) await server.kill()
  const client = new RawClient(group.others(leader)[0]?.endpoint ?? '')
  const sent: string[] = []
  const send = async (): Promise<void> => {
    const body = `m${sent.length}`
    expect((await client.send(TOPIC, [{ body }])).status?.code).toBe(Code.OK)
    sent.push(body)
  }
  for (let n = 0; n < 20; n++) await send()
  await leader.signal('SIGKILL')
  for (let n = 0; n < 20; n++) await send()
  leader.start()
  const bodies = (await client.drain(TOPIC, 'g', sent.length)).map((message) => message.body.toString())
  expect(bodies.toSorted()).toEqual(sent.toSorted())
  client.close()
  await group.healthy()
  for (const server of servers) server.start()
  await allKnow()
})
