import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { ByteBudget } from '../../../../src/rpc/limits/byte-budget.ts'
import { encodeFrame } from '../../../../src/frontends/classic/codec/frame.ts'
import { resetOnClose } from '../../../../src/frontends/classic/failover/reset-on-close.ts'
import { RemotingConnection } from '../../../../src/frontends/classic/server/connection.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'
import { steppedClock as clock } from '../../../support/simulated/stepped-clock.ts'

const logger = new QuietLogger()

async function pair(): Promise<{ client: Socket; accepted: Socket }> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')])
  server.close()
  onTestFinished(() => void client.destroy())
  return { client, accepted }
}

test('each connection stays usable and is reset by its close, even if one closes while it waits for its turn', async () => {
  const [early, ...pairs] = await Promise.all([pair(), pair(), pair()])
  const armed = Promise.all([early, ...pairs].map(({ accepted }) => resetOnClose(accepted, logger)))
  early.accepted.destroy()
  await armed
  for (const { client, accepted } of pairs) {
    accepted.write('x')
    expect(String(await once(client, 'data'))).toBe('x')
    accepted.destroy()
    await expect(once(client, 'end')).rejects.toThrow('ECONNRESET')
  }
})

test('a drained connection delivers what the kernel still holds, also if the client sends more', async () => {
  const { client, accepted } = await pair()
  await resetOnClose(accepted, logger)
  const body = Buffer.alloc(4 * 1024 * 1024)
  const gate = { admitRequest: () => undefined, authenticated: () => undefined, received: () => undefined }
  const connection = new RemotingConnection(accepted, gate, 'main', {
    clock,
    logger,
    budget: new ByteBudget(4 * body.length, clock, logger),
    received: (from, command) => {
      from.answer(command, { code: 0, body })
      from.drain()
    },
    closing: () => undefined,
  })
  const request = encodeFrame({ code: 10 }, 1, 0, 'json')
  client.write(request)
  let bytes = 0
  for await (const chunk of client) {
    if (bytes === 0) client.write(request)
    bytes += (chunk as Buffer).length
    await new Promise(setImmediate)
  }
  expect(bytes).toBe(encodeFrame({ code: 0, body }, 1, 1, 'json').length)
  await new Promise<void>((resolve) => connection.onClose(resolve))
})
