import { expect, test } from 'vitest'
import { A, B, Net, until } from './harness.ts'

const head = new Uint8Array(4)

test('a sender is told when his bytes have left, and never when the connection ends before', async () => {
  await using net = await Net.of(A, B)
  const a = await net.start(A)
  const b = await net.start(B)
  await until(() => a.connected(B), 'a is connected')
  const told: string[] = []
  const body = new Uint8Array(100_000).fill(1)
  const send = (name: string): boolean =>
    a.transport.sendRaft(B, [head, body], false, () => {
      told.push(name)
      body.fill(2)
    })
  expect(send('first')).toBe(true)
  await until(() => told.length === 1 && b.raft.length === 1, 'it came')
  expect(b.raft[0]?.body.subarray(4).every((byte) => byte === 1)).toBe(true)
  b.transport.pause(A)
  while (a.transport.sendRaft(B, [head, new Uint8Array(1024 * 1024)])) continue
  expect(send('last')).toBe(true)
  await a.transport.close()
  expect(told).toEqual(['first'])
})
