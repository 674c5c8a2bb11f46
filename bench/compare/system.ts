/** What `compare` needs from each system. */
import { type Measured, runLoad } from '../run-load.ts'

export const TOPIC = 'bench'

/** In seconds. */
export interface Timing {
  readonly seconds: number
  readonly warm: number
}

export interface System {
  readonly name: string
  /** Its replication and durability, in a few words. */
  readonly setup: string
  /** The process ids of each node. */
  nodes(): readonly (readonly number[])[]
  /** Keeps 256 times `batch` messages in flight over four connections to the leader. */
  send(batch: number, timing: Timing): Promise<Measured>
  close(): Promise<void>
}

/** `send` for a system that serves RocketMQ's gRPC protocol. */
export function sendGrpc(
  address: string,
  batch: number,
  timing: Timing,
  pids: readonly number[],
): Promise<Measured> {
  return runLoad(
    { addresses: [address], topic: TOPIC, batch, seconds: timing.seconds, warmSeconds: timing.warm },
    pids,
  )
}
