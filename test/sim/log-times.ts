/** Log time in a simulation: as its leaders have it when they propose, and as the log tells it when it is applied. */
import { millis, type Millis, type NodeId } from '../../src/base/brand.ts'
import { LogClock } from '../../src/broker/clock/log-clock.ts'
import { encodeEntry, type BrokerMachine } from '../../src/broker/machine/index.ts'
import type { EncodedCommand } from '../../src/broker/machine/codec/command-encode.ts'
import type { Asked } from './workload.ts'

/** Log time, and how much of it nobody led. */
export interface LogTime {
  readonly now: Millis
  readonly pausedMs: number
}

/** The log time of one member while it leads one term. */
interface TermClock {
  readonly term: number
  readonly clock: LogClock
}

export class LogTimes {
  readonly #clocks = new Map<NodeId, TermClock>()
  #time: LogTime = { now: millis(0), pausedMs: 0 }

  /** As the log tells it. */
  get time(): LogTime {
    return this.#time
  }

  /** An entry was applied. Log time never goes back, and neither does it without the time in which nobody led. */
  pass({ now, pausedMs }: LogTime): void {
    const before = this.#time
    if (now <= before.now) return
    const led = Math.max(now - Math.max(pausedMs, before.pausedMs), before.now - before.pausedMs)
    this.#time = { now, pausedMs: now - led }
  }

  /** Log time as a real leader has it whose wall clock tells the majority’s time: from the last stamp on. */
  at({ member, term, machine, mono, wall }: Asked<BrokerMachine>): LogTime {
    let known = this.#clocks.get(member)
    if (known?.term !== term) {
      known = { term, clock: new LogClock() }
      known.clock.start(machine.now, machine.pausedMs, mono, millis(wall))
      this.#clocks.set(member, known)
    }
    const now = known.clock.now(mono, millis(wall))
    return { now, pausedMs: known.clock.pausedMs }
  }
}

/** An entry with one command, in one piece. */
export function entryOf({ now, pausedMs }: LogTime, command: EncodedCommand): Uint8Array {
  const { chunks, size } = encodeEntry(now, [command], pausedMs)
  const data = new Uint8Array(size)
  let at = 0
  for (const chunk of chunks) {
    data.set(chunk, at)
    at += chunk.byteLength
  }
  return data
}
