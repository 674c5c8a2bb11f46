/** The rows of the failover lab, and what a run of one reports. */

/** What makes broker id 0 outlive a member. `hook` is the floating address, moved by a script. */
export type SetUp = 'name' | 'address' | 'hook' | 'haproxy'

export interface Row {
  readonly name: string
  readonly setUp: SetUp
  /** What happens to the member that the clients use: SIGKILL, SIGTERM, or its host drops every packet. */
  readonly fault: 'kill' | 'stop' | 'silent'
  /** Busy processes overload the machine before and during the fault. */
  readonly isOverloaded?: boolean
}

/** Rows of one batch run side by side, each in its own namespaces. Pauses of about a second need the whole machine. */
export const BATCHES: readonly (readonly Row[])[] = [
  [{ name: 'name-kill', setUp: 'name', fault: 'kill' }],
  [{ name: 'address-kill', setUp: 'address', fault: 'kill' }],
  [{ name: 'haproxy-kill', setUp: 'haproxy', fault: 'kill' }],
  [{ name: 'hook-stop', setUp: 'hook', fault: 'stop' }],
  [{ name: 'address-overload', setUp: 'address', fault: 'kill', isOverloaded: true }],
  [
    { name: 'name-silent', setUp: 'name', fault: 'silent' },
    { name: 'address-silent', setUp: 'address', fault: 'silent' },
    { name: 'haproxy-silent', setUp: 'haproxy', fault: 'silent' },
  ],
]

/** What the process of a row is started with. */
export interface RowPlan {
  readonly row: Row
  /** The command of each client's agent. */
  readonly agents: readonly (readonly [client: string, command: readonly string[]])[]
  readonly folder: string
}

/** The longest pauses from the fault on. */
export interface ClientResult {
  readonly client: string
  /** From the start of a send to the next acknowledgement. */
  readonly plainMs: number
  readonly selectorMs: number
  /** From the start of a send at a live member to the delivery of its message. */
  readonly concurrentMs: number
  readonly orderlyMs: number
  readonly failedSends: number
  /** Acknowledged messages that a consumer has not received. */
  readonly lost: number
  readonly duplicates: number
}

export interface RowResult {
  readonly clients: readonly ClientResult[]
  readonly acknowledged: number
  /** Moves of the floating address after the clients have connected. The fault explains one. */
  readonly moves: number
  readonly loadAverage: number
}
