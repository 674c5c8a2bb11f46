/** The systems that `compare` and `floor` measure. */
import { startBuild } from '../builds.ts'
import { PeakMemory } from '../peak-memory.ts'
import { sum } from '../report.ts'
import { type Measured, runLoad } from '../run-load.ts'
import type { Round } from './results.ts'

export const TOPIC = 'bench'

/** In seconds. */
export interface Timing {
  readonly seconds: number
  readonly warm: number
  /** One connection with one call in flight. */
  readonly isSynchronous?: boolean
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
  const shape = timing.isSynchronous === true ? { connections: 1, inflight: 1 } : {}
  return runLoad(
    {
      addresses: [address],
      topic: TOPIC,
      batch,
      seconds: timing.seconds,
      warmSeconds: timing.warm,
      ...shape,
    },
    pids,
  )
}

/** Three members of the build in `root`. */
export async function startDledger(name: string, root: string, folder: string): Promise<System> {
  const group = await startBuild(root, { folder })
  await group.createTopic(TOPIC)
  return {
    name,
    setup: '3 nodes, fsync',
    nodes: () => group.pids.map((pid) => [pid]),
    send: async (size, times) => sendGrpc((await group.healthy()).endpoint, size, times, group.pids),
    close: () => group.close(),
  }
}

export async function measure(system: System, size: number, times: Timing): Promise<Round> {
  const watches = system.nodes().map((pids) => pids.map((pid) => new PeakMemory(() => [pid])))
  const { load, cpuMicrosPerMessage } = await system.send(size, times)
  const megabytes = Math.max(...watches.map((node) => sum(node.map((watch) => watch.stop()))))
  const trouble = load.failed > 0 ? `, ${load.failed} FAILED: ${load.lastError}` : ''
  console.log(`  ${system.name}: ${load.messagesPerSecond} messages/s${trouble}`)
  const tenths = (value: number): number => Math.round(10 * value) / 10
  return {
    perSecond: load.messagesPerSecond,
    p50Ms: load.latencyMs.p50,
    serverCpuMicros: tenths(sum(cpuMicrosPerMessage)),
    driverCpuMicros: tenths(
      (load.cpuMicrosPerCall * load.callsPerSecond) / Math.max(1, load.messagesPerSecond),
    ),
    megabytes: Math.round(megabytes),
    failed: load.failed,
  }
}
