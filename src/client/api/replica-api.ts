/** The types of replicated state machines in the public API. */
import type { CallOptions } from './call-options.ts'
import type { FencedOptions, LedgerPosition, SnapshotData } from './ledger-values.ts'

export interface ReplicaOptions<State, Command, Result> extends CallOptions {
  /** The state before the first entry. The replica changes this object, so each replica needs a new one. */
  readonly initial: State | (() => State)
  /**
   * Changes the state in place. It must be synchronous and deterministic. An exception stops the replica. Commands can share
   * a `position`. `commandNumber` is unique, rises with gaps, and is the same at every replica. It is the entry's index times
   * 65,536 plus the command's offset in the entry, so it is exact for the first 2^37 entries.
   */
  readonly apply: (state: State, command: Command, position: LedgerPosition, commandNumber: number) => Result
  /** No command is applied until the result has been read. */
  readonly save: (state: State) => SnapshotData | Promise<SnapshotData>
  /** Builds a new state from a `Buffer` with the output of `save`. It also checks each snapshot before the upload. */
  readonly load: (bytes: Uint8Array) => State | Promise<State>
  /**
   * The least number of commands between snapshots. Their entries must also be as large as the previous snapshot. A snapshot
   * is taken sooner at the first proposal, and when the new entries fill a quarter of the ledger's limits. Default: 10,000.
   */
  readonly snapshotEvery?: number | undefined
}

export interface ProposeOptions extends FencedOptions {
  /**
   * Makes the proposal safe to repeat, at any replica. A command is skipped if its id, of up to 128 characters, is among the
   * last 100,000 that were applied. The repeat returns the first result, or fails with `CONDITION_FAILED` if that was not kept.
   * Replicas keep the newest 16 MiB of results that are `undefined` or plain JSON of up to 64 KiB.
   * Replicas of version 1.1 stop at a command with an id.
   */
  readonly id?: string | undefined
}

export interface Replica<State, Command, Result> extends AsyncDisposable {
  /**
   * Has every replica apply the command once, and returns a copy of the result of `apply`. Class instances, errors and
   * functions in the result are not copied, so do not return an instance that is part of the state. The command is stored as
   * JSON of up to 4,095 KiB. If the replica falls behind a trim, proposals within the snapshot fail with the outcome `unknown`.
   */
  propose(command: Command, options?: ProposeOptions): Promise<Result>
  /** Returns the live state, once it includes every proposal that completed before the call. Do not change or keep it. */
  read(options?: CallOptions): Promise<State>
  /** Resolves at `close`. If the replica fails, it rejects with a `DledgerError` that has `index` and `cause`. */
  readonly stopped: Promise<void>
  /** Fails the pending calls, and waits for a snapshot that is being stored. It waits at most a minute for `save` and `load`. */
  close(): Promise<void>
}
