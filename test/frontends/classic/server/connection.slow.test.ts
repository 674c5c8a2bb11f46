/** Backpressure and idle closing of one Remoting connection, on a stream that the test reads by hand. */
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { setImmediate as turn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { Logger } from '../../../../src/base/ports.ts'
import { encodeFrame, encodeHead } from '../../../../src/frontends/classic/codec/frame.ts'
import {
  type CloseReason,
  IDLE_MS_MAX,
  RemotingConnection,
} from '../../../../src/frontends/classic/server/connection.ts'
import { ByteBudget, STALLED_MS } from '../../../../src/rpc/limits/byte-budget.ts'
import { GivenClock } from '../../../namesrv/given-clock.ts'

const MIB = 1024 * 1024
const FRAME = encodeHead({ code: 11 }, 1, 0, 'json')
const ignore = (): void => undefined
const logger: Logger = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => logger }

/** A connection that answers every request with `replyBytes`. Its client reads only during `readAll`. */
function open(replyBytes: number) {
  const clock = new GivenClock()
  const budget = new ByteBudget(16 * MIB, clock, logger)
  const unread: (() => void)[] = []
  const socket = new Duplex({ read: ignore, write: (_chunk, _encoding, done) => unread.push(done) })
  const seen = { requests: 0, closed: [] as CloseReason[] }
  const gate = { admitRequest: () => true, authenticated: ignore, received: ignore }
  const connection = new RemotingConnection(socket as Socket, gate, 'main', {
    clock,
    logger,
    budget,
    received: (from, command) => {
      seen.requests++
      from.answer(command, { code: 0, body: Buffer.alloc(replyBytes) })
    },
    closing: (reason) => seen.closed.push(reason),
  })
  const send = async (bytes: Uint8Array = FRAME): Promise<void> => {
    socket.push(bytes)
    await turn()
  }
  const readAll = async (): Promise<void> => {
    for (let done = unread.shift(); done !== undefined; done = unread.shift()) {
      done()
      await turn()
    }
  }
  return { clock, budget, connection, seen, send, readAll }
}

test('a client that does not read is not read from, and is served again when it catches up', async () => {
  const { budget, connection, seen, send, readAll } = open(MIB)
  for (let i = 0; i < 10; i++) await send()
  expect(seen.requests).toBe(4)
  expect(budget.usedBytes).toBeGreaterThan(4 * MIB)
  expect(connection.send({ code: 40 })).toBe(false)
  await readAll()
  expect(seen).toEqual({ requests: 10, closed: [] })
  expect(budget.usedBytes).toBe(0)
})

test('a stalled reader is closed when another call needs its memory', async () => {
  const { clock, budget, seen, send } = open(8 * MIB)
  await send()
  expect(budget.acquire(8 * MIB)).toBe(false)
  await clock.pass(STALLED_MS)
  expect(budget.acquire(8 * MIB)).toBe(true)
  expect(seen.closed).toEqual(['memory'])
  expect(budget.usedBytes).toBe(8 * MIB)
})

test('a whole frame postpones the idle close, and a part of one does not', async () => {
  const { clock, budget, connection, seen, send } = open(0)
  const pass = async (ms: number): Promise<void> => {
    await clock.pass(ms)
    connection.closeIfIdle()
  }
  await pass(IDLE_MS_MAX - 1)
  await send()
  await pass(1)
  await send(FRAME.subarray(0, 6))
  await pass(IDLE_MS_MAX - 1)
  expect(seen.closed).toEqual([])
  await pass(1)
  expect(seen.closed).toEqual(['idle'])
  expect(budget.usedBytes).toBe(0)
})

test('an upload that evicts the unread responses of its own connection leaves nothing charged', async () => {
  const { clock, budget, seen, send } = open(3 * MIB)
  await send()
  await clock.pass(STALLED_MS)
  const upload = encodeFrame({ code: 11, body: Buffer.alloc(8 * MIB) }, 2, 0, 'json')
  await send(upload.subarray(0, MIB))
  budget.overdraw(9 * MIB)
  await send(upload.subarray(MIB, 3 * MIB))
  expect(seen.closed).toEqual(['memory'])
  expect(budget.usedBytes).toBe(9 * MIB)
})
