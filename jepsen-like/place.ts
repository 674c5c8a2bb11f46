/** A run's environment, which the supervisor (main.ts) passes to the process in the clients' namespace. */
import type { MemberPlace } from '../harness/member.ts'
import { exitOnSignals } from '../harness/processes.ts'
import type { RunOptions } from './options.ts'
import type { SecureConfig } from './security.ts'

export interface RunPlace {
  /** `undefined` if namespaces are unavailable and the members run on loopback. */
  readonly members: readonly MemberPlace[] | undefined
  /** Where a name server can listen. */
  readonly clientHost: string
  /** The file that the fault scripts read; empty without namespaces. */
  readonly nodesFile: string
  /** The run's directory. */
  readonly folder: string
  readonly options: RunOptions
  /** Only with `--secure`. It names files and holds no secret. */
  readonly secureConfig: SecureConfig | undefined
}

/** Begins the process of a run: parses the supervisor's argument, and has the signals that it forwards end the run. */
export function enterRun(args: readonly string[]): RunPlace {
  exitOnSignals()
  return JSON.parse(args[0] ?? '') as RunPlace
}
