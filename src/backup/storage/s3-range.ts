/** Reads a range of an object, and checks that the store has sent exactly that range. */
import { StoreError } from './backup-store.ts'
import { PART_BYTES, type S3Call } from './s3-client.ts'

/** Reads at most one part. The range ends within `size`, because Alibaba OSS otherwise sends the whole object. */
export async function readRange(call: S3Call, key: string, start: number, size: number): Promise<Buffer> {
  const end = Math.min(start + PART_BYTES, size)
  const span = `${start}-${end - 1}`
  const { status, headers, body } = await call({ method: 'GET', key, range: `bytes=${span}` })
  const sent = headers['content-range']
  const isAsked =
    status === 200 && sent === undefined
      ? end - start === size
      : sent === `bytes ${span}/${size}` || sent === `bytes ${span}/*`
  if (isAsked && body.length === end - start) return body
  throw new StoreError(
    'refused',
    `the store answered a request for bytes ${span}/${size} of ${key} with HTTP ${status}, ${body.length} bytes and ${sent === undefined ? 'no Content-Range' : `Content-Range ${sent}`}`,
  )
}
