/**
 * The brokers' and tools' side of the name servers. A registrar tells every name server every 30 s, and at once
 * when it is poked. A name server that is away is no reason to stop or to wait: each is told by itself. One that
 * starts again knows nothing, so the end of a connection is a reason to tell it again.
 */
import { createSecureContext } from 'node:tls'
import { BrokerError, messageOf } from '../base/errors.ts'
import type { Clock, Logger } from '../base/ports.ts'
import type { PeerTlsMode } from '../config/config.ts'
import { openClient, type StreamingClient } from '../rpc/client.ts'
import type { ClientTls } from '../rpc/client-security.ts'
import type { Draft } from '../rpc/draft.ts'
import type { NameServerCalls, RegisterRequest } from '../rpc/generated/namesrv-types.ts'
import type { TlsMaterial } from '../rpc/tls/tls-material.ts'
import { HARDENED_TLS_OPTIONS } from '../rpc/tls/tls-options.ts'
import type { Revocations } from '../rpc/tls/revocation-list.ts'

export const REGISTER_EVERY_MS = 30_000
/** After a failure a name server is told again sooner, so that one that was restarted is soon complete. */
export const REGISTER_RETRY_MS = 5_000
export const REGISTER_TIMEOUT_MS = 3_000
/** How long `flush` waits for a name server that does not answer. */
export const FLUSH_MS_MAX = 1_000
const LOG_EVERY_MS = 60_000
const SERVICE = 'dledger.v1.NameServer'

/** Tells one name server. Rejects when it was not told. */
export type Register = (address: string, request: RegisterRequest, signal: AbortSignal) => Promise<void>

/** What a registrar needs. `describe` gives what is true at the moment of a registration. */
export interface RegistrarOptions {
  readonly addresses: readonly string[]
  readonly describe: () => RegisterRequest
  readonly register: Register
  readonly clock: Clock
  readonly logger: Logger
}

export class Registrar {
  readonly #options: RegistrarOptions
  /** Ends the pause of each address. */
  readonly #wakers = new Set<() => void>()
  /** Counts the pokes, so that one that comes during a registration is not lost. */
  #pokes = 0
  /** The count of pokes that the last registration with each address covered; infinite while the address fails. */
  readonly #covered = new Map<string, number>()
  /** One for each waiting `flush`, called after every registration. */
  readonly #flushes = new Set<() => void>()
  #addresses: readonly string[]
  /** Aborted when `#addresses` is replaced. */
  #replaced = new AbortController()

  constructor(options: RegistrarOptions) {
    this.#options = options
    this.#addresses = options.addresses
  }

  /** Registers with all name servers until the signal aborts; then resolves. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const current = AbortSignal.any([signal, this.#replaced.signal])
      // Without name servers, only the end of the list's lifetime is awaited.
      // Node retains a combined signal while it has a listener, and with its abort reason the whole closed member.
      const ended = new Promise((resolve) => current.addEventListener('abort', resolve, { once: true }))
      await Promise.all([ended, ...this.#addresses.map((address) => this.#serve(address, current))])
    }
  }

  /** Replaces the list of name servers, and registers with all of the new list at once. */
  setAddresses(addresses: readonly string[]): void {
    this.#addresses = addresses
    this.#covered.clear()
    const replaced = this.#replaced
    this.#replaced = new AbortController()
    replaced.abort()
  }

  get pokeCount(): number {
    return this.#pokes
  }

  /** Registers at once: the leader, the members or the topics have changed. */
  poke(): void {
    this.#pokes++
    for (const wake of this.#wakers) wake()
  }

  /**
   * Resolves when every name server has the changes that were poked so far, or after `FLUSH_MS_MAX`. It does not wait
   * for a name server whose last registration failed.
   */
  flush(): Promise<void> {
    const pokes = this.#pokes
    return new Promise((resolve) => {
      const finish = (): void => {
        cancel()
        this.#flushes.delete(check)
        resolve()
      }
      const check = (): void => {
        if (this.#addresses.every((address) => (this.#covered.get(address) ?? -1) >= pokes)) finish()
      }
      const cancel = this.#options.clock.timer(FLUSH_MS_MAX, finish)
      this.#flushes.add(check)
      check()
    })
  }

  async #serve(address: string, signal: AbortSignal): Promise<void> {
    const { clock, logger, describe, register } = this.#options
    let logged = Number.NEGATIVE_INFINITY
    while (!signal.aborted) {
      const pokes = this.#pokes
      let pauseMs = REGISTER_EVERY_MS
      try {
        await register(address, describe(), signal)
        this.#covered.set(address, pokes)
        if (logged !== Number.NEGATIVE_INFINITY)
          logger.info({ address }, 'registered with the name server again')
        logged = Number.NEGATIVE_INFINITY
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        pauseMs = REGISTER_RETRY_MS
        if (!signal.aborted) this.#covered.set(address, Number.POSITIVE_INFINITY)
        if (clock.mono() - logged >= LOG_EVERY_MS && !signal.aborted) {
          logged = clock.mono()
          logger.warn({ address, error: messageOf(error) }, 'cannot register with the name server')
        }
      }
      for (const check of this.#flushes) check()
      if (pokes === this.#pokes) await this.#pause(pauseMs, signal)
    }
  }

  #pause(ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel()
        signal.removeEventListener('abort', wake)
        this.#wakers.delete(wake)
        resolve()
      }
      const cancel = this.#options.clock.timer(ms, wake)
      signal.addEventListener('abort', wake)
      this.#wakers.add(wake)
      if (signal.aborted) wake()
    })
  }
}

/** How a member registers: with TLS from `prefer` on, and in `prefer` in plaintext where TLS fails. */
export interface RegistrationTls {
  readonly mode: PeerTlsMode
  readonly credentials: TlsMaterial
  readonly revocations?: Revocations | undefined
}

type Client = StreamingClient<NameServerCalls>

/** The real way to tell name servers: one connection to each, kept open until `close`. */
export class NameServerClients {
  readonly #plaintext = new Map<string, Client>()
  readonly #secure = new Map<string, Client>()
  /** The clients whose name server was told over the connection that is open. */
  readonly #told = new WeakSet<Client>()
  readonly #notes = new Map<string, readonly string[]>()
  #tls: RegistrationTls | undefined
  readonly #forgotten: () => void

  /** `forgotten` is called when a name server that was told has ended or is out of reach: it may know nothing now. */
  constructor(forgotten: () => void = () => {}) {
    this.#forgotten = forgotten
  }

  /** What the latest successful registrations showed about the security of the name servers, in sentences. */
  get securityNotes(): string[] {
    return [...this.#notes.values()].flat()
  }

  /** Registrations use these settings from now on. */
  setTls(tls: RegistrationTls | undefined): void {
    this.#tls = tls
    this.#notes.clear()
    for (const address of this.#secure.keys()) this.#drop(this.#secure, address)
  }

  /** Calls one name server in plaintext. Rejects with `BrokerError`. */
  call<Name extends keyof NameServerCalls>(
    address: string,
    name: Name,
    request: Draft<NameServerCalls[Name]['request']>,
    options: { readonly timeoutMs: number; readonly signal?: AbortSignal },
  ): Promise<NameServerCalls[Name]['response']> {
    return this.#client(address).call(name, request, options)
  }

  /** For `RegistrarOptions`. */
  readonly register: Register = async (address, request, signal) => {
    const tls = this.#tls
    if (tls?.mode !== 'prefer' && tls?.mode !== 'required')
      return this.#tell(this.#client(address), address, request, signal)
    const client = this.#secureClient(address, tls)
    try {
      await this.#tell(client, address, request, signal)
      this.#drop(this.#plaintext, address)
    } catch (error) {
      const hasNoConnection = error instanceof BrokerError && error.code === 'CLOSED'
      if (!hasNoConnection || tls !== this.#tls) throw error
      // An open channel would repeat the failing handshake twice a second.
      this.#drop(this.#secure, address)
      this.#notes.delete(address)
      const failure = connectionFailure(error)
      if (tls.mode === 'required') throw failure
      await this.#tell(this.#client(address), address, request, signal).catch(() => Promise.reject(failure))
      const note = `registration with name server ${address} is plaintext, because TLS failed: ${failure.message}`
      this.#notes.set(address, [...(this.#notes.get(address) ?? []), note])
    }
  }

  async #tell(client: Client, address: string, request: RegisterRequest, signal: AbortSignal): Promise<void> {
    const { securityNote } = await client.call('Register', request, {
      timeoutMs: REGISTER_TIMEOUT_MS,
      signal,
    })
    const isOpen = this.#plaintext.get(address) === client || this.#secure.get(address) === client
    if (signal.aborted || !isOpen) return
    this.#notes.set(address, securityNote === undefined ? [] : [`name server ${address}: ${securityNote}`])
    if (this.#told.has(client)) return
    this.#told.add(client)
    client.whenLost(() => {
      this.#told.delete(client)
      this.#forgotten()
    })
  }

  /** Asks one after the other until one answers. Rejects with the last one's `BrokerError`. */
  async queryAny<Name extends keyof NameServerCalls>(
    addresses: readonly string[],
    name: Name,
    request: Draft<NameServerCalls[Name]['request']>,
    timeoutMs: number,
  ): Promise<NameServerCalls[Name]['response']> {
    let last = new BrokerError('BAD_REQUEST', 'no name server is known')
    for (const address of addresses) {
      try {
        return await this.call(address, name, request, { timeoutMs })
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        last = error
      }
    }
    throw last
  }

  /** Closes the connections to all name servers except these. */
  retain(addresses: readonly string[]): void {
    for (const address of [...this.#plaintext.keys(), ...this.#secure.keys()]) {
      if (addresses.includes(address)) continue
      this.#drop(this.#plaintext, address)
      this.#drop(this.#secure, address)
      this.#notes.delete(address)
    }
  }

  close(): void {
    this.retain([])
  }

  #drop(clients: Map<string, Client>, address: string): void {
    clients.get(address)?.close()
    clients.delete(address)
  }

  #client(address: string): Client {
    return this.#plaintext.get(address) ?? this.#open(this.#plaintext, address)
  }

  #secureClient(address: string, { credentials, revocations }: RegistrationTls): Client {
    const known = this.#secure.get(address)
    if (known !== undefined) return known
    const context = createSecureContext({ ...HARDENED_TLS_OPTIONS, ...credentials })
    return this.#open(this.#secure, address, { context, faultOf: (one) => revocations?.faultOf(one) })
  }

  /** A timeout drops the client, which would otherwise wait at the name server's former address until TCP gives up. */
  #open(clients: Map<string, Client>, address: string, tls?: ClientTls): Client {
    const onError = ({ code }: BrokerError): void => {
      if (code === 'TIMEOUT' && clients.get(address) === client) this.#drop(clients, address)
    }
    const client: Client = openClient<NameServerCalls>({ service: SERVICE, address, tls, onError })
    clients.set(address, client)
    return client
  }
}

/** The cause of a failed TLS connection, without the text that grpc-js puts around it. */
function connectionFailure(error: BrokerError): BrokerError {
  const [, cause = error.message] =
    /Last error: (?:Error: )?(.*?)\.? Resolution note:/s.exec(error.message) ?? []
  const isClosed = cause.includes('before secure TLS connection')
  const message = isClosed
    ? 'the connection was closed during the TLS handshake; the name server may have no tls.cert'
    : cause.replace(
        /^self.signed certificate(?! in).*/s,
        'its certificate is self-signed; the name server may have no tls.cert',
      )
  return new BrokerError(error.code, message, {
    outcome: error.outcome,
    cause: error.cause,
    detail: isClosed ? 'tls-handshake-closed' : error.detail,
  })
}
