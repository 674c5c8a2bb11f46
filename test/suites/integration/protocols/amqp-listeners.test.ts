/** rhea against three members: TCP and TLS, the refusals of a port, and a planned stop. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { freePort } from '../../../../harness/ports.ts'
import { connectAmqp } from './amqp-client.ts'

const WAIT = { timeout: 30_000 }
const tlsListen = `127.0.0.1:${await freePort()}`
let group: Group

beforeAll(async () => {
  const keys = [{}, { tlsListen }, { connectionsMax: 1 }]
  const memberConfig = (id: number) => ({ amqp: { autoCreateTopics: true, ...keys[id - 1] } })
  group = await Group.start({ amqp: true, memberConfig })
})

afterAll(() => group.close())

function overTls({ dataFolder }: Member) {
  return { transport: 'tls', servername: 'localhost', ca: readFileSync(join(dataFolder, 'tls', 'ca.crt')) }
}

test('clients on TCP and TLS reach a queue through different members', async () => {
  const [one, two, three] = group.members as [Member, Member, Member]
  const clients = [
    await connectAmqp(one.amqpEndpoint),
    await connectAmqp(one.amqpEndpoint, overTls(one)),
    await connectAmqp(tlsListen, overTls(two)),
  ]
  const sent = clients.map((_, at) => String(at).repeat(200_000))
  for (const [at, client] of clients.entries()) await client.send('orders.in', { body: sent[at] })
  const bodies = await (await connectAmqp(three.amqpEndpoint)).receive({ address: 'orders.in' })
  await expect.poll(() => bodies, WAIT).toEqual(sent)

  await expect(connectAmqp(tlsListen)).rejects.toBeDefined()
  await expect.poll(() => two.log(), WAIT).toContain('this port requires TLS')
  await expect(connectAmqp(three.amqpEndpoint)).rejects.toBeDefined()
  await expect.poll(() => three.log(), WAIT).toContain('at its limit of 1 connections')
})

test('a stopping member says so, and its client continues elsewhere without a repeat', async () => {
  const [one, two] = group.members as [Member, Member]
  const [before, producer] = [await connectAmqp(one.amqpEndpoint), await connectAmqp(two.amqpEndpoint)]
  const bodies = await before.receive({ address: 'meter' })
  await producer.send('meter', { body: 'first' })
  await expect.poll(() => bodies, WAIT).toEqual(['first'])
  // Its answer shows that the member has read the disposition before it.
  await before.send('other', { body: '' })
  await one.signal('SIGTERM')
  expect(one.process?.exitCode).toBe(0)
  expect(await before.ended).toMatchObject({ condition: 'amqp:connection:forced' })

  await producer.send('meter', { body: 'second' })
  const after = await producer.receive({ address: 'meter' })
  await expect.poll(() => after, WAIT).toEqual(['second'])
})
