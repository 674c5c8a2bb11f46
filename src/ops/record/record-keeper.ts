/** Writes the record of a deployment to its directory and its hosts, while a command holds their locks. */
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { messageOf } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { replaceFile } from '../deploy/deployment-directory.ts'
import type { HostAgent } from '../deploy/host-agent.ts'
import { onAll } from '../hosts/hosts.ts'
import type { Operator } from '../operator.ts'
import { type DeploymentRecord, RECORD_FILE, recordText } from './deployment-record.ts'

export interface KeeperOptions {
  readonly agent: HostAgent
  readonly clock: Pick<Clock, 'wall'>
  readonly operator: Pick<Operator, 'note'>
  /** `undefined` for an outdated directory, which must not appear to have seen the newest revision. */
  readonly directory: string | undefined
  /** The locked hosts, each with the record that it has. */
  readonly held: ReadonlyMap<string, DeploymentRecord | undefined>
  /** The hosts without whose copy the command must not continue. */
  readonly required: readonly string[]
}

export class RecordKeeper {
  readonly #options: KeeperOptions
  readonly #held: Map<string, string | undefined>
  #record: DeploymentRecord | undefined
  #hasWritten = false

  constructor(record: DeploymentRecord | undefined, options: KeeperOptions) {
    this.#record = record
    this.#options = options
    this.#held = new Map([...options.held].map(([host, held]) => [host, held && recordText(held)]))
  }

  /** `undefined` until the first deploy or restore of this version. */
  get record(): DeploymentRecord | undefined {
    return this.#record
  }

  get hasWritten(): boolean {
    return this.#hasWritten
  }

  /** Rule: the directory comes first, so that an interruption never makes it look older than the hosts. */
  async write(wanted: DeploymentRecord): Promise<void> {
    const { agent, clock, operator, directory, required } = this.#options
    const isUnchanged = this.#record !== undefined && isDeepStrictEqual(plain(wanted), plain(this.#record))
    const record = isUnchanged
      ? wanted
      : { ...wanted, serial: (this.#record?.serial ?? 0) + 1, writtenAtMs: clock.wall() }
    this.#record = record
    this.#hasWritten = true
    const text = recordText(record)
    if (directory !== undefined) saveRecord(directory, record)
    const behind = [...this.#held].flatMap(([host, held]) => (held === text ? [] : [host]))
    await onAll(behind, async (host) => {
      try {
        await agent.writeRecord(host, text)
        this.#held.set(host, text)
      } catch (error) {
        if (required.includes(host)) throw error
        operator.note(`warning: a host keeps an older record of the deployment: ${messageOf(error)}`)
      }
    })
  }

  /** Does nothing while the deployment has no record. */
  async update(change: (record: DeploymentRecord) => Partial<DeploymentRecord>): Promise<void> {
    if (this.#record !== undefined) await this.write({ ...this.#record, ...change(this.#record) })
  }

  /** Records that operations have begun, or with `undefined` that they have ended. */
  setUnfinished(operations: DeploymentRecord['unfinished']): Promise<void> {
    return this.update(({ unfinished }) => ({ unfinished: { ...unfinished, ...operations } }))
  }
}

export function saveRecord(directory: string, record: DeploymentRecord): void {
  replaceFile(join(directory, RECORD_FILE), recordText(record), 0o600)
}

/** Drops the keys whose value is `undefined`. */
function plain(record: DeploymentRecord): unknown {
  return JSON.parse(recordText(record))
}
