import { once } from 'node:events'
import { Socket } from 'node:net'
import { expect, test } from 'vitest'
import { Turns } from '../../../src/base/turns.ts'
import { readInTurns } from '../../../src/rpc/http2/read-in-turns.ts'
import { socketPair } from './support/socket-pair.ts'

test('chunks that take long are read in order, one a turn, with others between them', async () => {
  const [client, server] = await socketPair()
  let now = 0
  let others = 0
  let other = setImmediate(function again() {
    others += 1
    other = setImmediate(again)
  })
  const read: string[] = []
  const turnsOf: number[] = []
  const body = Buffer.from(Array.from({ length: 500_000 }, (_, at) => at % 251))
  const turns = new Turns(() => now, setImmediate)
  readInTurns(server, turns, (chunk) => {
    read.push(chunk.toString('hex'))
    turnsOf.push(others)
    now += 25
  })
  client.end(body)
  await once(server, 'end')
  clearImmediate(other)
  expect(read.join('')).toBe(body.toString('hex'))
  expect(read.length).toBeGreaterThan(5)
  expect(new Set(turnsOf).size).toBeGreaterThan(2)
  server.destroy()
})

/** The order in which two connections with eight chunks each are read, after both had to wait. */
async function orderOf(chunkBytes: number, msPerChunk: number): Promise<string> {
  let now = 0
  let order = ''
  const turns = new Turns(() => now, setImmediate)
  expect(turns.hasTime).toBe(true)
  now += 25
  const ends = ['a', 'b'].map(async (name) => {
    const socket = new Socket()
    for (let i = 0; i < 8; i++) socket.push(Buffer.alloc(chunkBytes))
    socket.push(null)
    readInTurns(socket, turns, () => {
      order += name
      now += msPerChunk
    })
    await once(socket, 'end')
    socket.destroy()
  })
  await Promise.all(ends)
  return order
}

test('connections with a backlog take turns of 256 KiB', async () => {
  expect(await orderOf(64 * 1024, 0)).toBe('aaaabbbbaaaabbbb')
})

test('a connection does not finish its 256 KiB when the turn has no time left', async () => {
  expect(await orderOf(64 * 1024, 25)).toBe('ab'.repeat(8))
})

test('connections with small chunks take turns of one chunk', async () => {
  expect(await orderOf(100, 0)).toBe('ab'.repeat(8))
})
