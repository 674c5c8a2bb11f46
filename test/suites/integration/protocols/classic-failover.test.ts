/** What classic clients and resolvers see of real members that die, stop or are cut off. */
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { connect } from 'node:net'
import * as dns from 'dns-packet'
import { expect, onTestFinished, test, vi } from 'vitest'
import { WAIT } from '../../../../harness/wait.ts'
import { RemotingClient } from '../../../../src/frontends/classic/client.ts'
import { Group, type GroupOptions } from '../../../../harness/group.ts'
import { loopbackPlaces } from '../../../../harness/member.ts'
import { freePort } from '../../../../harness/ports.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'

const NAME = 'broker.mq.test'

async function start(options: GroupOptions): Promise<Group> {
  const group = await Group.start(options)
  onTestFinished(() => group.close())
  return group
}

/** A client that has been served. `ending` tells how the member ended its connection. */
async function served(address: string, isTls = false) {
  const client = await RemotingClient.connect(address, isTls ? { tls: { rejectUnauthorized: false } } : {})
  onTestFinished(() => client.close())
  const ending = new Promise((resolve) => {
    client.socket.once('end', () => resolve('FIN'))
    client.socket.once('error', (error: NodeJS.ErrnoException) => resolve(error.code))
  })
  // The member sets the option within a few turns of its event loop, and each request takes at least one.
  for (let i = 0; i < 20; i++) await client.request({ code: RequestCode.GET_BROKER_RUNTIME_INFO })
  return { client, ending }
}

test('a killed member resets its classic connections on every listener, and a stopped one closes them', async () => {
  const places = await loopbackPlaces(1)
  const shared = places[0]?.endpoint ?? ''
  const aliasPort = await freePort()
  const group = await start({
    places,
    config: { remoting: { listen: shared, aliasPort, vip: false, drainMs: 0 } },
  })
  const alias = shared.replace(/\d+$/, String(aliasPort))
  const endingsAfter = async (signal: 'SIGKILL' | 'SIGTERM'): Promise<unknown[]> => {
    const clients = []
    for (const address of [shared, alias]) clients.push(await served(address), await served(address, true))
    const stopped = group.member(1).signal(signal)
    const endings = await Promise.all(clients.map(({ ending }) => ending))
    await stopped
    return endings
  }
  expect(await endingsAfter('SIGKILL')).toEqual(['ECONNRESET', 'ECONNRESET', 'ECONNRESET', 'ECONNRESET'])
  await group.startAll()
  expect(await endingsAfter('SIGTERM')).toEqual(['FIN', 'FIN', 'FIN', 'FIN'])
})

test('members answer their name over UDP and TCP, but not while they stop or are cut off', async () => {
  const [port, dnsPort] = [await freePort(), await freePort()]
  const hostOf = (id: number): string => `127.0.0.${10 + id}`
  const group = await start({
    memberConfig: (id) => ({
      remoting: {
        listen: `${hostOf(id)}:${port}`,
        advertise: `${hostOf(id)}:${port}`,
        vip: false,
        drainMs: 600_000,
        failover: { name: NAME, dnsListen: `${hostOf(id)}:${dnsPort}` },
      },
    }),
  })
  const resolve = (id: number): Promise<unknown> => {
    const resolver = new Resolver()
    resolver.setServers([`${hostOf(id)}:${dnsPort}`])
    return resolver.resolve4(NAME, { ttl: true }).catch((error: NodeJS.ErrnoException) => error.code)
  }
  for (const id of [1, 2, 3])
    await vi.waitFor(async () => expect(await resolve(id)).toEqual([{ address: hostOf(id), ttl: 0 }]), WAIT)

  // Two queries in one stream, split inside the first length.
  const stream = Buffer.concat(
    [1, 2].map((id) => dns.streamEncode({ id, questions: [{ name: NAME, type: 'NS' }] })),
  )
  const socket = connect({ host: hostOf(1), port: dnsPort, noDelay: true })
  socket.write(stream.subarray(0, 1), () => socket.end(stream.subarray(1)))
  const chunks: Buffer[] = []
  await once(
    socket.on('data', (chunk: Buffer) => chunks.push(chunk)),
    'close',
  )
  const responses = Buffer.concat(chunks)
  const answers = [1, 2, 3].map((id) => ({ data: `ns${id}.${NAME}` }))
  expect(dns.streamDecode(responses)).toMatchObject({ id: 1, answers })
  expect(dns.streamDecode(responses.subarray(responses.length / 2))).toMatchObject({ id: 2, answers })

  const { client } = await served(`${hostOf(1)}:${port}`)
  const stopped = group.member(1).signal('SIGTERM')
  await vi.waitFor(async () => expect(await resolve(1)).toEqual([{ address: hostOf(2), ttl: 0 }]), WAIT)
  client.close()
  await stopped

  await group.member(2).signal('SIGKILL')
  await vi.waitFor(async () => expect(await resolve(3)).toMatch(/^E(SERVFAIL|CONNREFUSED)/), WAIT)
  group.member(2).start()
  await vi.waitFor(async () => expect(await resolve(3)).toEqual([{ address: hostOf(3), ttl: 0 }]), WAIT)
})
