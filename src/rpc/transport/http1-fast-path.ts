/**
 * Reads the ordinary small POST requests of an HTTP/1.1 connection, one at a time, because the two streams that Node creates
 * for a request cost more than storing its message.
 *
 * Rule: the fast path refuses nothing. From the first request outside its strict subset of HTTP, Node parses the connection.
 */
import { STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { HttpReply } from '../service.ts'
import { readBuffered } from './read-buffered.ts'

const HEAD_END = Buffer.from('\r\n\r\n')
const HEAD_BYTES_MAX = 4096
const REQUEST_LINE = /^POST (\/[!-~]*) HTTP\/1\.1\r\n/
const HEADER_LINE = /([\w-]+): ([!-~](?:[ -~]*[!-~])?)\r\n/y
const CONTENT_LENGTH = /^\d{1,5}$/
/** These headers change how a request is framed or answered. */
const FRAMING_HEADERS = new Set(['transfer-encoding', 'expect', 'upgrade', 'proxy-connection'])
/** Up to this size, copying a body behind its head costs less than a second write. */
const COPIED_BODY_BYTES_MAX = 8 * 1024

export interface RequestHead {
  readonly target: string
  /** By lower-case name. */
  readonly headers: ReadonlyMap<string, string>
  readonly headBytes: number
  readonly bodyBytes: number
}

export interface BodyReader {
  data(chunk: Buffer): void
  inputEnded(): void
}

export interface FastPathUser {
  /** False if the next request needs Node, for example because it is pipelined. */
  isReady(): boolean
  /** Starts a request, which the user answers with `respond`. */
  serve(head: RequestHead): BodyReader
  /** Attaches Node's parser to the socket, between two requests. It must parse `unread` and resume the socket. */
  fallBack(unread: Buffer): void
}

export class Http1FastPath {
  readonly #socket: Socket
  readonly #user: FastPathUser
  /** The reader of the body that is arriving. */
  #upload: BodyReader | undefined
  #missingBytes = 0

  constructor(socket: Socket, user: FastPathUser) {
    this.#socket = socket
    this.#user = user
    socket.on('data', this.#read).on('error', () => socket.destroy())
  }

  /** `written` learns whether the whole request has arrived. */
  respond(reply: HttpReply, isLast: boolean, written: (isComplete: boolean) => void): void {
    const socket = this.#socket
    if (!socket.writable) return
    const done = (error?: Error | null): void => {
      if (error) socket.destroy()
      else written(this.#upload === undefined)
    }
    const head = responseHead(reply, isLast)
    if (reply.body.length <= COPIED_BODY_BYTES_MAX) {
      socket.write(head + reply.body.toString('latin1'), 'latin1', done)
    } else {
      socket.write(head, 'latin1')
      socket.write(reply.body, done)
    }
    if (isLast) socket.destroySoon()
  }

  readonly #read = (chunk: Buffer): void => {
    if (this.#upload !== undefined) return this.#readBody(this.#upload, chunk, 0)
    if (!this.#socket.writable) return
    const head = this.#user.isReady() ? parseHead(chunk) : undefined
    if (head === undefined) return this.#fallBack(chunk)
    this.#missingBytes = head.bodyBytes
    this.#upload = this.#user.serve(head)
    this.#readBody(this.#upload, chunk, head.headBytes)
  }

  #readBody(upload: BodyReader, chunk: Buffer, start: number): void {
    const end = Math.min(chunk.length, start + this.#missingBytes)
    this.#missingBytes -= end - start
    if (end > start) upload.data(chunk.subarray(start, end))
    if (this.#missingBytes > 0) return
    this.#upload = undefined
    upload.inputEnded()
    if (end < chunk.length) this.#read(chunk.subarray(end))
  }

  /** Node's parser reads past the socket's buffer, so it gets the buffered bytes before any others can arrive. */
  #fallBack(chunk: Buffer): void {
    const socket = this.#socket.off('data', this.#read).pause()
    const buffered = readBuffered(socket)
    this.#user.fallBack(buffered === undefined ? chunk : Buffer.concat([chunk, buffered]))
  }
}

/** The status line and the headers of a response. */
export function responseHead({ status, headers }: HttpReply, isLast: boolean): string {
  let head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n`
  for (const name in headers) head += `${name}: ${headers[name]}\r\n`
  return `${head}Date: ${httpDate()}\r\nConnection: ${isLast ? 'close' : 'keep-alive'}\r\n\r\n`
}

/** `undefined` unless the chunk begins with a complete head of the subset. */
function parseHead(chunk: Buffer): RequestHead | undefined {
  const end = chunk.indexOf(HEAD_END)
  if (end < 0 || end > HEAD_BYTES_MAX) return undefined
  const text = chunk.toString('latin1', 0, end + 2)
  const requestLine = REQUEST_LINE.exec(text)
  if (requestLine === null) return undefined
  const headers = new Map<string, string>()
  HEADER_LINE.lastIndex = requestLine[0].length
  while (HEADER_LINE.lastIndex < text.length) {
    const line = HEADER_LINE.exec(text)
    const name = line?.[1]?.toLowerCase()
    if (name === undefined || headers.has(name) || FRAMING_HEADERS.has(name)) return undefined
    headers.set(name, line?.[2] ?? '')
  }
  const length = headers.get('content-length') ?? '0'
  const connection = headers.get('connection')?.toLowerCase() ?? 'keep-alive'
  if (!headers.has('host') || connection !== 'keep-alive' || !CONTENT_LENGTH.test(length)) return undefined
  return {
    target: requestLine[1] ?? '',
    headers,
    headBytes: end + HEAD_END.length,
    bodyBytes: Number(length),
  }
}

let date = { second: 0, text: '' }

function httpDate(): string {
  const second = Math.floor(Date.now() / 1000)
  if (second !== date.second) date = { second, text: new Date(second * 1000).toUTCString() }
  return date.text
}
