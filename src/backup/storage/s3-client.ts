/**
 * Signed requests to one bucket, with deadlines and retries. Only the configured endpoint or its proxy is contacted: no
 * redirect is followed.
 *
 * Stores differ, so the client assumes little. It sends `Content-Length`, `Content-MD5` and a signed SHA-256, because
 * Cloudflare R2 needs the length and Alibaba OSS is reported to refuse trailing checksums. It requests no key encoding,
 * and never interprets an ETag. What the comments in this directory say about a store comes from its vendor's documents
 * or from reports of its users. test/support/simulated/mock-bucket.ts imitates the stores.
 */
import { createHash } from 'node:crypto'
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import aws4 from 'aws4'
import { messageOf } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { StoreError } from './backup-store.ts'
import { type HttpProxy, proxyFor } from './s3-proxy.ts'
import { type Route, routeTo } from './s3-route.ts'

/** The size of an uploaded part and of a ranged read, and the limit for any response. */
export const PART_BYTES = 8 * 1024 * 1024
const RETRY_PAUSES_MS = [200, 1_000, 3_000]
/** The deadline of a request, in multiples of the timeout for silence. It ends a transfer that only trickles. */
const DEADLINE_TIMEOUTS = 20
/** The error codes that have status 400, but report a request that was damaged in transit. */
const TRANSIENT_CODES = new Set(['RequestTimeout', 'BadDigest', 'IncompleteBody', 'ClientDisconnect'])
/** How Alibaba OSS and Tencent COS refuse a bucket name in the path. */
const PATH_STYLE_CODES = new Set(['SecondLevelDomainForbidden', 'PathStyleDomainForbidden'])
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

/** `env` has the proxy variables. Throws a `StoreError` if the one that applies is invalid. */
export function s3Client(
  settings: S3Settings,
  bucket: string,
  clock: Clock,
  env: NodeJS.ProcessEnv = {},
): S3Call {
  const url = urlOf(settings, bucket)
  const proxy = proxyFor(url, env)
  const via = proxy === undefined ? '' : ` through the proxy ${proxy.url.origin} (${proxy.variable})`
  const route = routeTo(url, proxy, { ca: settings.ca, timeout: settings.timeoutSeconds * 1_000 })
  return async (request) => {
    const subject = `${request.method} s3://${bucket}/${request.key} at ${settings.endpoint}${via} failed`
    for (let attempt = 0; ; attempt++) {
      await request.guard?.()
      const result = await exchange(route, settings, bucket, request).then(
        (response) => failureOf(subject, settings, request, response) ?? response,
        (cause: unknown) =>
          new StoreError(
            cause instanceof StoreError ? cause.kind : 'transient',
            `${subject}: ${reasonOf(cause, proxy)}`,
            cause,
          ),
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

function urlOf({ endpoint, addressing }: S3Settings, bucket: string): URL {
  const url = new URL(endpoint)
  if (addressing === 'virtual') url.hostname = `${bucket}.${url.hostname}`
  return url
}

async function exchange(
  route: Route,
  settings: S3Settings,
  bucket: string,
  request: S3Request,
): Promise<S3Response> {
  const { method, key, query = {}, range, body = Buffer.alloc(0) } = request
  const { region, accessKey, secretKey, sessionToken, timeoutSeconds } = settings
  const names = key === '' ? [] : key.split('/')
  if (settings.addressing === 'path') names.unshift(bucket)
  const search = new URLSearchParams(query).toString()
  const { path = '/', headers = {} } = aws4.sign(
    {
      service: 's3',
      region,
      method,
      ...(body.length > 0 && { body }),
      host: urlOf(settings, bucket).host,
      path: `/${names.map(encodeURIComponent).join('/')}${search && `?${search}`}`,
      headers: {
        'Content-Type': method === 'POST' && body.length > 0 ? 'application/xml' : 'application/octet-stream',
        // SeaweedFS checks this digest, but not the signed SHA-256.
        ...((method === 'PUT' || body.length > 0) && {
          'Content-MD5': createHash('md5').update(body).digest('base64'),
        }),
        ...(range !== undefined && { Range: range }),
      },
    },
    { accessKeyId: accessKey, secretAccessKey: secretKey, ...(sessionToken && { sessionToken }) },
  )
  const timeout = timeoutSeconds * 1_000
  const outgoing = route({ method, path, headers })
  let deadline: NodeJS.Timeout | undefined
  try {
    return await new Promise<S3Response>((resolve, reject) => {
      const late = `the request took over ${timeoutSeconds * DEADLINE_TIMEOUTS} s`
      deadline = setTimeout(() => reject(new Error(late)), timeout * DEADLINE_TIMEOUTS)
      outgoing.on('timeout', () => {
        // A request that waits for a tunnel has no socket yet.
        const peer = outgoing.socket === null ? 'proxy' : 'store'
        reject(new Error(`the ${peer} was silent for ${timeoutSeconds} s`))
      })
      outgoing.on('response', (incoming) => void receive(incoming, request).then(resolve, reject))
      // Rule: Node's error for a refused tunnel is not passed on, because it can quote the proxy's password.
      outgoing.on('error', (error) =>
        reject('statusCode' in error ? proxyRefusal(Number(error.statusCode)) : error),
      )
      outgoing.end(body)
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

async function receive(incoming: IncomingMessage, { range }: S3Request): Promise<S3Response> {
  if (incoming.statusCode === 407) throw proxyRefusal(407)
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of incoming) {
    bytes += chunk.length
    if (bytes > PART_BYTES && range !== undefined && incoming.statusCode === 200) {
      throw new StoreError('refused', 'the store ignored the Range header')
    }
    if (bytes > PART_BYTES) throw new Error('the response is too large')
    chunks.push(chunk)
  }
  return { status: incoming.statusCode ?? 0, headers: incoming.headers, body: Buffer.concat(chunks) }
}

function proxyRefusal(status: number): StoreError {
  const reason = status === 407 ? 'needs a valid user and password' : 'opened no tunnel'
  return new StoreError(isTransient(status) ? 'transient' : 'refused', `the proxy ${reason}: HTTP ${status}`)
}

function isTransient(status: number): boolean {
  return (status >= 500 && status !== 501) || status === 408 || status === 429
}

function failureOf(
  subject: string,
  { region }: S3Settings,
  { method }: S3Request,
  { status, headers, body }: S3Response,
): StoreError | undefined {
  // CompleteMultipartUpload can report an error with status 200.
  if (status < 300 && !(method === 'POST' && body.includes('<Error'))) return undefined
  // A repeated deletion finds nothing.
  if (status === 404 && method === 'DELETE') return undefined
  const xml = body.toString()
  const code = xmlText(xml, 'Code')
  const bucketRegion = String(headers['x-amz-bucket-region'] ?? xmlText(xml, 'Region'))
  const parts = [code, xmlText(xml, 'Message')]
  if (PATH_STYLE_CODES.has(code)) parts.push('(set "addressing: virtual" in the S3 settings)')
  if (status <= 400 && bucketRegion !== '' && bucketRegion !== region) {
    parts.push(
      `(the bucket is in the region ${bucketRegion}: check "region" and "endpoint" in the S3 settings)`,
    )
  }
  const detail = parts.map((part) => part.replaceAll(/\p{C}/gu, ' ').slice(0, 300)).join(' ')
  const message = `${subject}: HTTP ${status} ${detail}`.trim()
  if (code === 'NoSuchKey' || code === 'NoSuchUpload') return new StoreError('missing', message)
  if (status === 507 || /Quota|StorageFull/.test(code)) return new StoreError('full', message)
  const mayPass = status === 200 || isTransient(status) || TRANSIENT_CODES.has(code)
  return new StoreError(mayPass ? 'transient' : 'refused', message)
}

/** Node reports a host with several unreachable addresses as an `AggregateError` without a message. */
function reasonOf(error: unknown, proxy: HttpProxy | undefined): string {
  const reason = messageOf(error instanceof AggregateError ? error.errors[0] : error)
  const hasTlsProxy = proxy?.url.protocol === 'https:'
  if (/wrong version number|packet length too long/.test(reason)) {
    return hasTlsProxy
      ? 'the proxy or the endpoint does not offer TLS; the URL of most proxies starts with http://'
      : 'the endpoint does not offer TLS'
  }
  if (!/self.signed|unable to .* certificate/.test(reason)) return reason
  return `${reason}: name the store's CA as "ca" in the S3 settings${hasTlsProxy ? ", and the proxy's in NODE_EXTRA_CA_CERTS" : ''}`
}
