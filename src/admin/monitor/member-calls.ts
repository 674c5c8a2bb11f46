/**
 * The monitor's calls between members, which need no leader. A member that cannot be reached directly is asked through
 * the other members of its group, so that both sides of a broken link are seen.
 *
 * A request is the JSON of `{ relayTo, body }`. `relayTo` names the member that is to answer, or is 0.
 */
import { z } from 'zod'
import { utf8, utf8Text } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import type { GroupLinks } from '../../routing/groups/api.ts'
import { ASK_MS_MAX } from '../status/status-gather.ts'

/** The kinds of `GroupLinks.call`. They are administrative, because a status contains names. */
export const STATUS_CALL = 72
export const JOURNAL_CALL = 73

/** A direct call that is still open after this time is also made through the other members. */
const RELAY_AFTER_MS = 500

const envelopeSchema = z.object({ relayTo: z.uint32(), body: z.unknown() })

export type MonitorLinks = Pick<GroupLinks, 'ownGroup' | 'call' | 'answer'>

export interface MemberRef {
  readonly group: string
  readonly id: number
}

export class MemberCalls {
  readonly #links: MonitorLinks
  readonly #ownId: number
  readonly #clock: Clock
  readonly #handlers = new Map<number, (body: unknown) => Uint8Array>()

  constructor(links: MonitorLinks, ownId: number, clock: Clock) {
    this.#links = links
    this.#ownId = ownId
    this.#clock = clock
  }

  /** Registers this member's answer to one kind of call. */
  serve<Body>(kind: number, schema: z.ZodType<Body>, answer: (body: Body) => Uint8Array): void {
    const links = this.#links
    const handle = (body: unknown): Uint8Array => answer(parsed(schema, body))
    this.#handlers.set(kind, handle)
    links.answer(kind, async (_group, request, signal) => {
      const { relayTo, body } = decodeJson(envelopeSchema, request)
      if (relayTo === 0) return [handle(body)]
      const options = { to: relayTo, timeoutMs: ASK_MS_MAX, signal }
      return [await links.call(links.ownGroup, kind, [encodeJson({ relayTo: 0, body })], options)]
    })
  }

  /** Ends within `ASK_MS_MAX`. `known` are the members that may relay. Rejects with the `BrokerError` of the direct call. */
  async call(
    target: MemberRef,
    known: readonly MemberRef[],
    kind: number,
    body: object,
  ): Promise<Uint8Array> {
    const own = this.#isSelf(target) ? this.#handlers.get(kind) : undefined
    if (own !== undefined) return own(body)
    const send = (to: number, relayTo: number, timeoutMs: number): Promise<Uint8Array> =>
      this.#links.call(target.group, kind, [encodeJson({ relayTo, body })], { to, timeoutMs })
    const direct = send(target.id, 0, ASK_MS_MAX)
    const early = await this.#within(RELAY_AFTER_MS, direct)
    const isFinal = early instanceof BrokerError ? early.code === 'NOT_IMPLEMENTED' : early !== undefined
    if (isFinal) return direct
    const relayed = known
      .filter((one) => one.group === target.group && one.id !== target.id && !this.#isSelf(one))
      .map(({ id }) => send(id, target.id, ASK_MS_MAX - RELAY_AFTER_MS))
    return Promise.any([direct, ...relayed]).catch(() => direct)
  }

  #isSelf({ group, id }: MemberRef): boolean {
    return group === this.#links.ownGroup && id === this.#ownId
  }

  /** The reply or the error of `call`; `undefined` if it takes longer than `ms`. */
  #within(ms: number, call: Promise<Uint8Array>): Promise<unknown> {
    return new Promise((resolve) => {
      const cancel = this.#clock.timer(ms, () => resolve(undefined))
      const settle = (outcome: unknown): void => {
        cancel()
        resolve(outcome)
      }
      call.then(settle, settle)
    })
  }
}

/** Why `call` failed, for an operator. */
export function whyNoAnswer(error: BrokerError, observer: MemberRef): string {
  if (error.code === 'NOT_IMPLEMENTED') return 'its version does not provide this'
  if (error.code === 'TIMEOUT') return `no answer within ${ASK_MS_MAX / 1_000} s`
  if (error.code !== 'NO_LEADER') return error.message
  return `no peer connection from member ${observer.id} of group ${observer.group}`
}

export function encodeJson(value: object): Uint8Array {
  return utf8(JSON.stringify(value))
}

/** Throws BAD_REQUEST unless the bytes are JSON of that shape. */
export function decodeJson<Value>(schema: z.ZodType<Value>, bytes: Uint8Array): Value {
  try {
    return parsed(schema, JSON.parse(utf8Text(bytes)))
  } catch (cause) {
    if (cause instanceof BrokerError) throw cause
    throw new BrokerError('BAD_REQUEST', 'a monitor message is not valid JSON', { cause })
  }
}

function parsed<Value>(schema: z.ZodType<Value>, value: unknown): Value {
  const result = schema.safeParse(value)
  if (result.success) return result.data
  throw new BrokerError('BAD_REQUEST', `a monitor message is invalid: ${result.error.issues[0]?.message}`)
}
