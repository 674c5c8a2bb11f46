/** What clients do during a run. */
import type { History, HistoryEvent } from '../history.ts'
import type { Judgement } from '../verdict.ts'

/** Where and how much. */
export interface WorkloadSetting {
  readonly addresses: readonly string[]
  readonly history: History
  /** Sends a second, of all clients together. */
  readonly rate: number
  /** Omitted for a group that the run did not start. */
  readonly log?: OwnLog | undefined
  /** Only if the run started a name server. `folder` is the run's directory. */
  readonly classic?: { readonly nameServer: string; readonly folder: string } | undefined
  /** Only in a run on several broker groups. */
  readonly groups?: { readonly areFifoConsumersPaused: () => boolean }
}

/** The log of a group that the run started: its configured limits, and where the current members keep it. */
export interface OwnLog {
  readonly segmentBytes: number
  readonly retentionBytes: number
  readonly retentionMs: number
  readonly dataFolders: () => readonly string[]
}

/** A topic as it is created. `messageType` is as in apache.rocketmq.v2.MessageType. */
export interface TopicSpec {
  readonly name: string
  readonly messageType: number
  readonly queueCount: number
}

/** A workload that runs: it is told when to stop, then drains, then ends, then judges what its clients saw. */
export interface RunningWorkload {
  /** The second half of the faults waits for this: a state that the group reaches only in a period without faults. */
  midway?(): Promise<void>
  /** No new sends; those under way end. */
  stopSending(): Promise<void>
  /** Receives until everything that was acknowledged came, or nothing more can come. The group is well now. */
  drain(): Promise<void>
  /** Reads everything that was acknowledged once more. Called after the drain, if no message may have been deleted. */
  reread?(): Promise<Judgement>
  /** Ends what is left. */
  end(): Promise<void>
  /** Says what it thinks of its whole history. On a machine that was too busy, lateness is the machine's. */
  judge(events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[]
}

export interface Workload {
  readonly name: string
  readonly about: string
  /** It makes retention delete what other workloads still expect to read, so `--workload all` leaves it out. */
  readonly fillsLog?: true
  /** It needs a name server and the Remoting protocol, so `--workload all` and campaigns leave it out. */
  readonly isClassic?: true
  /** Topics whose queue offsets start near the boundary of `--start-near`. */
  readonly topics?: readonly TopicSpec[]
  readonly start: (setting: WorkloadSetting) => Promise<RunningWorkload>
}
