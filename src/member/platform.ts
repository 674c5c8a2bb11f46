/** What a member takes from its process besides its clock and its storage. The simulator supplies its own. */
import { randomInt } from 'node:crypto'
import type { IndexStore } from '../admin/member-queries.ts'
import type { BrokerOptions } from '../broker/api/lifecycle.ts'
import { PROCESS_MEMORY, type ProcessMemory } from './memory/process-memory.ts'

export interface Platform {
  /** A seed for the election timeouts. */
  readonly seed: () => number
  readonly schedule: (run: () => void) => void
  /** The total time for which the event loop has been active. */
  readonly activeMs: () => number
  readonly memory: ProcessMemory
  /** Stands in for the key `vmGenerationFile`. */
  readonly vmGeneration?: (() => Promise<string>) | undefined
  /** Default: LevelDB in the data directory. */
  readonly indexStore?: IndexStore
  /** Replaces limits of the broker that a short simulation would never reach. */
  readonly limits?: Pick<BrokerOptions, 'turnUnits' | 'groupIdleMs'>
}

export const NODE_PLATFORM: Platform = {
  seed: () => randomInt(2 ** 47),
  schedule: (run) => void setImmediate(run),
  activeMs: () => performance.eventLoopUtilization().active,
  memory: PROCESS_MEMORY,
}
