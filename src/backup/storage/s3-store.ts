/** Backup storage under a prefix of an S3 bucket. The objects have the names and bytes of a backup directory's files. */
import { broken } from '../../base/assert.ts'
import type { Clock } from '../../base/ports.ts'
import { isDataName } from '../backup-manifest.ts'
import { type BackupStore, type NewFile, READ_BYTES, StoreError } from './backup-store.ts'
import { PART_BYTES, type S3Call, xmlElements, xmlText } from './s3-client.ts'
import { S3Lease } from './s3-lease.ts'
import { listObjects } from './s3-listing.ts'

export class S3Store implements BackupStore {
  readonly path: string
  readonly #call: S3Call
  readonly #clock: Clock
  /** Empty, or ends with a slash. */
  readonly #prefix: string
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
    const { objects } = await listObjects(this.#call, this.#prefix)
    return new Map(objects.filter(({ name }) => isWanted(name)).map(({ name, size }) => [name, size]))
  }

  /** Reads in ranges, so that a retry repeats little and a slow consumer holds no request open. */
  async *read(name: string): AsyncGenerator<Uint8Array> {
    for (let start = 0; ; start += PART_BYTES) {
      const range = `bytes=${start}-${start + PART_BYTES - 1}`
      const { status, body } = await this.#call({ method: 'GET', key: this.#prefix + name, range })
      if (status === 416) return
      for (let at = 0; at < body.length; at += READ_BYTES) yield body.subarray(at, at + READ_BYTES)
      if (status !== 206 || body.length < PART_BYTES) return
    }
  }

  create(name: string): Promise<NewFile> {
    return Promise.resolve(new Upload(this.#change, this.#prefix + name))
  }

  async remove(names: readonly string[]): Promise<void> {
    for (const name of names) await this.#change({ method: 'DELETE', key: this.#prefix + name })
  }

  async withLock<T>(change: () => Promise<T>): Promise<T> {
    const lease = new S3Lease(this.#call, this.#clock, this.#prefix, this.path)
    try {
      await lease.acquire()
      this.#lease = lease
      await this.#abortUploads()
      return await change()
    } finally {
      if (this.#lease === lease) this.#lease = undefined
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

  /** Aborts the uploads of killed writers. Every writer does so first, so they fit one page. */
  async #abortUploads(): Promise<void> {
    const { body } = await this.#call({
      method: 'GET',
      key: '',
      query: { uploads: '', prefix: this.#prefix },
    })
    for (const upload of xmlElements(body.toString(), 'Upload')) {
      const key = xmlText(upload, 'Key')
      if (!key.startsWith(this.#prefix) || !isDataName(key.slice(this.#prefix.length))) continue
      await this.#change({ method: 'DELETE', key, query: { uploadId: xmlText(upload, 'UploadId') } })
    }
  }
}

/** One PUT for a small file, and otherwise a multipart upload. Some stores require parts of equal size. */
class Upload implements NewFile {
  readonly #call: S3Call
  readonly #key: string
  readonly #parts: string[] = []
  #pending: Uint8Array[] = []
  #pendingBytes = 0
  #uploadId: string | undefined

  constructor(call: S3Call, key: string) {
    this.#call = call
    this.#key = key
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.#pending.push(bytes)
    this.#pendingBytes += bytes.byteLength
    while (this.#pendingBytes > PART_BYTES) await this.#sendPart()
  }

  async publish(): Promise<void> {
    const [key, uploadId] = [this.#key, this.#uploadId]
    if (uploadId === undefined) {
      await this.#call({ method: 'PUT', key, body: Buffer.concat(this.#pending) })
      return
    }
    await this.#sendPart()
    const body = Buffer.from(`<CompleteMultipartUpload>${this.#parts.join('')}</CompleteMultipartUpload>`)
    const response = await this.#call({ method: 'POST', key, query: { uploadId }, body })
    if (!response.body.includes('</CompleteMultipartUpload')) {
      throw new StoreError('refused', `the store did not confirm the upload of ${key}`)
    }
    this.#uploadId = undefined
  }

  async close(): Promise<void> {
    if (this.#uploadId === undefined) return
    // A failure here must not hide the original error, and the next writer aborts the upload.
    await this.#call({ method: 'DELETE', key: this.#key, query: { uploadId: this.#uploadId } }).catch(
      () => undefined,
    )
  }

  async #sendPart(): Promise<void> {
    const key = this.#key
    if (this.#uploadId === undefined) {
      const { body } = await this.#call({ method: 'POST', key, query: { uploads: '' } })
      this.#uploadId = xmlText(body.toString(), 'UploadId')
    }
    const bytes = Buffer.concat(this.#pending)
    const rest = bytes.subarray(PART_BYTES)
    this.#pending = [rest]
    this.#pendingBytes = rest.length
    const query = { partNumber: String(this.#parts.length + 1), uploadId: this.#uploadId }
    const { headers } = await this.#call({ method: 'PUT', key, query, body: bytes.subarray(0, PART_BYTES) })
    this.#parts.push(`<Part><PartNumber>${query.partNumber}</PartNumber><ETag>${headers.etag}</ETag></Part>`)
  }
}
