import { expect, test } from 'vitest'
import { LongPolls, type Waiting } from '../../../src/broker/consume/long-poll.ts'

const request = {
  requestKey: new Uint8Array(16),
  clientId: 'c',
  group: 'g',
  topic: 't',
  filter: { mayMatch: () => true, readsMessage: false, matches: () => true },
  messagesMax: 1,
  invisibleMs: 10_000,
  autoRenew: false,
  pollUntilMono: 0,
  signal: new AbortController().signal,
}

const receiver: Waiting = {
  request,
  receiver: { ...request, client: new Uint8Array(8) },
  caller: undefined,
  key: new Uint8Array(16),
  state: 'idle',
  cancelTimer: () => undefined,
}

test('a room is found by its topic while somebody waits or claims are under way, and remembers its place', () => {
  const rooms = new LongPolls()
  const room = rooms.open(1, 7)
  const other = rooms.open(2, 7)
  expect(rooms.open(1, 7)).toBe(room)
  expect([...rooms.of(7)]).toEqual([room, other])
  expect([...rooms.of(8)]).toEqual([])

  room.waiting.add(receiver)
  room.busy.add(3)
  room.rotation = 5
  rooms.closeIfEmpty(room)
  room.waiting.clear()
  rooms.closeIfEmpty(room)
  expect([...rooms.all()]).toEqual([room, other])

  room.busy.clear()
  rooms.closeIfEmpty(room)
  rooms.closeIfEmpty(other)
  expect([...rooms.all(), ...rooms.of(7)]).toEqual([])
  expect(rooms.open(1, 7)).not.toBe(room)
  expect(rooms.open(1, 7).rotation).toBe(5)
})

test('a room that was closed closes no other that was opened in its place', () => {
  const rooms = new LongPolls()
  const old = rooms.open(1, 7)
  rooms.closeIfEmpty(old)
  const next = rooms.open(1, 7)
  rooms.closeIfEmpty(old)
  expect([...rooms.all()]).toEqual([next])
})
