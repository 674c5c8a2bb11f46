/** What one run of `bench` does. Pure. */

export type BenchMode = 'produce' | 'consume' | 'both'

export interface BenchPlan {
  readonly mode: BenchMode
  /** With their namespace. */
  readonly topic: string
  readonly group: string
  /** The run creates and deletes both. Otherwise it does neither. */
  readonly isTemporary: boolean
  /** 0 is the default of the cluster. */
  readonly queues: number
  readonly sizeBytes: number
  /** Messages per second; 0 is full speed. */
  readonly rate: number
  readonly durationMs: number
  readonly warmupMs: number
  readonly batch: number
  readonly inflight: number
  readonly connections: number
  readonly receivers: number
  /** The sends after which the run, or the filling of the topic, ends. */
  readonly callsMax: number
}

/** About what a message adds to the log, so that `--max-bytes` also limits a run with tiny bodies. */
export function storedBytesOf(sizeBytes: number): number {
  return sizeBytes + 128
}
