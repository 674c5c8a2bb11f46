/** The part of `MachineView` that reads the machine's clocks and its format level. */
import type { Millis } from '../../../base/brand.ts'
import type { MachineState } from '../state.ts'

export abstract class ClockReads {
  protected readonly state: MachineState

  constructor(state: MachineState) {
    this.state = state
  }

  /** The format level that the members have agreed on (`levels.ts`). */
  get level(): number {
    return this.state.level
  }

  /** Log time: the timestamp of the last entry. */
  get now(): Millis {
    return this.state.now
  }

  /** The total by which log time has been set back. */
  get setBackMs(): number {
    return this.state.setBackMs
  }

  /** The total log time without a leader. Claims do not count it, but this view still reports times in log time. */
  get pausedMs(): number {
    return this.state.pausedMs
  }

  /** A clock that stops during outages: log time minus the time without a leader. It is monotonic. */
  get timeWithLeader(): number {
    return this.state.timeWithLeader
  }

  /** Converts log time to the `MachineState.timeWithLeader` clock. */
  protected withLeader(time: number): Millis {
    return (time + this.state.setBackMs - this.state.pausedMs) as Millis
  }

  /** Converts a reading of the `timeWithLeader` clock to log time. */
  protected inLog(time: number): Millis {
    return (time - this.state.setBackMs + this.state.pausedMs) as Millis
  }
}
