/**
 * How tests and fault scripts control a development cluster: one JSON request and one reply per loopback connection. The
 * port and a secret stand in a private file of the cluster's directory, so only the cluster's owner can send requests.
 */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { z } from 'zod'
import { messageOf } from '../../base/errors.ts'

export const CONTROL_FILE = 'control.json'
const HOST = '127.0.0.1'
const MESSAGE_CHARACTERS_MAX = 65_536
export const DELAY_MS_MAX = 600_000
const HEAL_AFTER_MS_MAX = 86_400_000

/** The line that `dev --json` prints when every protocol is ready. Single addresses are those of the first member. */
export interface ReadyLine {
  /** The `host:port` of each member, for gRPC clients. */
  readonly endpoints: readonly string[]
  readonly nameServer: string
  /** `http`, `mqtt`, `amqp` and `console` are URLs. A protocol whose default port was taken is `null`. */
  readonly http: string
  readonly mqtt: string | null
  readonly amqp: string | null
  readonly console: string
  readonly directory: string
}

/** Members are numbered from 1 across all broker groups, so in the first group the number is the id. */
const MEMBER = z.int().min(1)

/** What happens to the bytes that one member sends to another. */
const LINK_FAULT = z.strictObject({
  from: MEMBER,
  to: MEMBER,
  isCut: z.boolean().optional(),
  delayMs: z.number().min(0).max(DELAY_MS_MAX).optional(),
  jitterMs: z.number().min(0).max(DELAY_MS_MAX).optional(),
})

const REQUEST = z.discriminatedUnion('type', [
  z.strictObject({ type: z.enum(['describe', 'heal', 'reset']) }),
  z.strictObject({ type: z.enum(['kill', 'restart', 'pause']), member: MEMBER }),
  z.strictObject({ type: z.literal('makeDue'), topic: z.string().optional() }),
  z.strictObject({
    type: z.literal('addLinkFaults'),
    faults: z.array(LINK_FAULT),
    healAfterMs: z.int().min(1).max(HEAL_AFTER_MS_MAX).optional(),
  }),
])

const STATE = z.object({
  members: z.array(
    z.object({
      member: MEMBER,
      group: z.string(),
      endpoint: z.string(),
      state: z.enum(['running', 'paused', 'down']),
      /** The member runs, and last reported that it leads in the highest term of its group. */
      leads: z.boolean(),
    }),
  ),
  faults: z.array(LINK_FAULT),
  /** Absent if no timer will heal the faults. */
  healsInMs: z.number().optional(),
})

const REPLY = z.union([z.object({ error: z.string() }), STATE])
const ADDRESS = z.object({ port: z.int(), secret: z.string() })
const ENVELOPE = z.object({ secret: z.string(), request: z.unknown() })

export type LinkFault = z.infer<typeof LINK_FAULT>
export type ControlRequest = z.infer<typeof REQUEST>
/** The reply to every request, sent once the request has taken effect. */
export type ClusterState = z.infer<typeof STATE>

/** What the supervisor asks of one member. `peerPorts` has the port of member 1 first. */
export type MemberOrder =
  | Extract<ControlRequest, { type: 'makeDue' }>
  | {
      readonly type: 'setLinkFaults'
      readonly member: number
      readonly peerPorts: readonly number[]
      readonly faults: readonly LinkFault[]
    }

/** Serves the requests for the cluster in `directory`, one at a time. */
export async function serveControl(
  directory: string,
  handle: (request: ControlRequest) => Promise<ClusterState>,
): Promise<Disposable> {
  const secret = randomUUID()
  let previous: Promise<unknown> = Promise.resolve()
  const answer = async (socket: Socket): Promise<ClusterState> => {
    const envelope = ENVELOPE.parse(await readJson(socket))
    if (envelope.secret !== secret) throw new Error('the request is for another development cluster')
    const request = REQUEST.safeParse(envelope.request)
    if (!request.success) throw new Error(z.prettifyError(request.error))
    const handled = previous.then(() => handle(request.data))
    previous = handled.catch(() => undefined)
    return handled
  }
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    void answer(socket.unref())
      .catch((error: unknown) => ({ error: messageOf(error) }))
      .then((reply) => socket.end(JSON.stringify(reply)))
  })
  await once(server.listen(0, HOST), 'listening')
  const { port } = server.address() as AddressInfo
  const file = join(directory, CONTROL_FILE)
  writeFileSync(file, JSON.stringify({ port, secret }), { mode: 0o600 })
  return {
    [Symbol.dispose]: () => {
      rmSync(file, { force: true })
      server.close()
    },
  }
}

/** Sends a request to the cluster in `directory`. Rejects with the cluster's own error, or if no cluster runs there. */
export async function sendControl(directory: string, request: ControlRequest): Promise<ClusterState> {
  let reply: z.infer<typeof REPLY>
  try {
    const { port, secret } = ADDRESS.parse(JSON.parse(readFileSync(join(directory, CONTROL_FILE), 'utf8')))
    reply = REPLY.parse(await readJson(connect(port, HOST).end(JSON.stringify({ secret, request }))))
  } catch (cause) {
    throw new Error(`no development cluster is running in ${directory}`, { cause })
  }
  if ('error' in reply) throw new Error(reply.error)
  return reply
}

async function readJson(socket: Socket): Promise<unknown> {
  let text = ''
  await new Promise((resolve, reject) => {
    socket.setEncoding('utf8').on('error', reject).on('end', resolve)
    socket.on('data', (chunk: string) => {
      text += chunk
      if (text.length > MESSAGE_CHARACTERS_MAX) socket.destroy(new Error('the control message is too long'))
    })
  })
  return JSON.parse(text)
}
