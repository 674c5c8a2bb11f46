/** Aborting the signal of a client destroys its socket, also one that gRPC's own `close` would leave open. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { openClient } from '../../src/rpc/client.ts'
import type { LedgerCalls } from '../../src/rpc/generated/ledger-types.ts'

// This test comes first, because the next one's channel makes one more attempt, with its aborted signal, a second later.
test('a client that is closed in the tick of its first call opens no socket', async () => {
  const server = createServer((socket) => socket.on('error', () => {})).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const sockets = new AbortController()
  const client = openClient<LedgerCalls>({ service: 'dledger.v1.Ledger', address, signal: sockets.signal })
  const opened: unknown[] = []
  const note = (message: unknown): void => void opened.push(message)
  subscribe('net.client.socket', note)
  onTestFinished(() => {
    unsubscribe('net.client.socket', note)
    server.close()
  })
  const call = client.call('Status', {}, { timeoutMs: 20_000 })
  client.close()
  sockets.abort()
  await expect(call).rejects.toMatchObject({ code: 'CLOSED' })
  for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate)
  expect(opened).toEqual([])
})

test('a socket that is still connecting is destroyed, and its call fails', async () => {
  const server = createServer((socket) => socket.on('error', () => {})).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const sockets = new AbortController()
  const client = openClient<LedgerCalls>({ service: 'dledger.v1.Ledger', address, signal: sockets.signal })
  const states: { wasConnecting: boolean; isDestroyed: boolean }[] = []
  const abortEarly = (message: unknown): void =>
    queueMicrotask(() => {
      const { socket } = message as { socket: Socket }
      const wasConnecting = socket.connecting
      sockets.abort()
      states.push({ wasConnecting, isDestroyed: socket.destroyed })
    })
  subscribe('net.client.socket', abortEarly)
  onTestFinished(() => {
    unsubscribe('net.client.socket', abortEarly)
    client.close()
    server.close()
  })
  await expect(client.call('Status', {}, { timeoutMs: 20_000 })).rejects.toMatchObject({ code: 'CLOSED' })
  expect(states[0]).toEqual({ wasConnecting: true, isDestroyed: true })
})
