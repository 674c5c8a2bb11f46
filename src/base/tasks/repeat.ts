/** Periodic background work. */
import type { Clock } from '../ports.ts'

export interface Repeater {
  readonly isRunning: boolean
  /** Schedules the first round after one pause. Does nothing while running. */
  start(): void
  /** Starts without the first pause. A round from before a stop ends first. Does nothing while running. */
  startNow(): void
  /** Begins a round now, unless the repeater is stopped or a round is in progress. */
  poke(): void
  /** Cancels the next round. A round in progress continues, and its `isCurrent` returns false from now on. */
  stop(): void
  /** Resolves when the round in progress, if any, has ended. */
  settled(): Promise<void>
}

/** `isCurrent` is false once the repeater was stopped during this round, even if it was started again. */
export type Round = (isCurrent: () => boolean) => Promise<void> | void

/**
 * Returns a stopped repeater that runs `round` with a pause from the end of one round to the start of the next. Rounds
 * never overlap, not even across a stop and a start. A round handles its own failures: what it throws ends the process.
 */
export function repeat(
  clock: Pick<Clock, 'timer'>,
  pauseMs: number | (() => number),
  round: Round,
): Repeater {
  let cancelTimer: (() => void) | undefined
  let isRunning = false
  let isInRound = false
  let skipsPause = false
  let stops = 0
  let lastRound = Promise.resolve()

  const pause = (): void => {
    isInRound = false
    if (skipsPause) poke()
    else if (isRunning) cancelTimer = clock.timer(typeof pauseMs === 'number' ? pauseMs : pauseMs(), poke)
  }

  const poke = (): void => {
    if (!isRunning || isInRound) return
    cancelTimer?.()
    isInRound = true
    skipsPause = false
    const stopsAtStart = stops
    const result = round(() => stops === stopsAtStart)
    if (result instanceof Promise) lastRound = result.then(pause)
    else pause()
  }

  return {
    get isRunning() {
      return isRunning
    },
    start: () => {
      if (isRunning) return
      isRunning = true
      if (!isInRound) pause()
    },
    startNow: () => {
      if (isRunning) return
      isRunning = true
      skipsPause = true
      poke()
    },
    poke,
    settled: () => lastRound,
    stop: () => {
      isRunning = false
      skipsPause = false
      stops++
      cancelTimer?.()
    },
  }
}
