/**
 * Lists every active member in the routes of a client that named only some. The Java and Go clients call the endpoints in a
 * route and keep a route that they cannot refresh, so they then outlive the member that they were configured with.
 *
 * A client that cannot reach the listed addresses stops working, so a route repeats the client's own endpoints unless
 * the connection shows that there is no NAT or load balancer in between.
 */
import { BlockList, isIP } from 'node:net'
import type { Clock } from '../../base/ports.ts'
import { addressOf } from '../../config/address-of.ts'
import { isLoopback } from '../../rpc/bind-address.ts'
import type { Address, Endpoints } from '../../rpc/generated/apache-definition.ts'
import type { CallContext, Method } from '../../rpc/service.ts'
import { accessPoint } from './access-point.ts'
import { assignmentRequests, routeRequests } from './codecs.ts'

const LOOKUP_EVERY_MS = 30_000
/** The first routes wait this long for the members' addresses. Later lookups run in the background. */
const FIRST_LOOKUP_MS_MAX = 500
/** The first version of the Go client that is known to fail over within a list of IP addresses. */
const GO_VERSION_MIN = '5.1.4'

export interface MemberRoutesOptions {
  readonly ownId: number
  readonly members: () => readonly {
    readonly id: number
    readonly client: string
    readonly isActive: boolean
  }[]
  /** All IP addresses of a host name. */
  readonly resolve: (host: string) => Promise<readonly string[]>
  readonly clock: Pick<Clock, 'mono' | 'timer'>
}

interface Lookup {
  /** Kept after a failed lookup, because a push consumer restarts its receives when its route changes. */
  addresses: readonly string[]
  dueMono: number
  first?: Promise<void>
}

interface RequestCodec<Request> {
  decode(bytes: Uint8Array): Request
  encode(request: NoInfer<Request>): Uint8Array
}

export class MemberRoutes {
  readonly #options: MemberRoutesOptions
  /** By the host name of a current member. */
  readonly #lookups = new Map<string, Lookup>()

  constructor(options: MemberRoutesOptions) {
    this.#options = options
  }

  /** Replaces the endpoints in the request, so the response is the same whichever member or broker group builds it. */
  wrap(method: Method): Method {
    if (method.path.endsWith('/QueryRoute')) return this.#rewriting(method, routeRequests)
    return method.path.endsWith('/QueryAssignment') ? this.#rewriting(method, assignmentRequests) : method
  }

  #rewriting<Request extends { readonly endpoints: Endpoints | null }>(
    method: Method,
    codec: RequestCodec<Request>,
  ): Method {
    if (method.type !== 'unary') return method
    const handle = async (call: CallContext, bytes: Buffer): Promise<Uint8Array> => {
      const request = acceptsAddressList(call) ? decoded(codec, bytes) : undefined
      // Java asks any member of its route for assignments, but still names the configured endpoints.
      const followsRoute =
        method.path.endsWith('/QueryAssignment') && call.metadata('x-mq-language') === 'JAVA'
      const asked = request?.endpoints?.addresses
      const endpoints = asked && (await this.#allMembers(call, asked, followsRoute))
      return method.handle(call, endpoints ? Buffer.from(codec.encode({ ...request, endpoints })) : bytes)
    }
    return { ...method, handle }
  }

  /** Returns `undefined` if the client must keep the endpoints that it `asked` with. */
  async #allMembers(
    call: CallContext,
    asked: readonly Address[],
    followsRoute: boolean,
  ): Promise<Endpoints | undefined> {
    const local = socketAddress(call.localAddress)
    // A connection to loopback may come from a tunnel that forwards only this port.
    if (isIP(local.host) === 0 || isLoopback(local.host)) return undefined
    const members = await this.#resolvedMembers(local.host)
    const own = members.find(({ id }) => id === this.#options.ownId)
    if (own?.ip !== local.host || own.port !== local.port) return undefined
    const named = asked.map(({ host, port }) =>
      members.find((one) => one.port === port && (one.ip === host || one.host === host.toLowerCase())),
    )
    const reached = followsRoute ? named : named.filter((one) => one === own)
    if (reached.length === 0 || named.some((one) => one?.ip === undefined)) return undefined
    // Outside the members' network, a member's name can resolve to a public address that is translated.
    const isDirect =
      asked.some(({ host }) => reached.some((one) => one?.ip === host)) ||
      isNeighbor(socketAddress(call.peer).host, local.host)
    const addresses = members.flatMap(({ ip, port, isActive }) =>
      ip !== undefined && isActive ? { host: ip, port } : [],
    )
    if (isDirect && addresses.length > 0 && named.some((one) => one?.isActive === false))
      return accessPoint(addresses)
    const isComplete = asked.length >= addresses.length && asked.every(({ host }) => isIP(host) !== 0)
    return isDirect && !isComplete && addresses.length > 1 ? accessPoint(addresses) : undefined
  }

  /** The members with their IP addresses in the family of `localIp`. */
  #resolvedMembers(
    localIp: string,
  ): Promise<(Address & { id: number; isActive: boolean; ip: string | undefined })[]> {
    const members = this.#options.members().map(({ client, ...one }) => ({ ...one, ...addressOf(client) }))
    for (const host of this.#lookups.keys()) {
      if (!members.some((one) => one.host === host)) this.#lookups.delete(host)
    }
    return Promise.all(
      members.map(async (member) => {
        const all = await this.#addressesOf(member.host)
        // Debian maps a host's own name to loopback.
        const isHere = member.id === this.#options.ownId && all.some(isLoopback)
        const usable = all.filter((ip) => isIP(ip) === isIP(localIp) && !isLoopback(ip))
        return { ...member, ip: isHere ? localIp : usable.toSorted()[0] }
      }),
    )
  }

  async #addressesOf(host: string): Promise<readonly string[]> {
    if (isIP(host) !== 0) return [host]
    const { clock, resolve } = this.#options
    const lookup = this.#lookups.get(host) ?? { addresses: [], dueMono: -Infinity }
    this.#lookups.set(host, lookup)
    if (clock.mono() >= lookup.dueMono) {
      lookup.dueMono = Infinity
      const done = resolve(host)
        .catch(() => lookup.addresses)
        .then((addresses) => Object.assign(lookup, { addresses, dueMono: clock.mono() + LOOKUP_EVERY_MS }))
      lookup.first ??= new Promise((proceed) => {
        void done.then(clock.timer(FIRST_LOOKUP_MS_MAX, proceed)).then(proceed)
      })
    }
    await lookup.first
    return lookup.addresses
  }
}

/** Node cannot use a list, Python verifies the certificate against it, and Rust keeps calling a dead member of it. */
function acceptsAddressList(call: CallContext): boolean {
  const language = call.metadata('x-mq-language')
  if (language !== 'GO') return language === 'JAVA'
  const version = /^\d+\.\d+\.\d+/.exec(call.metadata('x-mq-client-version') ?? '')?.[0] ?? ''
  return version.localeCompare(GO_VERSION_MIN, 'en', { numeric: true }) >= 0
}

/** The method refuses a malformed request in its own way. */
function decoded<Request>(codec: RequestCodec<Request>, bytes: Uint8Array): Request | undefined {
  try {
    return codec.decode(bytes)
  } catch {
    return undefined
  }
}

/** The host is empty if the socket has closed. */
function socketAddress(text: string): Address {
  const [, host = '', port] = /^\[?(?:::ffff:)?(.*?)\]?:(\d+)$/.exec(text) ?? []
  return { host, port: Number(port) }
}

/** Assumes the usual prefix lengths, because a hardened service unit cannot list the host's interfaces. */
function isNeighbor(peerIp: string, localIp: string): boolean {
  const [family, prefixBits] = isIP(localIp) === 4 ? (['ipv4', 24] as const) : (['ipv6', 64] as const)
  const subnet = new BlockList()
  subnet.addSubnet(localIp, prefixBits, family)
  return subnet.check(peerIp, family)
}
