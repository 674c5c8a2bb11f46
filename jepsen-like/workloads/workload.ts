/** The interface of a workload: what clients do during a run. */
import type { History, HistoryEvent } from '../history.ts'
import type { Judgement } from '../verdict.ts'

export interface WorkloadSetting {
  readonly addresses: readonly string[]
  readonly history: History
  /** Sends per second, over all clients. */
  readonly rate: number
  /** Omitted for a group that the run did not start. */
  readonly log?: OwnLog | undefined
  /** Only if the run started a name server. `folder` is the run's directory. */
  readonly classic?: { readonly nameServer: string; readonly folder: string } | undefined
  /** Only in a run on one broker group. */
  readonly streams?: StreamSetting | undefined
  /** Only in a run on several broker groups. */
  readonly groups?: GroupsSetting
}

/** The setting of a run on several broker groups. */
export interface GroupsSetting {
  readonly areFifoConsumersPaused: () => boolean
  /** Calls `listener` whenever the cluster has recovered from a fault. */
  readonly onRecovery: (listener: () => void) => void
}

/** The setting of MQTT and AMQP clients, and of the replicas of a store. */
export interface StreamSetting {
  /** A replacement changes the id of a member. */
  readonly members: () => readonly {
    readonly id: number
    readonly mqttEndpoint: string
    readonly amqpEndpoint: string
  }[]
  readonly seed: number
  /** The run's directory. */
  readonly folder: string
}

/** The log of a group that the run started: its configured limits, and where the current members keep it. */
export interface OwnLog {
  readonly segmentBytes: number
  readonly retentionBytes: number
  readonly retentionMs: number
  readonly dataFolders: () => readonly string[]
}

/** A topic to create. `messageType` is as in apache.rocketmq.v2.MessageType. */
export interface TopicSpec {
  readonly name: string
  readonly messageType: number
  readonly queueCount: number
}

/** The steps of a site failover that a workload takes part in. The waits reject with a timeout. */
export interface ForkObserver {
  /** The sites are partitioned. Waits until the old site alone has messages of every protocol, and has delivered some. */
  diverge(): Promise<void>
  /** Only the new site serves. Waits until it has reused the offsets, and the consumers have continued. */
  reuseOffsets(): Promise<void>
  /** `site return` has written this file. */
  returned(file: { readonly path: string; readonly messages: number }): void
}

/** A started workload. The run stops its senders, drains it, ends it, and then checks its history. */
export interface RunningWorkload {
  /** The second half of the faults waits for this: a state that the group reaches only in a period without faults. */
  midway?(): Promise<void>
  /** Reads what a purge of the workload's topic would delete, and returns the function that purges it. */
  preparePurge?(): Promise<() => Promise<void>>
  /** Adds this many bytes to the body of each later send. */
  padBodies?(bytes: number): void
  readonly fork?: ForkObserver
  /** Starts no more sends, and waits for those in progress. */
  stopSending(): Promise<void>
  /** Receives until every acknowledged message has arrived or deliveries stop. The group is healthy by then. */
  drain(): Promise<void>
  /** Reads everything that was acknowledged once more. Called after the drain, if no message may have been deleted. */
  reread?(): Promise<Judgement>
  /** Stops the remaining clients. */
  end(): Promise<void>
  /** Checks the complete history. If `wasBusy`, lateness is attributed to the machine. */
  judge(events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[]
}

export interface Workload {
  readonly name: string
  readonly about: string
  /** It fills the log, and needs retention to itself, so `--workload all` leaves it out. */
  readonly fillsLog?: true
  /** It needs a name server and the Remoting protocol, so `--workload all` and campaigns leave it out. */
  readonly isClassic?: true
  /** Topics whose queue offsets start near the boundary of `--start-near`. */
  readonly topics?: readonly TopicSpec[]
  readonly start: (setting: WorkloadSetting) => Promise<RunningWorkload>
}
