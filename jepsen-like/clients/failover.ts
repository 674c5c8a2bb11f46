/**
 * A client of one service that calls one member at a time and never retries, so that the workload can record each
 * call's outcome. After an error that is specific to the member, the next call goes to another one.
 */
import { BrokerError, type ErrorCode, messageOf } from '../../src/base/errors.ts'
import { openClient, type StreamingClient } from '../../src/rpc/client.ts'
import type { Draft } from '../../src/rpc/draft.ts'
import type { CallTypes } from '../../src/rpc/typed-service.ts'
import { workloadNamespace, workloadSecurity } from '../security.ts'

const ABOUT_MEMBER: readonly ErrorCode[] = ['CLOSED', 'NOT_LEADER', 'NO_LEADER', 'TIMEOUT']
const NO_CONNECTION = 'No connection established'
const METADATA = {
  'x-mq-language': 'NODE_JS',
  'x-mq-client-version': '5.0.0',
  'x-mq-protocol': 'v2',
}

let clientsCreated = 0

export class FailoverClient<Calls extends CallTypes> {
  readonly #service: string
  readonly #addresses: readonly string[]
  readonly #callMs: number
  readonly #clients = new Map<string, StreamingClient<Calls>>()
  readonly #metadata: Record<string, string>
  readonly #first: number
  #at: number

  /**
   * `first` is the index of the first member to call, modulo the list's length. Instances with the same `clientId` are
   * one client to the broker, so one may retry the other's sends.
   */
  constructor(
    service: string,
    addresses: readonly string[],
    first: number,
    callMs: number,
    clientId = `jepsen@${process.pid}@${clientsCreated++}`,
  ) {
    this.#metadata = { ...METADATA, 'x-mq-client-id': clientId, 'x-mq-namespace': workloadNamespace() }
    this.#service = service
    this.#addresses = addresses
    this.#callMs = callMs
    this.#first = first % addresses.length
    this.#at = this.#first
  }

  /** Rejects with a `BrokerError`. `check` throws one for a response that reports a failure. */
  call<Name extends keyof Calls & string>(
    name: Name,
    request: Draft<Calls[Name]['request']>,
    check: (response: Calls[Name]['response']) => void = () => undefined,
  ): Promise<Calls[Name]['response']> {
    return this.#ask(async (client) => {
      const response = await client.call(name, request, this.#options(0))
      check(response)
      return response
    })
  }

  /** Like `call`, for a streamed response. The broker may wait for `waitMs` before it answers. */
  collect<Name extends keyof Calls & string>(
    name: Name,
    request: Draft<Calls[Name]['request']>,
    check: (items: readonly Calls[Name]['response'][]) => void = () => undefined,
    waitMs = 0,
  ): Promise<readonly Calls[Name]['response'][]> {
    return this.#ask(async (client) => {
      const items = await client.collect(name, request, this.#options(waitMs))
      check(items)
      return items
    })
  }

  returnToFirstMember(): void {
    this.#at = this.#first
  }

  close(): void {
    for (const client of this.#clients.values()) client.close()
  }

  #options(waitMs: number): { readonly timeoutMs: number; readonly metadata: Record<string, string> } {
    return { timeoutMs: this.#callMs + waitMs, metadata: this.#metadata }
  }

  async #ask<T>(attempt: (client: StreamingClient<Calls>) => Promise<T>): Promise<T> {
    const at = this.#at
    const address = this.#addresses[at] ?? ''
    const client =
      this.#clients.get(address) ??
      openClient<Calls>({ service: this.#service, address, ...workloadSecurity(address) })
    this.#clients.set(address, client)
    try {
      return await attempt(client)
    } catch (thrown) {
      const error = neverSent(thrown)
      if (error instanceof BrokerError && ABOUT_MEMBER.includes(error.code) && this.#at === at) {
        this.#at = (at + 1) % this.#addresses.length
      }
      throw error
    }
  }
}

/** Whether grpc-js reports that it had no connection for a call. */
export function hadNoConnection(error: unknown): boolean {
  return messageOf(error).includes(NO_CONNECTION)
}

/** Without a connection grpc-js did not send the call, so its outcome is `none`. */
function neverSent(error: unknown): unknown {
  if (!(error instanceof BrokerError) || !hadNoConnection(error)) return error
  return new BrokerError(error.code, error.message, { outcome: 'none', cause: error })
}
