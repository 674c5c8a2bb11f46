/** Backup storage under a prefix of an S3 bucket. The objects have the names and bytes of a backup directory's files. */
import { broken } from '../../base/assert.ts'
import type { Clock } from '../../base/ports.ts'
import { type BackupStore, type NewFile, READ_BYTES, StoreError } from './backup-store.ts'
import { PART_BYTES, type S3Call } from './s3-client.ts'
import { S3Lease } from './s3-lease.ts'
import { listIncluding, listObjects } from './s3-listing.ts'
import { readRange } from './s3-range.ts'
import { abortUploads, Upload } from './s3-upload.ts'

export class S3Store implements BackupStore {
  readonly path: string
  readonly #call: S3Call
  readonly #clock: Clock
  /** Empty, or ends with a slash. */
  readonly #prefix: string
  /** The sizes in the last listing. Objects never change, so a read needs no request for the size. */
  #listed = new Map<string, number>()
  /** The sizes of the objects written under the present lock. Rule: `sizes` has them all, or pruning could delete a new backup's files. */
  readonly #written = new Map<string, number>()
  #lease: S3Lease | undefined

  /** `path` is `s3://BUCKET[/PREFIX]`, without a final slash. */
  constructor(path: string, call: S3Call, clock: Clock) {
    this.path = path
    this.#call = call
    this.#clock = clock
    this.#prefix = `${path}/`.split('/').slice(3).join('/')
  }

  child(name: string): BackupStore {
    return new S3Store(`${this.path}/${name}`, this.#call, this.#clock)
  }

  async children(): Promise<string[]> {
    return [...new Set((await listObjects(this.#call, this.#prefix)).children)]
  }

  async sizes(isWanted: (name: string) => boolean): Promise<Map<string, number>> {
    const { objects } = await listIncluding(this.#call, this.#clock, this.#prefix, [...this.#written.keys()])
    this.#listed = new Map(objects.map(({ name, size }) => [name, size]))
    return new Map([...this.#listed].filter(([name]) => isWanted(name)))
  }

  /** Reads in ranges, so that a retry repeats little and a slow consumer holds no request open. */
  async *read(name: string): AsyncGenerator<Uint8Array> {
    const size =
      this.#written.get(name) ?? this.#listed.get(name) ?? (await this.sizes((one) => one === name)).get(name)
    if (size === undefined) throw new StoreError('missing', `${this.path}/${name} does not exist`)
    for (let start = 0; start < size; start += PART_BYTES) {
      const body = await readRange(this.#call, this.#prefix + name, start, size)
      for (let at = 0; at < body.length; at += READ_BYTES) yield body.subarray(at, at + READ_BYTES)
    }
  }

  create(name: string): Promise<NewFile> {
    return Promise.resolve(
      new Upload(this.#change, this.#prefix, name, (size) => this.#written.set(name, size)),
    )
  }

  async remove(names: readonly string[]): Promise<void> {
    for (const name of names) {
      await this.#change({ method: 'DELETE', key: this.#prefix + name })
      this.#written.delete(name)
      this.#listed.delete(name)
    }
  }

  async withLock<T>(change: () => Promise<T>): Promise<T> {
    const lease = new S3Lease(this.#call, this.#clock, this.#prefix, this.path)
    try {
      await lease.acquire()
      this.#lease = lease
      await abortUploads(this.#call, this.#change, this.#prefix)
      return await change()
    } finally {
      if (this.#lease === lease) {
        this.#lease = undefined
        this.#written.clear()
      }
      await lease.release()
    }
  }

  readonly #change: S3Call = (request) => {
    const lease = this.#lease ?? broken('a writer holds the lock', { path: this.path })
    return this.#call({
      ...request,
      guard: () => lease.permit(request.method === 'DELETE' ? 'delete' : 'write'),
    })
  }
}
