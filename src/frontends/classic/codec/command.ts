/** The requests and responses of the Remoting protocol, independent of their header encoding. Pure. */

/** `extFields`. Every value is text; fields.ts has typed readers. */
export type Fields = Readonly<Record<string, string | undefined>>

/** A decoded frame (`RemotingCommand`). */
export interface Command {
  readonly code: number
  readonly opaque: number
  readonly flag: number
  /** The name, such as `JAVA` or `GO`, in both encodings. */
  readonly language: string
  readonly version: number
  /** Empty if absent. */
  readonly remark: string
  readonly fields: Fields
  /** A view of a larger buffer: copy it before keeping it. */
  readonly body: Buffer
  readonly encoding: HeaderEncoding
}

/** Each frame names its own. */
export type HeaderEncoding = 'json' | 'binary'

/** A response to write. Field values are converted to text, and `undefined` ones are left out. */
export interface Reply {
  readonly code: number
  readonly remark?: string | undefined
  readonly fields?: Readonly<Record<string, string | number | bigint | boolean | undefined>> | undefined
  /** Chunks are written one after another. */
  readonly body?: Uint8Array | readonly Uint8Array[] | undefined
}

/** A request to write. A `Command` is one, and keeps its language and version when it is forwarded. */
export interface Request extends Reply {
  readonly language?: string
  readonly version?: number
}

/** Bits of `Command.flag`. */
export const RESPONSE_FLAG = 1
export const ONE_WAY_FLAG = 2

/** The version that this server reports: RocketMQ 5.3.1. */
export const SERVER_VERSION = 475

/** Thrown by a handler to answer with a specific response code. The message becomes the remark. */
export class RemotingError extends Error {
  readonly code: number

  constructor(code: number, remark: string) {
    super(remark)
    this.name = 'RemotingError'
    this.code = code
  }
}

const EMPTY = Buffer.alloc(0)

/** The body as one buffer. It copies only if there are several chunks. */
export function bodyOf({ body }: Pick<Reply, 'body'>): Buffer {
  if (body === undefined) return EMPTY
  if (!(body instanceof Uint8Array))
    return body.length === 1 ? bodyOf({ body: body[0] }) : Buffer.concat(body)
  return Buffer.isBuffer(body) ? body : Buffer.from(body.buffer, body.byteOffset, body.byteLength)
}

/** The command that a receiver of `request` would decode. */
export function commandOf(request: Request): Command {
  if (isCommand(request)) return request
  const fields: Record<string, string> = {}
  for (const [name, value] of Object.entries(request.fields ?? {})) {
    if (value !== undefined) fields[name] = String(value)
  }
  return {
    code: request.code,
    opaque: 0,
    flag: 0,
    language: request.language ?? 'JAVA',
    version: request.version ?? SERVER_VERSION,
    remark: request.remark ?? '',
    fields,
    body: bodyOf(request),
    encoding: 'json',
  }
}

/** A request that was spread from a command may have got other fields or another body, so both are checked. */
function isCommand(request: Request): request is Command {
  if (!('encoding' in request) || !Buffer.isBuffer(request.body) || request.fields === undefined) return false
  for (const name in request.fields) if (typeof request.fields[name] !== 'string') return false
  return true
}
