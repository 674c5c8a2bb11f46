/** A client's connection to one member. Calls cross it as bytes, and fail as those of grpc-js do. */
import { broken } from '../../../../src/base/assert.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { onAbort } from '../../../../src/base/on-abort.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { STREAM_SILENCE_MS } from '../../../../src/client/calls/backup-attempt.ts'
import type { Channels } from '../../../../src/client/calls/channels.ts'
import type { RequestOptions } from '../../../../src/rpc/client.ts'
import { type CallDefinition, callsOf } from '../../../../src/rpc/protos.ts'
import { GrpcCode, type GrpcFailure } from '../../../../src/rpc/service.ts'
import { SHARED_CALLS_SERVICE } from '../../../../src/rpc/shared-calls.ts'
import { brokerErrorOf } from '../../../../src/rpc/status.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Host } from '../member/host.ts'
import { stub } from '../checks/status.ts'
import type { ClientProcess } from './process.ts'
import { serveCall } from './served-call.ts'

const MISHAPS = ['lostRequest', 'lateRequest', 'lostReply', 'reset'] as const
export const LATE_MS_MAX = 20_000
const REFUSED = new Error('14 UNAVAILABLE: No connection established. Last error: connect ECONNREFUSED')

/** The state of the network between all clients and the members. */
export interface ClientNetwork {
  readonly cluster: Cluster
  readonly prng: Prng
  /** Nothing reaches or leaves these hosts. */
  readonly silent: Set<Host>
  /** The chance that a call has one of `MISHAPS`. */
  mishapChance: number
  /** Called for each response message that a member writes to a receive. */
  readonly onReceiveResponse: (
    process: ClientProcess,
    request: object,
    response: object,
    timeMs: number,
  ) => void
}

type Take = (item: object) => void | Promise<void>

interface OpenCall {
  readonly definition: CallDefinition
  readonly request: object
  readonly options: RequestOptions
  readonly mishap: (typeof MISHAPS)[number] | undefined
  /** Passes a response message or the status to the client. */
  readonly reply: (frame: Uint8Array | BrokerError | undefined) => void
  /** Set once the member has the call. */
  cancel?: () => void
}

export class Channel {
  readonly #network: ClientNetwork
  readonly #process: ClientProcess
  readonly #host: Host
  readonly #release: () => void
  /** Each open call, and the function that ends it at the client. */
  readonly #open = new Map<OpenCall, (error: BrokerError) => void>()
  readonly #closeListeners: (() => void)[] = []
  readonly #connection = { onClose: (listener: () => void) => void this.#closeListeners.push(listener) }
  /** The time of the last arrival in each direction. */
  readonly #lastMs = { there: 0, back: 0 }
  #watched: Promise<unknown> | undefined
  #isClosed = false

  constructor(network: ClientNetwork, process: ClientProcess, host: Host) {
    this.#network = network
    this.#process = process
    this.#host = host
    this.#release = process.hold('channels')
  }

  get services(): Channels {
    return {
      messaging: this.#service('apache.rocketmq.v2.MessagingService', SHARED_CALLS_SERVICE),
      admin: this.#service('dledger.v1.Admin'),
      ledger: this.#service('dledger.v1.Ledger'),
      close: () => this.#close(),
    }
  }

  #service(...names: readonly string[]): never {
    const each = (name: string, request: object, options: RequestOptions, take: Take): Promise<void> => {
      const [definition = broken('a service has the call', { name })] = names.flatMap(
        (one) => callsOf(one)[name] ?? [],
      )
      return this.#call(definition, request, options, take)
    }
    const collect = async (name: string, request: object, options: RequestOptions): Promise<object[]> => {
      const items: object[] = []
      await each(name, request, options, (item) => void items.push(item))
      return items
    }
    return stub({
      each,
      collect,
      call: async (...call: Parameters<typeof collect>) => (await collect(...call))[0],
    })
  }

  #call(definition: CallDefinition, request: object, options: RequestOptions, take: Take): Promise<void> {
    const [process, { prng, mishapChance, cluster }] = [this.#process, this.#network]
    const { signal, timeoutMs } = options
    if (signal?.aborted) return Promise.reject(new BrokerError('CANCELLED', 'the call was not made'))
    if (this.#isClosed) broken('a client makes no call on a channel that it has closed')
    const mishap = prng.chance(mishapChance) ? prng.pick(MISHAPS) : undefined
    if (mishap !== undefined) cluster.tally.add(`reached: call with ${mishap}`)
    return new Promise((resolve, reject) => {
      const release = process.hold('requests')
      const isOpen = (): boolean => this.#open.has(call)
      const end = (error: BrokerError | undefined): void => {
        if (!this.#open.delete(call)) return
        release()
        forgetSignal?.()
        if (error === undefined) resolve()
        else reject(error)
      }
      const cancel = (error: BrokerError): void => {
        process.at(process.nowMs, () => end(error))
        this.#toMember(() => call.cancel?.())
      }
      const frames: Parameters<OpenCall['reply']>[0][] = []
      let taking: Promise<void> | void
      const takeNext = (): void | Promise<void> => {
        const frame = frames.shift()
        if (!(frame instanceof Uint8Array)) return end(frame)
        return isOpen() ? take(definition.response.decode(Buffer.from(frame))) : undefined
      }
      const reply: OpenCall['reply'] = (frame) => {
        frames.push(frame)
        const arrive = (): void => void (taking = taking === undefined ? takeNext() : taking.then(takeNext))
        process.at(this.#arrival('back', cluster.nowMs), arrive, isOpen)
      }
      const call: OpenCall = { definition, request, options, mishap, reply }
      this.#open.set(call, cancel)
      const forgetSignal = signal && onAbort(signal, () => cancel(failure(GrpcCode.CANCELLED)))
      process.at(process.nowMs + timeoutMs, () => cancel(failure(GrpcCode.DEADLINE_EXCEEDED)), isOpen)
      const bytes = Buffer.from(definition.request.encode(request))
      const serve = (): void => cluster.spawn(this.#serve(call, bytes))
      if (mishap === 'lateRequest')
        cluster.scheduler.at((process.nowMs + prng.below(LATE_MS_MAX)) * 1000, serve)
      else if (mishap === 'lostRequest') this.#missPing(call)
      else this.#toMember(serve, () => this.#missPing(call))
    })
  }

  async #serve(call: OpenCall, bytes: Buffer): Promise<void> {
    const [host, { cluster, silent, prng, onReceiveResponse }] = [this.#host, this.#network]
    const { definition, options, mishap } = call
    const { service } = host.member
    // A mishap lets some frames through first.
    let framesLeft =
      mishap === 'lostReply' || mishap === 'reset' ? prng.pick([0, 0, 1, 2]) : Number.POSITIVE_INFINITY
    const reply: OpenCall['reply'] = (frame) => {
      if (silent.has(host)) framesLeft = -1
      if (framesLeft > 0) call.reply(frame)
      else if (framesLeft === 0 && mishap === 'reset') this.#reset()
      else this.#missPing(call)
      framesLeft--
    }
    if (service === null)
      return reply(new BrokerError('CLOSED', REFUSED.message, { outcome: 'unknown', cause: REFUSED }))
    this.#watchMember()
    const over = new AbortController()
    call.cancel = () => {
      if (host.member.service === service) over.abort(new BrokerError('CANCELLED', 'the client cancelled'))
    }
    const status = await serveCall(service, {
      path: definition.path,
      bytes,
      metadata: { ...options.metadata },
      timeoutMs: options.timeoutMs,
      staysOpen: options.staysOpen === true,
      localAddress: host.client,
      connection: this.#connection,
      over,
      send: (response) => {
        if (definition.path.endsWith('/ReceiveMessage'))
          onReceiveResponse(
            this.#process,
            call.request,
            definition.response.decode(Buffer.from(response)),
            cluster.nowMs,
          )
        reply(Uint8Array.from(response))
      },
    })
    call.cancel = () => undefined
    reply(status && errorOf(status))
  }

  /** The end of the member's process resets its connections. */
  #watchMember(): void {
    const { stopped } = this.#host
    if (this.#watched === stopped) return
    this.#watched = stopped
    void stopped.then(() => this.#memberStopped())
  }

  #memberStopped(): void {
    this.#closeListeners.length = 0
    if (this.#network.silent.has(this.#host)) for (const call of this.#open.keys()) this.#missPing(call)
    else this.#reset()
  }

  /** A stream that stays open fails by an unanswered ping after it has lost a frame. Other calls wait for their deadlines. */
  #missPing(call: OpenCall): void {
    if (call.options.staysOpen !== true) return
    const fail = (): void => this.#open.get(call)?.(failure(GrpcCode.UNAVAILABLE))
    this.#process.at(this.#process.nowMs + STREAM_SILENCE_MS, fail)
  }

  /** Fails every open call. The next call connects again. */
  #reset(): void {
    for (const call of this.#open.keys()) {
      call.cancel?.()
      call.reply(failure(GrpcCode.UNAVAILABLE))
    }
  }

  #close(): void {
    this.#isClosed = true
    this.#release()
    for (const cancel of this.#open.values()) cancel(failure(GrpcCode.UNAVAILABLE))
    this.#toMember(() => {
      for (const listener of this.#closeListeners.splice(0)) listener()
    })
  }

  #toMember(arrive: () => void, lost?: () => void): void {
    const { cluster, silent } = this.#network
    cluster.scheduler.at(this.#arrival('there', this.#process.nowMs) * 1000, () => {
      if (silent.has(this.#host)) lost?.()
      else arrive()
    })
  }

  #arrival(direction: 'there' | 'back', sentMs: number): number {
    const { prng, cluster } = this.#network
    const latencyMs = prng.below(cluster.settings.linkUs, 50) / 1000
    return (this.#lastMs[direction] = Math.max(this.#lastMs[direction], sentMs + latencyMs))
  }
}

/** A status that the client's library produces by itself. */
function failure(code: GrpcCode): BrokerError {
  return brokerErrorOf(code, `status ${code}`, () => undefined)
}

/** A status that a member has sent. */
function errorOf(status: GrpcFailure): BrokerError {
  const trailers: Record<string, string> = { ...status.metadata, 'content-type': 'application/grpc' }
  return brokerErrorOf(status.code, status.message, (name) => trailers[name], status)
}
