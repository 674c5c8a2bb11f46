import { expect, test, vi } from 'vitest'
import { InvariantError } from '../../../../src/base/assert.ts'
import { LongPolls, type Waiting } from '../../../../src/broker/consume/receive/long-poll.ts'
import { ManualClock } from '../../../support/simulated/manual-clock.ts'
import { countingScheduler } from '../../../support/simulated/scheduler.ts'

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
  giveUp: () => undefined,
}

function longPolls(scheduler = countingScheduler()): LongPolls {
  const reader = { entry: async () => undefined, read: async () => undefined, cachedNoCopy: () => undefined }
  return new LongPolls({ clock: new ManualClock(), reader, scheduler })
}

test('a room is found by its topic while somebody waits or claims are under way, and remembers its place', () => {
  const rooms = longPolls()
  const room = rooms.open(1, 7)
  const other = rooms.open(2, 7)
  expect(rooms.open(1, 7)).toBe(room)
  expect([...rooms.of(7)]).toEqual([room, other])
  expect([...rooms.of(8)]).toEqual([])

  rooms.add(room, receiver)
  const round = room.busy.occupy([[3]])
  room.rotation = 5
  rooms.closeIfEmpty(room)
  expect([rooms.size, rooms.waitingCount]).toEqual([2, 1])
  rooms.remove(room, receiver)
  expect([...rooms.all()]).toEqual([room, other])

  room.busy.release(round)
  rooms.closeIfEmpty(room)
  rooms.closeIfEmpty(other)
  expect([...rooms.all(), ...rooms.of(7)]).toEqual([])
  expect(rooms.open(1, 7)).not.toBe(room)
  expect(rooms.open(1, 7).rotation).toBe(5)
})

test('a room that was closed closes no other that was opened in its place', () => {
  const rooms = longPolls()
  const old = rooms.open(1, 7)
  rooms.closeIfEmpty(old)
  const next = rooms.open(1, 7)
  expect(() => rooms.closeIfEmpty(old)).toThrow(InvariantError)
  expect(() => rooms.add(old, receiver)).toThrow(InvariantError)
  expect([...rooms.all()]).toEqual([next])
})

test('a receive joins and leaves its wait list once', () => {
  const lists = longPolls()
  const list = lists.open(1, 7)
  lists.add(list, receiver)
  expect(() => lists.add(list, receiver)).toThrow(InvariantError)
  lists.remove(list, receiver)
  expect(() => lists.remove(list, receiver)).toThrow(InvariantError)
  expect([lists.size, lists.waitingCount]).toEqual([0, 0])
})

test('planning is charged to the user of a receive with a filter', () => {
  const scheduler = countingScheduler()
  const run = vi.spyOn(scheduler, 'run')
  const lists = longPolls(scheduler)
  const list = lists.open(1, 7)
  lists.add(list, { ...receiver, request: { ...request, user: 'alice' } })
  list.budget.runPass(() => undefined)
  expect(run.mock.calls.map(([owner]) => owner)).toEqual(['alice'])
})
