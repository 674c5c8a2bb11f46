/** What the benchmark `replica` needs of each system, and the settings that both share. */

export const CLIENTS = 64
export const CONNECTIONS = 4
/** The shortest lease that both systems grant with their defaults. */
export const LEASE_MS = 2_000
export const CALL_MS = 15_000

export interface System {
  /** The prefix of the system's figures. */
  readonly key: string
  readonly name: string
  readonly pids: readonly number[]
  readonly rows: readonly WriteRow[]
  /** Creates an election with two candidates, each with its own connection to the leading member. */
  election(name: string): Promise<readonly [Candidate, Candidate]>
  close(): Promise<void>
}

export interface WriteRow {
  readonly key: string
  readonly name: string
  readonly isBatched: boolean
  /** Opens `CONNECTIONS` connections to the leading member. */
  open(): Promise<WriteConnection[]>
}

export interface WriteConnection {
  /** The connection's clients are spread evenly over these functions. */
  readonly puts: readonly Put[]
  close(): Promise<void>
}

/** Resolves when the write is acknowledged. */
export type Put = (key: string, value: string) => Promise<unknown>

export interface Candidate {
  /** Renews the lease while it waits, and resolves when the candidate has won. */
  campaign(): Promise<void>
  renew(): Promise<unknown>
  resign(): Promise<unknown>
  /** Drops the connection without resigning. */
  close(): void
}

export function times<T>(count: number, create: (n: number) => T): T[] {
  return Array.from({ length: count }, (_, n) => create(n))
}
