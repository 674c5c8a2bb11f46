/** Answers the calls of the `cluster` channel (link-codec.ts). Any other kind of call is refused. */
import { isDeepStrictEqual } from 'node:util'
import { assert } from '../../base/assert.ts'
import { BytesError } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import { PEER_FRAME_BYTES_MAX } from '../../base/limits.ts'
import type { Clock } from '../../base/ports.ts'
import { Aborter, type Signal } from '../../base/signal.ts'
import type { CallHead } from '../call-head.ts'
import { framed } from '../internal-calls.ts'
import type { GroupLinks } from './api.ts'
import { ChangeSignal } from '../change-signal.ts'
import {
  ADMINISTRATIVE_KIND_FIRST,
  decodeClientCall,
  decodeMemberCall,
  decodeMethodCall,
  decodeWatch,
  encodeReport,
  type GroupReport,
  LinkCall,
  type MemberAddress,
  type WireCaller,
} from './link-codec.ts'
import { WATCH_MS } from './remote-group.ts'

/** The limit of a request and of a reply, which leaves room for the head of the call in its frame. */
export const LINK_BYTES_MAX = PEER_FRAME_BYTES_MAX - 64

type Reply = Promise<readonly Uint8Array[]>
type Handler = Parameters<GroupLinks['answer']>[1]

/** The services for callers in other groups. `clientCall` and `methodCall` authorize the caller. */
export interface LinkServices {
  /** Throws `BrokerError` unless the caller may make an administrative call between members. */
  authorizeMember(group: string, caller: WireCaller, kind: number): void
  clientCall(group: string, caller: WireCaller, head: CallHead, request: Uint8Array, signal: Signal): Reply
  methodCall(
    group: string,
    caller: WireCaller,
    path: string,
    request: Uint8Array,
    signal: Signal,
  ): Promise<Uint8Array>
}

export interface LinkServerOptions {
  readonly services: LinkServices
  readonly report: () => GroupReport
  readonly isLeading: () => boolean
  /** Receives the address that a member of another group gives for itself. */
  readonly hint: (group: string, member: MemberAddress) => void
  /** Charges running requests to the member's memory for client calls. */
  readonly budget: { during<T>(bytes: number, work: () => Promise<T>): Promise<T> }
  readonly clock: Clock
}

export class LinkServer {
  readonly #options: LinkServerOptions
  readonly #handlers = new Map<number, Handler>()
  readonly #changes = new ChangeSignal()
  #report: GroupReport | undefined
  #version = 0

  constructor(options: LinkServerOptions) {
    this.#options = options
  }

  /** See `GroupLinks.answer`. */
  register(kind: number, handler: Handler): void {
    assert(!this.#handlers.has(kind), 'a kind of call has one handler', { kind })
    this.#handlers.set(kind, handler)
  }

  /** Answers the waiting watches if the report has changed. */
  refreshReport(): GroupReport {
    const report = this.#options.report()
    if (isDeepStrictEqual(report, this.#report)) return report
    this.#report = report
    this.#version++
    this.#changes.notify()
    return report
  }

  /** Runs one call from a member of `group`. Throws `BrokerError`. */
  async answer(group: string, kind: number, body: Uint8Array, signal: Signal): Reply {
    try {
      if (kind === LinkCall.watch) return await this.#watch(group, body, signal)
      const reply = await this.#options.budget.during(body.byteLength, () =>
        this.#run(group, kind, body, signal),
      )
      if (byteLengthOf(reply) <= LINK_BYTES_MAX) return reply
      const message = `a reply between broker groups has at most ${LINK_BYTES_MAX} bytes; request less`
      throw new BrokerError('LIMIT_REACHED', message, { outcome: 'unknown' })
    } catch (error) {
      if (!(error instanceof BytesError)) throw error
      throw new BrokerError('BAD_REQUEST', `the call could not be read: ${error.message}`, { cause: error })
    }
  }

  async #run(group: string, kind: number, body: Uint8Array, signal: Signal): Reply {
    const { services } = this.#options
    switch (kind) {
      case LinkCall.client: {
        const { caller, head, request } = decodeClientCall(body)
        return framed(await services.clientCall(group, caller, head, request, signal))
      }
      case LinkCall.method: {
        const { caller, path, request } = decodeMethodCall(body)
        return [await services.methodCall(group, caller, path, request, signal)]
      }
      case LinkCall.toLeader:
      case LinkCall.toMember: {
        const call = decodeMemberCall(body)
        const handler = this.#handlers.get(call.kind)
        if (handler === undefined) throw unknownKind(call.kind)
        if (call.kind >= ADMINISTRATIVE_KIND_FIRST) services.authorizeMember(group, call.caller, call.kind)
        if (kind === LinkCall.toLeader && !this.#options.isLeading()) {
          throw new BrokerError('NOT_LEADER', 'this member does not lead its broker group')
        }
        return handler(group, call.request, signal)
      }
      default:
        throw unknownKind(kind)
    }
  }

  async #watch(group: string, body: Uint8Array, signal: Signal): Reply {
    const { version, from } = decodeWatch(body)
    if (version === 0) this.#options.hint(group, from)
    this.refreshReport()
    if (version === this.#version) {
      const over = new Aborter()
      const end = (): void => over.abort(WATCH_OVER)
      const cancelTimer = this.#options.clock.timer(WATCH_MS, end)
      signal.addEventListener('abort', end)
      await this.#changes.next(over).catch(() => undefined)
      cancelTimer()
      signal.removeEventListener('abort', end)
    }
    const report = this.refreshReport()
    return [encodeReport(this.#version, report)]
  }
}

const WATCH_OVER = new BrokerError('TIMEOUT', 'nothing has changed')

/** The total length of `chunks`. */
export function byteLengthOf(chunks: readonly Uint8Array[]): number {
  let bytes = 0
  for (const chunk of chunks) bytes += chunk.byteLength
  return bytes
}

function unknownKind(kind: number): BrokerError {
  return new BrokerError(
    'NOT_IMPLEMENTED',
    `this member does not answer calls of kind ${kind} between broker groups`,
  )
}
