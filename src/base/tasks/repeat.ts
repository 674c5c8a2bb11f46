/**
 * Periodic background work.
 *
 * Each wake-up of an idle process costs CPU time, so a repeater can drop its timer while nothing is due. The code that
 * changes the state must then call `wake`. A missed call stalls the work without an error.
 */
import type { Clock } from '../ports.ts'

export interface Repeater {
  readonly isRunning: boolean
  /** Schedules the first round after one pause. Does nothing while running. */
  start(): void
  /** Starts without the first pause. A round from before a stop ends first. Does nothing while running. */
  startNow(): void
  /** Begins a round now, unless the repeater is stopped or a round is in progress. */
  poke(): void
  /** Asks for the pause again if the last answer was `NOTHING_DUE`. Does nothing otherwise, and is cheap then. */
  wake(): void
  /** Cancels the next round. A round in progress continues, and its `isCurrent` returns false from now on. */
  stop(): void
  /** Resolves when the round in progress, if any, has ended. */
  settled(): Promise<void>
}

/** `isCurrent` is false once the repeater was stopped during this round, even if it was started again. */
export type Round = (isCurrent: () => boolean) => Promise<void> | void

/** In place of a pause: the repeater has no timer until `wake` or `poke` is called. */
export const NOTHING_DUE = null

export type Pause = number | (() => number | typeof NOTHING_DUE)

/**
 * Returns a stopped repeater that runs `round` with a pause from the end of one round to the start of the next. Rounds
 * never overlap, not even across a stop and a start. A round handles its own failures: what it throws ends the process.
 */
export function repeat(clock: Pick<Clock, 'timer'>, pauseMs: Pause, round: Round): Repeater {
  let cancelTimer: (() => void) | undefined
  let isRunning = false
  let isInRound = false
  let isDormant = false
  let skipsPause = false
  let stops = 0
  let lastRound = Promise.resolve()

  const pause = (): void => {
    isInRound = false
    if (skipsPause) poke()
    else if (isRunning) arm()
  }

  const arm = (): void => {
    const ms = typeof pauseMs === 'number' ? pauseMs : pauseMs()
    isDormant = ms === NOTHING_DUE
    if (ms !== NOTHING_DUE) cancelTimer = clock.timer(ms, poke)
  }

  const poke = (): void => {
    if (!isRunning || isInRound) return
    cancelTimer?.()
    isInRound = true
    isDormant = false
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
    wake: () => {
      if (isDormant) arm()
    },
    settled: () => lastRound,
    stop: () => {
      isRunning = false
      isDormant = false
      skipsPause = false
      stops++
      cancelTimer?.()
    },
  }
}

/**
 * A pause that ends at the next multiple of `everyMs` on the monotonic clock. Repeaters that no event can replace, such as
 * the checks of files, use it to share one wake-up of the process.
 */
export function aligned(clock: Pick<Clock, 'mono'>, everyMs: number): () => number {
  // A timer can fire up to a millisecond early by the monotonic clock, which must not start a second round.
  return () => Math.ceil(everyMs + 1 - ((clock.mono() + 1) % everyMs))
}
