/** The S3 bucket `b` in memory, on loopback, with the dialects that src/backup/storage describes. It checks no signature. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { onTestFinished } from 'vitest'
import { s3Client, type S3Settings } from '../../../src/backup/storage/s3-client.ts'
import { S3Store } from '../../../src/backup/storage/s3-store.ts'
import { ManualClock } from './manual-clock.ts'
import type { TestCredentials } from '../test-pki.ts'

/** The ways in which each store differs from Amazon S3. A mock can have any combination. */
export const STORES = {
  OSS: ['ignoresRangePastEnd', 'noConditionalWrites', 'noUploadListing'],
  COS: ['listsLate', 'listsByNextMarker', 'completesSlowly'],
  MinIO: ['listsUploadsByKey'],
  Ceph: ['listsByLastKey'],
  R2: ['needsEqualParts', 'needsLength', 'throttlesKey', 'reportsCutBody'],
} as const
export const HOST_DIALECTS = ['SecondLevelDomainForbidden', 'PathStyleDomainForbidden'] as const
export type Dialect = (typeof STORES)[keyof typeof STORES][number] | (typeof HOST_DIALECTS)[number]

export interface Asked {
  readonly method: string
  readonly key: string
  readonly query: URLSearchParams
  readonly headers: IncomingMessage['headers']
  readonly body: Buffer
}
export type Reply = readonly [status: number, body?: string | Buffer, headers?: Record<string, string>]

const PAGE_ENTRIES = 2
const tag = (name: string, text: string | number | boolean): string => `<${name}>${text}</${name}>`
const escaped = (text: string): string => text.replaceAll('&', '&amp;')
export const refusal = (status: number, code: string): Reply => [status, tag('Error', tag('Code', code))]

export class MockBucket {
  readonly objects = new Map<string, { body: Buffer; atMs: number }>()
  readonly uploads = new Map<string, { key: string; parts: Buffer[] }>()
  /** The time of the store and its clients. A pause of a client advances it. */
  readonly clock = Object.assign(new ManualClock(), {
    sleep: async (ms: number): Promise<void> => void (this.clock.wallOffsetMs += ms),
  })
  rangesPastEnd = 0
  port = 0
  /** With `listsLate`, how long an object stays unlisted. */
  lagMs = (key: string): number => (key.endsWith('.json') ? 9_000 : 1)
  /** Replaces a reply. `undefined` closes the connection. */
  fault = (_: Asked, serve: () => Reply): Reply | undefined => serve()
  #dialects = new Set<Dialect>()
  #uploadCount = 0

  static async start(dialects: readonly Dialect[] = [], tls?: TestCredentials): Promise<MockBucket> {
    const bucket = new MockBucket()
    bucket.#dialects = new Set(dialects)
    const server = tls ? createTlsServer(tls) : createServer()
    server.on('request', (request, response) => void bucket.#handle(request, response))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => server.close().closeAllConnections())
    bucket.port = server.address().port
    return bucket
  }

  open(prefix = 'g', change: Partial<S3Settings> = {}, env: NodeJS.ProcessEnv = {}): S3Store {
    const keys = { region: 'us-east-1', accessKey: 'a', secretKey: 's' }
    const settings = {
      endpoint: `http://127.0.0.1:${this.port}`,
      addressing: 'path',
      timeoutSeconds: 600,
    } as const
    return new S3Store(
      `s3://b/${prefix}`,
      s3Client({ ...keys, ...settings, ...change }, 'b', this.clock, env),
      this.clock,
    )
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', headers } = request
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://b')
    const key = decodeURIComponent(pathname.slice(headers.host?.startsWith('b.') ? 1 : 3))
    const asked = { method, key, query, headers, body: Buffer.concat(await request.toArray()) }
    const reply = this.fault(asked, () => this.#refuse(asked) ?? this.#serve(asked))
    if (reply === undefined) response.destroy()
    else
      response
        .writeHead(reply[0], { date: new Date(this.clock.wall()).toUTCString(), ...reply[2] })
        .end(reply[1])
  }

  #refuse({ method, key, headers, body }: Asked): Reply | undefined {
    const dialects = this.#dialects
    const hostCode = HOST_DIALECTS.find((code) => dialects.has(code))
    if (hostCode && !headers.host?.startsWith('b.')) return refusal(403, hostCode)
    if (method === 'GET') return undefined
    if (dialects.has('noConditionalWrites') && (headers['if-match'] ?? headers['if-none-match']))
      return refusal(501, 'NotImplemented')
    if (dialects.has('needsLength') && method !== 'DELETE' && !headers['content-length'])
      return refusal(411, 'MissingContentLength')
    if (body.length > 0 && dialects.delete('reportsCutBody')) return refusal(400, 'IncompleteBody')
    const ageMs = this.clock.wall() - (this.objects.get(key)?.atMs ?? -Infinity)
    return dialects.has('throttlesKey') && ageMs < 1_000 ? refusal(429, 'TooManyRequests') : undefined
  }

  #serve(asked: Asked): Reply {
    const { method, key, query, body } = asked
    if (key === '')
      return query.has('uploads') ? this.#listUploads(query.get('prefix') ?? '') : this.#list(query)
    if (query.has('uploadId')) return this.#continueUpload(asked)
    if (method === 'GET') return this.#read(asked)
    if (method === 'POST') {
      const id = `+/=${this.#uploadCount++}`
      this.uploads.set(id, { key, parts: [] })
      return [200, tag('UploadId', id)]
    }
    if (method === 'PUT') this.objects.set(key, { body, atMs: this.clock.wall() })
    else this.objects.delete(key)
    return [200]
  }

  #read({ key, headers: { range } }: Asked): Reply {
    const body = this.objects.get(key)?.body
    if (body === undefined) return refusal(404, 'NoSuchKey')
    if (range === undefined) return [200, body]
    const [first = 0, last = 0] = range.slice('bytes='.length).split('-').map(Number)
    if (last >= body.length) this.rangesPastEnd++
    if (last >= body.length && this.#dialects.has('ignoresRangePastEnd')) return [200, body]
    if (first >= body.length) return refusal(416, 'InvalidRange')
    const part = body.subarray(first, last + 1)
    return [206, part, { 'content-range': `bytes ${first}-${first + part.length - 1}/${body.length}` }]
  }

  #list(query: URLSearchParams): Reply {
    const dialects = this.#dialects
    const isV1 = dialects.has('listsByNextMarker') || dialects.has('listsByLastKey')
    const [prefix, after] = [
      query.get('prefix') ?? '',
      query.get(isV1 ? 'marker' : 'continuation-token') ?? '',
    ]
    const names = [...this.objects]
      .filter(([key, { atMs }]) => !dialects.has('listsLate') || this.clock.wall() >= atMs + this.lagMs(key))
      .flatMap(([key]) =>
        key.startsWith(prefix) ? prefix + key.slice(prefix.length).replace(/\/.*/, '/') : [],
      )
    const rest = [...new Set(names)].filter((name) => name > after).sort()
    const entries = rest.slice(0, PAGE_ENTRIES).map((name) => {
      const object = this.objects.get(name)
      if (object === undefined) return tag('CommonPrefixes', tag('Prefix', escaped(name)))
      const time = tag('LastModified', new Date(object.atMs).toISOString())
      return tag('Contents', tag('Key', escaped(name)) + tag('Size', object.body.length) + time)
    })
    const isCut = rest.length > PAGE_ENTRIES
    if (isCut && !dialects.has('listsByLastKey'))
      entries.push(tag(isV1 ? 'NextMarker' : 'NextContinuationToken', escaped(rest[PAGE_ENTRIES - 1] ?? '')))
    return [200, tag('ListBucketResult', tag('IsTruncated', isCut) + entries.join(''))]
  }

  #listUploads(prefix: string): Reply {
    if (this.#dialects.has('noUploadListing')) return refusal(501, 'NotImplemented')
    const entries = [...this.uploads]
      .filter(([, { key }]) =>
        this.#dialects.has('listsUploadsByKey') ? key === prefix : key.startsWith(prefix),
      )
      .map(([id, { key }]) => tag('Upload', tag('Key', escaped(key)) + tag('UploadId', id)))
    return [200, tag('ListMultipartUploadsResult', entries.join(''))]
  }

  #continueUpload({ method, key, query, body }: Asked): Reply {
    const id = query.get('uploadId') ?? ''
    const upload = this.uploads.get(id)
    if (upload?.key !== key) return refusal(404, 'NoSuchUpload')
    const { parts } = upload
    if (method === 'PUT') {
      parts[Number(query.get('partNumber')) - 1] = body
      return [200, '', { etag: `"Opaque${query.get('partNumber')}"` }]
    }
    if (method === 'POST') {
      const isUneven =
        this.#dialects.has('needsEqualParts') &&
        new Set(parts.slice(0, -1).map(({ length }) => length)).size > 1
      if (isUneven || parts.some((_, at) => !body.includes(`"Opaque${at + 1}"`)))
        return refusal(400, 'InvalidPart')
      this.objects.set(key, { body: Buffer.concat(parts), atMs: this.clock.wall() })
    }
    this.uploads.delete(id)
    const padding = this.#dialects.has('completesSlowly') ? '    ' : ''
    return method === 'POST' ? [200, padding + tag('CompleteMultipartUploadResult', '')] : [204]
  }
}
