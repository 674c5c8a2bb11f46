import { beforeEach, expect, test } from 'vitest'
import { clockInTurns, Turns } from '../../src/base/turns.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'

let clock: ManualClock
let turns: Turns
/** What runs when the turn is over. */
let next: (() => void)[]
let done: string[]
/** Milliseconds that went by at work. No timer runs meanwhile. */
let worked: number

beforeEach(() => {
  clock = new ManualClock()
  next = []
  done = []
  worked = 0
  turns = new Turns(
    () => clock.mono() + worked,
    (run) => void next.push(run),
  )
})

function endTurn(): void {
  for (const run of next.splice(0)) run()
}

/** Takes so long, at once or later. */
function work(name: string, ms = 0): void {
  const run = (): void => {
    done.push(name)
    worked += ms
  }
  if (turns.hasTime) run()
  else turns.later(run)
}

test('a turn that has lasted long leaves the rest to the next ones, in order', () => {
  for (const name of ['a', 'b', 'c', 'd', 'e']) work(name, 12)
  expect(done).toEqual(['a', 'b'])
  endTurn()
  endTurn()
  expect(done).toEqual(['a', 'b', 'c', 'd'])
  work('f')
  expect(done).toEqual(['a', 'b', 'c', 'd'])
  endTurn()
  endTurn()
  expect(done).toEqual(['a', 'b', 'c', 'd', 'e', 'f'])
})

test('a turn that begins later has its time again', () => {
  work('a', 100)
  endTurn()
  work('b', 100)
  expect(done).toEqual(['a', 'b'])
})

test('timers that are due at once take turns, and one that is cancelled meanwhile never runs', () => {
  const patient = clockInTurns(clock, turns)
  patient.timer(4, () => work('first', 30))
  const cancels = ['a', 'b', 'c'].map((name) => patient.timer(5, () => done.push(name)))
  clock.advance(5)
  expect(done).toEqual(['first'])
  cancels[1]?.()
  endTurn()
  endTurn()
  expect(done).toEqual(['first', 'a', 'c'])
})
