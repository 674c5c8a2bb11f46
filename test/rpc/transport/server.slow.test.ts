import { status } from '@grpc/grpc-js'
import { expect, test } from 'vitest'
import type { BidiStream, Method } from '../../../src/rpc/service.ts'
import { Flag } from '../../../src/rpc/http2/protocol.ts'
import { open, opening, ping } from '../http2/support/wire.ts'
import { Gate, grpcClient, plainSocket, same, serve, unary, until } from '../support/rpc-world.ts'

const echo: Method = {
  type: 'unary',
  path: '/t.T/Echo',
  handle: (_context, request) => Promise.resolve(request),
}

function slow(gate: Gate, started: Gate): Method {
  return {
    type: 'unary',
    path: '/t.T/Slow',
    async handle(_context, request) {
      started.open()
      await gate.promise
      return request
    },
  }
}

test('a server that closes lets calls end, ends streams with OK and takes nothing new', async () => {
  const gate = new Gate()
  const started = new Gate()
  const opened = new Gate<BidiStream>()
  const talk: Method = {
    type: 'bidi',
    path: '/t.T/Talk',
    async handle(_context, stream) {
      opened.open(stream)
      for await (const message of stream) stream.send(message)
    },
  }
  const server = await serve([echo, slow(gate, started), talk])
  const { port } = server
  const client = grpcClient(port)
  const under = unary(client, '/t.T/Slow', Buffer.from('under way'))
  const stream = client.makeBidiStreamRequest(talk.path, same, same)
  stream.on('error', () => undefined)
  stream.resume()
  const ended = new Promise<{ code: number }>((resolve) => stream.on('status', resolve))
  await Promise.all([started.promise, opened.promise])
  const closed = server.close(5000)
  expect((await ended).code).toBe(status.OK)
  await expect(unary(grpcClient(port), echo.path, Buffer.alloc(0))).rejects.toMatchObject({
    code: status.UNAVAILABLE,
  })
  gate.open()
  expect(String(await under)).toBe('under way')
  await closed
  expect(server.connections).toBe(0)
  client.close()
})

test('clients that are sent away get the answers they wait for, and are taken again when they come back', async () => {
  const gate = new Gate()
  const started = new Gate()
  await using server = await serve([echo, slow(gate, started)])
  const client = grpcClient(server.port)
  const under = unary(client, '/t.T/Slow', Buffer.from('under way'))
  await started.promise
  server.startDraining()
  // A call that crosses the word to go elsewhere is answered too, later ones go over another connection.
  while (server.connections < 2) {
    expect(String(await unary(client, echo.path, Buffer.from('anew')))).toBe('anew')
  }
  gate.open()
  expect(String(await under)).toBe('under way')
  await until(() => server.connections === 1)
  client.close()
})

test('a stream that crosses the word to go elsewhere does not hold a closing server up', async () => {
  const talks: BidiStream[] = []
  const talk: Method = {
    type: 'bidi',
    path: '/t.T/Talk',
    async handle(_context, stream) {
      talks.push(stream)
      for await (const message of stream) stream.send(message)
    },
  }
  const server = await serve([talk])
  const { socket, closed } = await plainSocket(server.port)
  const greeted = new Promise((resolve) => socket.once('data', resolve))
  socket.write(opening)
  await greeted
  const over = server.close(60_000)
  const headers = [
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', talk.path],
    ['content-type', 'application/grpc'],
  ] as const
  const heard = ping('draining', Flag.ack)
  socket.write(Buffer.concat([open(1, headers), heard, heard]))
  await closed
  await over
  expect(talks).toHaveLength(1)
})

test('what does not end in time is cut', async () => {
  const started = new Gate()
  const server = await serve([slow(new Gate(), started)])
  const client = grpcClient(server.port)
  const under = unary(client, '/t.T/Slow', Buffer.alloc(0)).catch((error: unknown) => error)
  const { closed } = await plainSocket(server.port)
  await started.promise
  await server.close(50)
  await closed
  expect(await under).toMatchObject({
    code: expect.toBeOneOf([status.UNAVAILABLE, status.CANCELLED, status.INTERNAL]),
  })
  client.close()
})

test('connections that have not spoken do not hold a closing server up', async () => {
  const server = await serve([echo])
  const { closed } = await plainSocket(server.port)
  await until(() => server.connections === 1)
  await server.close(60_000)
  await closed
})

test('connections beyond the limit are closed at once', async () => {
  await using server = await serve([echo], { connectionsMax: 2 })
  const first = await plainSocket(server.port)
  const second = await plainSocket(server.port)
  await until(() => server.connections === 2)
  const third = await plainSocket(server.port)
  expect((await third.closed).byteLength).toBe(0)
  first.socket.destroy()
  await until(() => server.connections === 1)
  const client = grpcClient(server.port)
  expect(String(await unary(client, echo.path, Buffer.from('room again')))).toBe('room again')
  client.close()
  second.socket.destroy()
})

test('a port that is taken is an error of the configuration', async () => {
  await using server = await serve([echo])
  await expect(serve([echo], { port: server.port })).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
})

test('two methods on one path are a mistake of ours', async () => {
  await expect(serve([echo, echo])).rejects.toMatchObject({ name: 'InvariantError' })
})
