/** `remoting.failover.name` on one member: the addresses in its zone, and when it directs clients to itself. */
import { lookup } from 'node:dns/promises'
import type { NodeId } from '../../../base/brand.ts'
import { BrokerError, messageOf } from '../../../base/errors.ts'
import { repeat, type Repeater } from '../../../base/tasks/repeat.ts'
import type { Core } from '../../../core/core.ts'
import type { Family } from '../../../observe/prometheus.ts'
import { addressOf } from '../../../config/address-of.ts'
import { reachableAddress } from '../../../rpc/bind-address.ts'
import { DnsServer } from './dns-server.ts'
import { Substitutes } from './substitutes.ts'
import { standbyNotice } from '../../../routing/standby-clients.ts'

/** The interval at which the host names of the members are resolved. */
const RESOLVE_EVERY_MS = 30_000

export interface MemberNameOptions {
  readonly name: string
  readonly dnsListen: string
  /** The advertised host of this member. */
  readonly host: string
}

/** What decides whether a member can serve a new client. */
export interface Standing {
  readonly ownId: number
  readonly isRefused: boolean
  readonly hasLeader: boolean
  readonly members: readonly { readonly id: number; readonly role: string }[]
  readonly connectedPeers: readonly number[]
}

/** A member that reaches a majority is not cut off during an election, which is when the clients of a dead leader ask. */
export function isCutOff({ ownId, isRefused, hasLeader, members, connectedPeers }: Standing): boolean {
  if (isRefused || !members.some(({ id }) => id === ownId)) return true
  const voters = members.filter(({ role }) => role !== 'learner')
  const reached = voters.filter(({ id }) => id === ownId || connectedPeers.includes(id))
  return !hasLeader && 2 * reached.length <= voters.length
}

export class MemberName {
  readonly #core: Core
  readonly #options: MemberNameOptions
  /** By member id. */
  readonly #addresses = new Map<number, string>()
  #substitutes: Substitutes | undefined
  #server: DnsServer | undefined
  /** Whether a peer is connected. Set from the start of the member until it begins to stop. */
  #isConnected: ((peer: NodeId) => boolean) | undefined
  #wasDirecting = true
  readonly #lookups: Repeater

  constructor(core: Core, options: MemberNameOptions) {
    this.#core = core
    this.#options = options
    this.#lookups = repeat(core.clock, RESOLVE_EVERY_MS, () => this.#resolveMembers())
  }

  /** Returns the IP address that the member answers with. Rejects with `BrokerError` CONFIG_INVALID. */
  async listen(): Promise<string> {
    const { members, ownId, clock, logger } = this.#core
    const { name, dnsListen } = this.#options
    const { host, port } = addressOf(dnsListen)
    const peers = members.members.filter(({ id }) => id !== ownId).map(({ peer }) => addressOf(peer).host)
    const ownAddress = await reachableAddress(this.#options.host, peers).catch((cause: unknown) => {
      const message = `remoting.failover.name needs the IP address of this member, but its advertised host does not resolve (${messageOf(cause)})`
      throw new BrokerError('CONFIG_INVALID', message, { cause })
    })
    const servingAddress = (): string | undefined => (this.#directsClients() ? ownAddress : undefined)
    // If this member advertises the host of its client address, its peers presumably do too.
    const isClientHost = members.members.some(
      ({ id, client }) => id === ownId && addressOf(client).host === this.#options.host,
    )
    this.#substitutes = new Substitutes(this.#core, {
      servingAddress,
      presumedAddress: (id) => (isClientHost ? this.#addresses.get(id) : undefined),
    })
    const zone = {
      name,
      apexAddress: () => servingAddress() ?? this.#substitutes?.next(),
      servers: () =>
        members.members.map(({ id }) => ({
          id,
          address: id === ownId ? ownAddress : this.#addresses.get(id),
        })),
    }
    try {
      this.#server = await DnsServer.listen({
        zone,
        host: await reachableAddress(host, peers),
        port,
        clock,
        logger,
      })
    } catch (error) {
      const cause = error instanceof BrokerError ? error.cause : error
      const hint = messageOf(cause).includes('EACCES') ? '; a port below 1024 needs CAP_NET_BIND_SERVICE' : ''
      const message = `cannot answer DNS queries on ${dnsListen} (${messageOf(cause)}): check remoting.failover.dnsListen${hint}`
      throw new BrokerError('CONFIG_INVALID', message, { cause })
    }
    this.#lookups.startNow()
    this.#substitutes.start()
    return ownAddress
  }

  start(): void {
    this.#isConnected = this.#core.facts().connected
  }

  /** The member is stopping. Clients that cached its address have forgotten it by the end of `remoting.drainMs`. */
  leave(): void {
    this.#isConnected = undefined
  }

  metrics(): Family[] {
    return this.#server?.metrics() ?? []
  }

  async close(): Promise<void> {
    const server = this.#server
    this.#server = undefined
    this.#lookups.stop()
    this.#substitutes?.stop()
    await server?.close()
  }

  #directsClients(): boolean {
    if (this.#isConnected === undefined) return false
    const { ownId, cluster, members, logger } = this.#core
    if (standbyNotice(members.members, ownId) !== undefined) return false
    const directs = !isCutOff({
      ownId,
      isRefused: cluster.leaderPlace() === 'never',
      hasLeader: cluster.leaderId() !== 0,
      members: members.members,
      connectedPeers: members.members.map(({ id }) => id).filter(this.#isConnected),
    })
    if (directs !== this.#wasDirecting) {
      if (directs) logger.info({}, 'directing classic clients to this member again')
      else
        logger.warn({}, 'directing classic clients to other members: this member is cut off from its group')
    }
    this.#wasDirecting = directs
    return directs
  }

  /** A host that does not resolve keeps its last address. */
  #resolveMembers(): void {
    for (const { id, client } of this.#core.members.members) {
      lookup(addressOf(client).host).then(
        ({ address }) => this.#addresses.set(id, address),
        () => undefined,
      )
    }
  }
}
