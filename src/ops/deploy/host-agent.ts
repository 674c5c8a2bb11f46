/**
 * The port to the hosts of a deployment. `ssh-agent.ts` implements it with scripts, and the operator's simulator with a model.
 * Each method rejects with `BrokerError` INCOMPLETE if the host does not answer or fails, and can be cut short and repeated.
 */
import type { Readable, Writable } from 'node:stream'
import type { Group, HostSet } from '../deployment/host-set.ts'
import type { Room } from '../restore/data-scripts.ts'
import type { HostFacts } from './observe.ts'
import type { Release } from './release/release.ts'
import type { HostStep, SetAside } from './plan/steps.ts'

/** The place of a group's member on one host. */
export interface HostMember {
  readonly host: string
  readonly set: HostSet
  readonly group: Group
}

export interface HostAgent {
  /** Locks `hosts` until the disposal. The result refuses all work once a lock is lost. Rejects with ILLEGAL_OPERATION. */
  lock(hosts: readonly string[]): Promise<HostAgent & Disposable>
  /** The text of the deployment's record; `undefined` if the host has none. */
  readRecord(host: string): Promise<string | undefined>
  /** Atomic and durable. */
  writeRecord(host: string, text: string): Promise<void>
  /** The installed certificates, keys and first user, by base name. */
  readSecrets(host: string): Promise<ReadonlyMap<string, string>>
  observe(set: HostSet, host: string): Promise<HostFacts>
  upload(host: string, release: Release): Promise<void>
  run(step: HostStep): Promise<void>
  /** Stops the member and empties its directory, by moving what it holds at that moment. Resolves with the new path, if any. */
  setAside(step: SetAside): Promise<string | undefined>
  /** Deletes data that was set aside. `program` is as in `SetAside`. */
  deleteSetAside(host: string, program: string, path: string): Promise<void>
  /** Does nothing if the member is stopped or not installed. */
  stop(member: HostMember): Promise<void>
  /** Does not wait for the member. Does nothing if it runs. */
  start(member: HostMember): Promise<void>
  /** Runs `dledger-cli WORDS -c FILE`. Resolves with the standard output, or pipes that to `output` and ends it. */
  runCli(
    member: HostMember,
    words: readonly string[],
    streams?: { readonly input?: string; readonly output?: Writable },
  ): Promise<string>

  /** Stops the backup timer, or starts it again if it is enabled. */
  setBackups(host: string, state: 'paused' | 'resumed'): Promise<void>
  measure(member: HostMember): Promise<Room>
  /** Rejects unless the installed program accepts the member's configuration. */
  checkConfig(member: HostMember): Promise<void>
  /** Creates the member in its empty directory, from the bytes of a backup file. */
  restore(member: HostMember, clusterId: string, backup: Readable): Promise<void>
  /** Installs the member's configuration, and enables and starts its unit. */
  startRestored(member: HostMember): Promise<void>
}
