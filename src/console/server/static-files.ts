/** Serves the built page from memory, compressed and with validators. No request path ever reaches the file system. */
import { createHash } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import type { IncomingHttpHeaders } from 'node:http'
import { extname, join } from 'node:path'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.woff2': 'font/woff2',
}

interface StaticFile {
  readonly contentType: string
  readonly etag: string
  readonly plain: Buffer
  readonly gzipped: Buffer
}

export class StaticFiles {
  readonly #directory: string
  #files: Promise<ReadonlyMap<string, StaticFile>> | undefined

  constructor(directory: string) {
    this.#directory = directory
  }

  /** The response for a URL path; `undefined` if there is no such file. Rejects if the directory cannot be read. */
  async respond(path: string, headers: IncomingHttpHeaders): Promise<Response | undefined> {
    // All files are read together, so that an upgrade on disk cannot mix two versions of the page.
    this.#files ??= readAll(this.#directory).catch((error: unknown) => {
      this.#files = undefined
      throw error
    })
    const file = (await this.#files).get(path === '/' ? '/index.html' : path)
    if (file === undefined) return undefined
    // The names in `assets` contain a hash of their content.
    const caching = path.startsWith('/assets/') ? 'private, max-age=31536000, immutable' : 'no-cache'
    const common = { etag: file.etag, vary: 'accept-encoding', 'cache-control': caching }
    if (headers['if-none-match']?.includes(file.etag) === true) {
      return new Response(null, { status: 304, headers: common })
    }
    const isGzip = /\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/.test(String(headers['accept-encoding']))
    const body = isGzip ? file.gzipped : file.plain
    return new Response(body, {
      headers: {
        ...common,
        'content-type': file.contentType,
        'content-length': String(body.byteLength),
        ...(isGzip && { 'content-encoding': 'gzip' }),
      },
    })
  }
}

async function readAll(directory: string): Promise<ReadonlyMap<string, StaticFile>> {
  const files = new Map<string, StaticFile>()
  // One file at a time: the log's writes share the thread pool.
  for (const name of await readdir(directory, { recursive: true })) {
    const contentType = CONTENT_TYPES[extname(name)]
    if (contentType === undefined) continue
    const plain = await readFile(join(directory, name))
    const etag = `W/"${createHash('sha256').update(plain).digest('base64url').slice(0, 22)}"`
    files.set(`/${name}`, { contentType, etag, plain, gzipped: await promisify(gzip)(plain) })
  }
  return files
}
