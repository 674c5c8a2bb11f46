/** The clients of the store: they call the replicas, record the history, and count what the run has exercised. */
import { BrokerError } from '../../../src/base/errors.ts'
import type { Prng } from '../../../src/base/prng.ts'
import type { Process, Workers } from '../workers.ts'
import type { StoreOperation } from './protocol.ts'
import type { ReplicaProcess } from './replica-process.ts'

const ACTIVE_KEYS = 4
const ADD_SHARE = 0.75
/** Amounts are random, so that an addition with an unknown outcome cannot explain another that was applied twice. */
const AMOUNT_MAX = 1_000_000_000
/** Each unknown outcome doubles the search for a linearization, so a new key replaces one that has this many. */
const UNKNOWN_PER_KEY_MAX = 3

export class StoreClients {
  readonly counts = { additions: 0, handovers: 0, fencedAppends: 0 }
  /** All keys so far, with the number of their unknown outcomes. */
  readonly #keys = new Map<string, number>()
  readonly #workers: Workers
  readonly #prng: Prng
  /** The newest writer that has completed an addition. */
  #writer: { readonly replica: ReplicaProcess; readonly token: number } | undefined

  constructor(workers: Workers, prng: Prng) {
    this.#workers = workers
    this.#prng = prng
    for (let n = 0; n < ACTIVE_KEYS; n++) this.#addKey()
  }

  get keys(): readonly string[] {
    return [...this.#keys.keys()]
  }

  activeKey(): string {
    const active = [...this.#keys].filter(([, unknown]) => unknown < UNKNOWN_PER_KEY_MAX)
    return active[this.#prng.below(active.length)]?.[0] ?? ''
  }

  /** One random operation. */
  async step(replica: ReplicaProcess, process: Process): Promise<void> {
    if (!replica.isReady) return
    const key = this.activeKey()
    if (replica.mayPropose && this.#prng.chance(ADD_SHARE)) await this.add(replica, key, { process })
    else await this.read(replica, key, process)
  }

  /** Resolves to whether the addition was acknowledged. */
  add(
    replica: ReplicaProcess,
    key: string,
    { process = this.#workers.process(), hold = false }: { process?: Process; hold?: boolean } = {},
  ): Promise<boolean> {
    return this.#call(replica, process, { f: 'add', key, amount: 1 + this.#prng.below(AMOUNT_MAX) }, hold)
  }

  /** Resolves to whether the read was answered. */
  read(replica: ReplicaProcess, key: string, process: Process = this.#workers.process()): Promise<boolean> {
    return this.#call(replica, process, { f: 'read', key }, false)
  }

  async #call(
    replica: ReplicaProcess,
    process: Process,
    operation: StoreOperation,
    hold: boolean,
  ): Promise<boolean> {
    const answer = await this.#workers.once(process, operation, async () => {
      const reply = await replica.call(operation, hold)
      if (reply.type === 'ok') {
        if (operation.f === 'add') this.#countAddition(replica, reply.token)
        return { value: reply.value }
      }
      const { code, message, outcome } = reply
      if (code === 'WRITER_FENCED') this.counts.fencedAppends++
      if (outcome === 'unknown' && operation.f === 'add') this.#countUnknown(operation.key)
      throw new BrokerError('CLOSED', `${replica.setting.label}: ${code}: ${message}`, { outcome })
    })
    return !(answer instanceof BrokerError)
  }

  #countAddition(replica: ReplicaProcess, token: number | undefined): void {
    this.counts.additions++
    if (token === undefined || token <= (this.#writer?.token ?? 0)) return
    if (this.#writer !== undefined && this.#writer.replica !== replica) this.counts.handovers++
    this.#writer = { replica, token }
  }

  #countUnknown(key: string): void {
    const unknown = (this.#keys.get(key) ?? 0) + 1
    this.#keys.set(key, unknown)
    if (unknown === UNKNOWN_PER_KEY_MAX) this.#addKey()
  }

  #addKey(): void {
    this.#keys.set(`k${this.#keys.size}`, 0)
  }
}
