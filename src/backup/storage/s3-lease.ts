/**
 * The writer's lock of a prefix. A writer puts an empty object `lock.<random>` and then lists the locks until it sees its
 * own, so of two writers at least one sees the other. Unlike a conditional PUT, which Alibaba OSS lacks, this needs no
 * space for data, and only that an object stays listed once it has been listed.
 */
import { randomUUID } from 'node:crypto'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { Mutex } from '../../base/tasks/mutex.ts'
import { LOCK_NAME } from '../backup-manifest.ts'
import { StoreError } from './backup-store.ts'
import type { S3Call } from './s3-client.ts'
import { listIncluding } from './s3-listing.ts'

const RENEW_MS = 15_000
/** A writer starts no change this long after its last renewal. The time until `EXPIRY_MS` is for requests in flight. */
const VALID_MS = 180_000
const EXPIRY_MS = 300_000

export class S3Lease {
  readonly #call: S3Call
  readonly #clock: Clock
  readonly #prefix: string
  readonly #path: string
  readonly #id = randomUUID()
  readonly #renewals = new Mutex()
  #renewed: { readonly mono: number; readonly wall: number }
  #isPlaced = false
  #isReleased = false
  #cancel: (() => void) | undefined

  constructor(call: S3Call, clock: Clock, prefix: string, path: string) {
    this.#call = call
    this.#clock = clock
    this.#prefix = `${prefix}${LOCK_NAME}.`
    this.#path = path
    this.#renewed = { mono: clock.mono(), wall: clock.wall() }
  }

  /** Throws BUSY. The caller calls `release` in any case. */
  async acquire(): Promise<void> {
    await this.permit('delete')
    this.#schedule()
  }

  /** Rejects unless a change may start now. A store that is too full for any writer's lock must still permit deletions. */
  async permit(change: 'write' | 'delete'): Promise<void> {
    this.#checkValid()
    if (this.#isPlaced) return
    const isPlaced = await this.#renew().then(
      () => true,
      (error: unknown) => {
        if (change === 'delete' && error instanceof StoreError && error.kind === 'full') return false
        throw error
      },
    )
    await this.#refuseOthers(isPlaced)
    this.#checkValid()
    this.#isPlaced = isPlaced
  }

  /** Never rejects: a lock that cannot be deleted expires. */
  async release(): Promise<void> {
    this.#isReleased = true
    this.#cancel?.()
    await this.#renewals.settled()
    await this.#call({ method: 'DELETE', key: this.#prefix + this.#id }).catch(() => undefined)
  }

  #schedule(): void {
    if (this.#isReleased) return
    // `permit` reports renewals that keep failing.
    const reschedule = (): void => this.#schedule()
    this.#cancel = this.#clock.timer(RENEW_MS, () => void this.#renew().then(reschedule, reschedule))
  }

  #renew(): Promise<void> {
    return this.#renewals.run(async () => {
      const started = { mono: this.#clock.mono(), wall: this.#clock.wall() }
      this.#checkValid()
      await this.#call({ method: 'PUT', key: this.#prefix + this.#id })
      this.#checkValid()
      this.#renewed = started
    })
  }

  async #refuseOthers(isPlaced: boolean): Promise<void> {
    const { objects } = await listIncluding(this.#call, this.#clock, this.#prefix, isPlaced ? [this.#id] : [])
    for (const { name, ageMs } of objects) {
      if (name === this.#id) continue
      if (ageMs < EXPIRY_MS) {
        const seconds = Math.ceil((EXPIRY_MS - ageMs) / 1_000)
        throw new BrokerError(
          'BUSY',
          `another backup or prune is running in ${this.#path}; if it was killed, its lock expires in ${seconds} s`,
        )
      }
      await this.#call({ method: 'DELETE', key: this.#prefix + name })
    }
  }

  /** The monotonic clock stops while a host is suspended, so the wall clock counts too. */
  #checkValid(): void {
    const { mono, wall } = this.#renewed
    if (Math.max(this.#clock.mono() - mono, this.#clock.wall() - wall) < VALID_MS) return
    throw new StoreError(
      'refused',
      `the lock of ${this.#path} was lost: it could not be renewed for ${VALID_MS / 1_000} s`,
    )
  }
}
