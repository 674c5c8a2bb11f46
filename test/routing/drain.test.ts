/** When clients of a member that hears no leader are told to go elsewhere. */
import { afterEach, expect, test } from 'vitest'
import type { LeaderPlace } from '../../src/routing/cluster.ts'
import { drainClients, drainOnBadLink } from '../../src/routing/drain.ts'
import { ManualClock, settle } from '../support/simulated/manual-clock.ts'

let stop = new AbortController()

afterEach(() => stop.abort())

function memberOf(electionMs = 900) {
  stop = new AbortController()
  const clock = new ManualClock()
  const times: number[] = []
  let place: LeaderPlace = 'elsewhere'
  let wake = (): void => undefined
  const cluster = {
    leaderPlace: () => place,
    leaderChange: (signal: AbortSignal) =>
      new Promise<void>((resolve, reject) => {
        wake = resolve
        signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true })
      }),
  }
  const running = drainClients(
    { cluster, clock, electionMs, startDraining: () => times.push(clock.mono()) },
    stop.signal,
  )
  const becomes = async (next: LeaderPlace): Promise<void> => {
    place = next
    wake()
    await settle()
  }
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 500) {
      clock.advance(500)
      await settle()
    }
  }
  return { running, times, becomes, pass, clock }
}

test('with long election timeouts, clients stay through a split vote', async () => {
  const { times, becomes, pass } = memberOf(4_000)
  await becomes('nobody')
  await pass(9_000)
  expect(times).toEqual([8_000])
})

test('clients stay through an election', async () => {
  const { times, becomes, pass } = memberOf()
  await pass(5_000)
  await becomes('nobody')
  await pass(1_500)
  await becomes('here')
  await pass(20_000)
  expect(times).toEqual([])
})

test('a member that hears no leader for two seconds sends its clients away, later again and again', async () => {
  const { times, becomes, pass } = memberOf()
  await becomes('nobody')
  await pass(31_000)
  expect(times).toEqual([2_000, 6_000, 14_000, 30_000])
  await becomes('elsewhere')
  await becomes('nobody')
  await pass(3_000)
  expect(times.slice(4)).toEqual([33_000])
})

test('a member that its group refuses sends its clients away at once, and again those that come back', async () => {
  const { times, becomes, pass } = memberOf()
  await becomes('never')
  expect(times).toEqual([0])
  await pass(7_000)
  expect(times).toEqual([0, 2_000, 6_000])
})

test('a member that stops sends nobody away and leaves no timer', async () => {
  const { running, times, becomes, clock } = memberOf()
  await becomes('nobody')
  stop.abort()
  await running
  expect([times, clock.timers]).toEqual([[], 0])
})

test('a bad link drains the clients at once, and then at growing intervals until it recovers', () => {
  const clock = new ManualClock()
  const drains: number[] = []
  const isBad = () => (clock.mono() >= 1_000 && clock.mono() < 16_000) || clock.mono() >= 20_000
  const check = drainOnBadLink(clock, isBad, () => drains.push(clock.mono()))
  for (; clock.mono() <= 23_000; clock.advance(250)) check()
  expect(drains).toEqual([1_000, 3_000, 7_000, 15_000, 20_000, 22_000])
})
