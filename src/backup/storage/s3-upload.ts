/**
 * Uploads an object, and aborts the uploads that earlier writers have left unfinished.
 *
 * Stores allow 10,000 parts, which limits an object to 78 GiB. Tencent COS sends status 200 before it knows the result
 * of a completion, so the body is read for errors.
 */
import { isDataName } from '../backup-manifest.ts'
import { isMissing, type NewFile, StoreError } from './backup-store.ts'
import { PART_BYTES, type S3Call, xmlElements, xmlText } from './s3-client.ts'
import { listObjects } from './s3-listing.ts'
import { readRange } from './s3-range.ts'

/** The object `upload.<name>` holds the id of an unfinished upload, because MinIO does not list uploads by prefix. */
const MARKER = 'upload.'

/** One PUT for a small file, and otherwise a multipart upload. Some stores require parts of equal size. */
export class Upload implements NewFile {
  readonly #call: S3Call
  readonly #key: string
  readonly #markerKey: string
  readonly #onPublished: (size: number) => void
  readonly #parts: string[] = []
  #pending: Uint8Array[] = []
  #pendingBytes = 0
  #size = 0
  #uploadId: string | undefined

  constructor(call: S3Call, prefix: string, name: string, onPublished: (size: number) => void) {
    this.#call = call
    this.#key = prefix + name
    this.#markerKey = prefix + MARKER + name
    this.#onPublished = onPublished
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.#pending.push(bytes)
    this.#pendingBytes += bytes.byteLength
    this.#size += bytes.byteLength
    while (this.#pendingBytes > PART_BYTES) await this.#sendPart()
  }

  async publish(): Promise<void> {
    if (this.#uploadId === undefined) {
      await this.#call({ method: 'PUT', key: this.#key, body: Buffer.concat(this.#pending) })
    } else {
      await this.#sendPart()
      await this.#complete(this.#uploadId)
      this.#uploadId = undefined
      await this.#call({ method: 'DELETE', key: this.#markerKey })
    }
    this.#onPublished(this.#size)
  }

  async close(): Promise<void> {
    if (this.#uploadId === undefined) return
    // A failure here must not hide the original error, and the next writer aborts the upload.
    await this.#call({ method: 'DELETE', key: this.#key, query: { uploadId: this.#uploadId } })
      .then(() => this.#call({ method: 'DELETE', key: this.#markerKey }))
      .catch(() => undefined)
  }

  async #complete(uploadId: string): Promise<void> {
    const key = this.#key
    const body = Buffer.from(`<CompleteMultipartUpload>${this.#parts.join('')}</CompleteMultipartUpload>`)
    try {
      const response = await this.#call({ method: 'POST', key, query: { uploadId }, body })
      if (!response.body.includes('</CompleteMultipartUpload')) {
        throw new StoreError('refused', `the store did not confirm the upload of ${key}`)
      }
    } catch (error) {
      if (!isMissing(error)) throw error
      // After a lost confirmation, the retry finds no upload, but the object exists.
      await readRange(this.#call, key, this.#size - 1, this.#size).catch(() => {
        throw error
      })
    }
  }

  async #sendPart(): Promise<void> {
    const key = this.#key
    if (this.#uploadId === undefined) {
      const { body } = await this.#call({ method: 'POST', key, query: { uploads: '' } })
      this.#uploadId = xmlText(body.toString(), 'UploadId')
      await this.#call({ method: 'PUT', key: this.#markerKey, body: Buffer.from(this.#uploadId) })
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

/** The caller holds the lock, which `change` checks. Every writer starts with this, so the uploads fit one page. */
export async function abortUploads(call: S3Call, change: S3Call, prefix: string): Promise<void> {
  for (const { name } of (await listObjects(call, prefix + MARKER)).objects) {
    if (!isDataName(name)) continue
    const key = prefix + MARKER + name
    const uploadId = await call({ method: 'GET', key }).then(textOf, emptyIf('missing'))
    // A marker that was copied from another store has an id that this store may refuse.
    if (uploadId !== '')
      await change({ method: 'DELETE', key: prefix + name, query: { uploadId } }).catch(emptyIf('refused'))
    await change({ method: 'DELETE', key })
  }
  // An upload has no marker if it has no part yet, or is from version 0.3.0. Not every store offers this listing.
  const xml = await call({ method: 'GET', key: '', query: { uploads: '', prefix } }).then(
    textOf,
    emptyIf('refused'),
  )
  for (const upload of xmlElements(xml, 'Upload')) {
    const key = xmlText(upload, 'Key')
    if (!key.startsWith(prefix) || !isDataName(key.slice(prefix.length))) continue
    await change({ method: 'DELETE', key, query: { uploadId: xmlText(upload, 'UploadId') } })
  }
}

function textOf({ body }: { readonly body: Buffer }): string {
  return body.toString()
}

function emptyIf(kind: StoreError['kind']): (error: unknown) => string {
  return (error) => {
    if (error instanceof StoreError && error.kind === kind) return ''
    throw error
  }
}
