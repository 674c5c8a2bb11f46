/** Signed requests to one bucket, with deadlines and retries. Only the configured endpoint is contacted: no redirect is followed. */
import { createHash } from 'node:crypto'
import { request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import aws4 from 'aws4'
import { messageOf } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { StoreError } from './backup-store.ts'

/** The size of an uploaded part and of a ranged read, and the limit for any response. */
export const PART_BYTES = 8 * 1024 * 1024
const RETRY_PAUSES_MS = [200, 1_000, 3_000]
/** The deadline of a request, in multiples of the timeout for silence. It ends a transfer that only trickles. */
const DEADLINE_TIMEOUTS = 20
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }

export interface S3Settings {
  readonly endpoint: string
  readonly region: string
  readonly addressing: 'path' | 'virtual'
  readonly accessKey: string
  readonly secretKey: string
  readonly sessionToken?: string | undefined
  /** The trusted certificates, as PEM. */
  readonly ca?: string | undefined
  readonly timeoutSeconds: number
}

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  readonly key: string
  readonly query?: Readonly<Record<string, string>>
  readonly range?: string
  readonly body?: Buffer
  /** Runs before each attempt, and rejects to prevent it. */
  readonly guard?: () => Promise<void>
}

export interface S3Response {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

/** Rejects with a `StoreError`. */
export type S3Call = (request: S3Request) => Promise<S3Response>

export function s3Client(settings: S3Settings, bucket: string, clock: Clock): S3Call {
  return async (request) => {
    const subject = `${request.method} s3://${bucket}/${request.key} at ${settings.endpoint} failed`
    for (let attempt = 0; ; attempt++) {
      await request.guard?.()
      const result = await exchange(settings, bucket, request).then(
        (response) => failureOf(subject, request, response) ?? response,
        (cause: unknown) => new StoreError('transient', `${subject}: ${reasonOf(cause)}`, cause),
      )
      if (!(result instanceof StoreError)) return result
      const pauseMs = RETRY_PAUSES_MS[attempt]
      if (result.kind !== 'transient' || pauseMs === undefined) throw result
      await clock.sleep(pauseMs, new AbortController().signal)
    }
  }
}

/** The raw contents of each element with this name. S3 nests no element in one of the same name. */
export function xmlElements(xml: string, name: string): string[] {
  return xml
    .split(`<${name}>`)
    .slice(1)
    .map((rest) => rest.split(`</${name}>`, 1)[0] ?? '')
}

/** The text of the first element with this name, or an empty string. */
export function xmlText(xml: string, name: string): string {
  return (xmlElements(xml, name)[0] ?? '').replaceAll(
    /&(#?)(\w+);/g,
    (whole, hash: string, entity: string) =>
      hash === '' ? (ENTITIES[entity] ?? whole) : String.fromCodePoint(Number(`0${entity}`)),
  )
}

async function exchange(settings: S3Settings, bucket: string, request: S3Request): Promise<S3Response> {
  const { method, key, query = {}, range, body = Buffer.alloc(0) } = request
  const { region, accessKey, secretKey, sessionToken, ca, timeoutSeconds } = settings
  const url = new URL(settings.endpoint)
  const names = key === '' ? [] : key.split('/')
  if (settings.addressing === 'virtual') url.hostname = `${bucket}.${url.hostname}`
  else names.unshift(bucket)
  const search = new URLSearchParams(query).toString()
  const { path, headers } = aws4.sign(
    {
      service: 's3',
      region,
      method,
      ...(body.length > 0 && { body }),
      host: url.host,
      path: `/${names.map(encodeURIComponent).join('/')}${search && `?${search}`}`,
      headers: {
        'Content-Type': 'application/octet-stream',
        // SeaweedFS checks this digest, but not the signed SHA-256.
        ...(method === 'PUT' && { 'Content-MD5': createHash('md5').update(body).digest('base64') }),
        ...(range !== undefined && { Range: range }),
      },
    },
    { accessKeyId: accessKey, secretAccessKey: secretKey, ...(sessionToken && { sessionToken }) },
  )
  const timeout = timeoutSeconds * 1_000
  const outgoing = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, {
    method,
    path,
    headers,
    ca,
    timeout,
  })
  let deadline: NodeJS.Timeout | undefined
  try {
    return await new Promise<S3Response>((resolve, reject) => {
      const late = `the request took over ${timeoutSeconds * DEADLINE_TIMEOUTS} s`
      deadline = setTimeout(() => reject(new Error(late)), timeout * DEADLINE_TIMEOUTS)
      outgoing.on('timeout', () => reject(new Error(`the store was silent for ${timeoutSeconds} s`)))
      outgoing.on('response', (incoming) => void receive(incoming).then(resolve, reject))
      outgoing.on('error', reject).end(body)
    })
  } catch (error) {
    outgoing.destroy()
    throw error
  } finally {
    clearTimeout(deadline)
    // A store can refuse an upload without reading it.
    if (!outgoing.writableFinished) outgoing.destroy()
  }
}

async function receive(incoming: IncomingMessage): Promise<S3Response> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of incoming) {
    bytes += chunk.length
    if (bytes > PART_BYTES) throw new Error('the response is too large')
    chunks.push(chunk)
  }
  return { status: incoming.statusCode ?? 0, headers: incoming.headers, body: Buffer.concat(chunks) }
}

function failureOf(
  subject: string,
  { method }: S3Request,
  { status, body }: S3Response,
): StoreError | undefined {
  // CompleteMultipartUpload can report an error with status 200.
  if (status < 300 && !(method === 'POST' && body.includes('<Error'))) return undefined
  // An empty object satisfies no range, and a repeated deletion finds nothing.
  if (status === 416 || (status === 404 && method === 'DELETE')) return undefined
  const code = xmlText(body.toString(), 'Code')
  const detail = `${code} ${xmlText(body.toString(), 'Message')}`.replaceAll(/\p{C}/gu, ' ').slice(0, 300)
  const message = `${subject}: HTTP ${status} ${detail}`.trim()
  if (code === 'NoSuchKey') return new StoreError('missing', message)
  if (status === 507 || /Quota|StorageFull/.test(code)) return new StoreError('full', message)
  const isTransient =
    status >= 500 || [200, 408, 429].includes(status) || ['RequestTimeout', 'BadDigest'].includes(code)
  return new StoreError(isTransient ? 'transient' : 'refused', message)
}

/** Node reports a host with several unreachable addresses as an `AggregateError` without a message. */
function reasonOf(error: unknown): string {
  const reason = messageOf(error instanceof AggregateError ? error.errors[0] : error)
  if (/wrong version number|packet length too long/.test(reason)) return 'the endpoint does not offer TLS'
  const isUntrusted = /self.signed|unable to .* certificate/.test(reason)
  return isUntrusted ? `${reason}: name the store's CA as "ca" in the S3 settings` : reason
}
