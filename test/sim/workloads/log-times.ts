/** Log time in a simulation, as leaders stamp it on proposals and as applied entries advance it. */
import { millis, type Millis, type NodeId } from '../../../src/base/brand.ts'
import { LogClock } from '../../../src/broker/clock/log-clock.ts'
import { encodeEntry, type BrokerMachine } from '../../../src/broker/machine/index.ts'
import type { EncodedCommand } from '../../../src/broker/machine/codec/command-encode.ts'
import type { ContactedMember } from './workload.ts'

/** Log time, and how much of it passed without a leader. */
export interface LogTime {
  readonly now: Millis
  readonly pausedMs: number
}

/** The log clock of one leader in one term. */
interface TermClock {
  readonly term: number
  readonly clock: LogClock
}

export class LogTimes {
  readonly #clocks = new Map<NodeId, TermClock>()
  #time: LogTime = { now: millis(0), pausedMs: 0 }

  /** The time according to the applied entries. */
  get time(): LogTime {
    return this.#time
  }

  /** Advances to an applied entry's time. Log time is monotonic, both with and without its leaderless periods. */
  pass({ now, pausedMs }: LogTime): void {
    const before = this.#time
    if (now <= before.now) return
    const led = Math.max(now - Math.max(pausedMs, before.pausedMs), before.now - before.pausedMs)
    this.#time = { now, pausedMs: now - led }
  }

  /** The log time of a real leader whose wall clock agrees with the majority, continuing from the last stamp. */
  at({ member, term, machine, mono, wall }: ContactedMember<BrokerMachine>): LogTime {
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

/** Encodes an entry with one command into a contiguous buffer. */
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
