/** A made-up front end on real members: what a new protocol gets from its entry point alone. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { loopbackPlaces, type MemberPlace } from '../../../../harness/member.ts'
import { freePort } from '../../../../harness/ports.ts'
import { eventually } from '../../../../harness/wait.ts'
import { parseBrokerConfig } from '../../../../src/config/config-file.ts'
import type { Core } from '../../../../src/core/core.ts'
import type { FrontEnd } from '../../../../src/core/front-end.ts'
import { AccessSetup } from '../../../../src/member/access.ts'
import { FRONT_ENDS } from '../../../../src/member/member.ts'
import { MemberTls } from '../../../../src/member/own-certificate.ts'
import { startMember } from '../../../../src/member/start-member.ts'
import type { Call } from '../../../../src/routing/calls/call.ts'
import { TEXT } from '../../../../src/routing/calls/codecs.ts'
import { openClient } from '../../../../src/rpc/client.ts'
import type { ClientsCalls } from '../../../../src/rpc/generated/clients-types.ts'
import { RealClock } from '../../../../src/store/real-clock.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'

const WAIT = { timeoutMs: 60_000 }
const GREET: Call<string, string> = {
  name: 'greet',
  address: { envelope: 'link', id: 255 },
  bytesMax: { request: 'frame', reply: 'frame' },
  request: TEXT,
  reply: TEXT,
  target: 'member',
  permission: 'peer',
  repeatable: true,
  ...WAIT,
}

/** Member 2 greets every client, whichever member it connects to. */
function greeterFrontEnd(core: Core, seen: { port: number; steps: string[] }): FrontEnd {
  const { ownId, calls } = core
  const sockets = new Set<Socket>()
  const server = createServer((socket) => {
    sockets.add(socket)
    socket.on('close', () => sockets.delete(socket)).on('error', () => socket.destroy())
    calls.toMember(GREET, 2, `a client of member ${ownId}`).then(
      (greeting) => socket.write(greeting),
      (error: unknown) => socket.end(String(error)),
    )
  })
  calls.serve(GREET, async (name) => `member ${ownId} greets ${name}`)
  const ids = (): string[] => Array.from(sockets, ({ remotePort }) => `guest-${remotePort}`)
  const role = {
    protocol: 'greeter',
    kind: 'producer',
    language: '',
    version: '',
    group: '',
    memberId: ownId,
  }
  const step = (name: string) => (): void => void seen.steps.push(name)
  return {
    clients: {
      type: 'local',
      ids,
      list: () => ids().map((clientId) => ({ ...role, clientId, topics: [], subscriptions: [] })),
      stack: async (clientId) => `the stack of ${clientId}`,
    },
    metrics: () => [
      { type: 'gauge', name: 'greeter_guests', help: 'Guests.', samples: [{ value: sockets.size }] },
    ],
    listen: async () => {
      await once(server.listen(0, '127.0.0.1'), 'listening')
      seen.port = (server.address() as AddressInfo).port
      seen.steps.push('listen')
    },
    start: step('start'),
    run: (stop) => once(stop, 'abort').then(step('stopped')),
    drain: async (member) => {
      member.leaveRoutes()
      seen.steps.push('drain')
    },
    disconnect: async () => {
      for (const socket of sockets) socket.destroy()
      await once(server.close(), 'close')
      seen.steps.push('disconnect')
    },
    close: step('close'),
  }
}

async function startWithGreeter(id: number, places: readonly MemberPlace[], folder: string) {
  const members = places.map((place, at) => ({ id: at + 1, client: place.endpoint, peer: place.peerAddress }))
  const { client, peer } = members[id - 1]
  const listen = { client, peer, metrics: `127.0.0.1:${await freePort()}` }
  const keys = { group: 'g', bootstrap: 'front-end-test', id, data: `data-${id}`, listen, members }
  const config = parseBrokerConfig(
    JSON.stringify({ ...keys, log: { diskReserveBytes: 0 } }),
    join(folder, 'member.yaml'),
  )
  const [clock, logger] = [new RealClock(), new QuietLogger()]
  const seen = { port: 0, steps: [] }
  const events = { roleChanged: () => undefined, failed: (error: unknown) => seen.steps.push(String(error)) }
  const tls = await MemberTls.open(config, clock, logger)
  const member = await startMember(
    config,
    clock,
    logger,
    events,
    tls,
    new AccessSetup(config, clock, logger),
    [...FRONT_ENDS, (core) => greeterFrontEnd(core, seen)],
  )
  let closed: Promise<void> | undefined
  const close = (): Promise<void> => (closed ??= member.close().then(() => tls.close()))
  onTestFinished(close)
  const get = async (path: string) => {
    const response = await fetch(`http://${listen.metrics}${path}`)
    return { status: response.status, text: await response.text() }
  }
  return { member, seen, client, get, close }
}

test('a new front end listens, calls other members, lists clients, exports metrics, drains and closes', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-front-end-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const places = await loopbackPlaces(2)
  const [first, second] = await Promise.all([1, 2].map((id) => startWithGreeter(id, places, folder)))
  expect(first.seen.steps).toEqual(['listen', 'start'])
  await eventually(async () => expect((await first.get('/readyz')).status).toBe(200))

  // Readiness does not imply that the connection for calls is up.
  const socket = await eventually(async () => {
    const attempt = connect(first.seen.port, '127.0.0.1')
    expect(String(await once(attempt, 'data'))).toBe('member 2 greets a client of member 1')
    return attempt
  })
  const disconnected = once(socket, 'close')
  const clientId = `guest-${socket.localPort}`

  const done = new AbortController()
  const admin = openClient<ClientsCalls>({
    service: 'dledger.v1.Clients',
    address: second.client,
    signal: done.signal,
  })
  onTestFinished(() => {
    admin.close()
    done.abort()
  })
  await eventually(async () => {
    const { clients } = await admin.call('List', {}, WAIT)
    expect(clients).toMatchObject([{ clientId, memberId: 1, protocol: 'greeter' }])
    expect(await admin.call('Stack', { clientId }, WAIT)).toMatchObject({ text: `the stack of ${clientId}` })
    expect((await first.get('/metrics')).text).toMatch(/^greeter_guests\S* 1$/m)
  })

  await first.member.drain(new AbortController().signal)
  expect(await first.get('/readyz')).toMatchObject({ status: 503, text: expect.stringContaining('stopping') })
  await first.close()
  await disconnected
  expect(first.seen.steps).toEqual(['listen', 'start', 'drain', 'stopped', 'disconnect', 'close'])
})
