import { once } from 'node:events'
import { expect, test } from 'vitest'
import { Turns } from '../../../src/base/turns.ts'
import { readInTurns } from '../../../src/rpc/http2/read-in-turns.ts'
import { socketPair } from './support/socket-pair.ts'

test('chunks that take long are read in order, one a turn, with others between them', async () => {
  const [client, server] = await socketPair()
  let now = 0
  let others = 0
  const other = setInterval(() => (others += 1), 0)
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
  clearInterval(other)
  expect(read.join('')).toBe(body.toString('hex'))
  expect(read.length).toBeGreaterThan(5)
  expect(new Set(turnsOf).size).toBeGreaterThan(2)
  server.destroy()
})
