/** The operator's connections to the client ports, from a workstation at one site. */
import { broken } from '../../../../src/base/assert.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { FailoverClient } from '../../../../src/client/tools/failover-client.ts'
import { type JoinResult, joinGroups } from '../../../../src/cluster/growth/join.ts'
import { judgeCluster } from '../../../../src/health/status/cluster/cluster-verdict.ts'
import type { GroupVerdict } from '../../../../src/health/status/status-facts.ts'
import { gather } from '../../../../src/health/status/status-gather.ts'
import type { MemberStatus } from '../../../../src/rpc/generated/admin-types.ts'
import type { GroupRecord } from '../../../../src/rpc/generated/cluster-types.ts'
import { callsOf } from '../../../../src/rpc/protos.ts'
import { GrpcFailure } from '../../../../src/rpc/service.ts'
import { brokerErrorOf } from '../../../../src/rpc/status.ts'
import type { CallTypes } from '../../../../src/rpc/typed-service.ts'
import { stub } from '../checks/status.ts'
import type { Host, Site } from '../member/host.ts'
import type { World } from './world.ts'

const CALL = { timeoutMs: 20_000 }
/** The time until the call to an unreachable host fails. */
const UNREACHED_MS = 700

export class Workstation {
  site: Site = 'east'
  readonly #world: World

  constructor(world: World) {
    this.#world = world
  }

  reaches(host: Host): boolean {
    return !host.isOff && (host.site === this.site || !this.#world.areSitesCut)
  }

  open<Calls extends CallTypes>(addresses: readonly string[], service: string): FailoverClient<Calls> {
    return new FailoverClient<Calls>(addresses, service, (address) =>
      stub({
        call: (name: string, request: object) => this.#call(address, service, name, request),
        close: () => undefined,
      }),
    )
  }

  /** Calls a method of `dledger.v1` at the first of `hosts` that answers. */
  call(hosts: readonly Host[], service: string, name: string, request: object): Promise<object> {
    const addresses = hosts.map(({ client }) => client)
    return this.open(addresses, `dledger.v1.${service}`).call(name, request, CALL)
  }

  /** As `status`, with these hosts as its endpoints. */
  async status(hosts: readonly Host[] = this.#world.deployed()): Promise<readonly GroupVerdict[]> {
    const describeMember = (address: string): Promise<MemberStatus> =>
      stub(this.#call(address, 'dledger.v1.Admin', 'DescribeMember', {}))
    const addresses = hosts.map(({ client }) => client)
    return judgeCluster(await gather(addresses, stub({ describeMember })), { cli: 'dledger-cli' })
  }

  /** As `cluster join`, with the members at `site` as its endpoints. */
  join(site: Site): Promise<JoinResult> {
    const world = this.#world
    const targets = world.groups.map((cluster) => world.deployed(cluster, site).map(({ client }) => client))
    const connect = (addresses: readonly string[]): never =>
      stub((name: string, request: object) =>
        this.open(addresses, 'dledger.v1.Cluster').call(name, request, CALL),
      )
    return joinGroups({ targets }, { connect, clock: world.first.clock })
  }

  async #call(address: string, serviceName: string, name: string, request: object): Promise<object> {
    const { hosts, first } = this.#world
    const host =
      hosts.find(({ client }) => client === address) ?? broken('a host has the address', { address })
    await first.sleep(this.reaches(host) ? 1 : UNREACHED_MS)
    const { service } = host.member
    if (service === null || !this.reaches(host)) throw new BrokerError('CLOSED', `${address} does not answer`)
    // The production probe opens real sockets.
    if (name === 'Probe') return { faults: this.#probe(host, stub(request)) }
    const call = callsOf(serviceName)[name] ?? broken('the service has the call', { name })
    const method = service.core.methods.find(({ path }) => path === call.path)
    if (method?.type !== 'unary') broken('a member serves the call', { name })
    const context = {
      metadata: () => undefined,
      peer: '10.0.0.1:1',
      localAddress: address,
      deadlineMono: service.clock.mono() + CALL.timeoutMs,
      signal: new AbortController().signal,
    }
    const answering = method.handle(context, call.request.encode(request)).catch((error: unknown) => {
      if (!(error instanceof GrpcFailure)) throw error
      throw brokerErrorOf(error.code, error.message, (key) => error.metadata[key], error)
    })
    const answer = await Promise.race([answering, host.stopped, first.sleep(CALL.timeoutMs)])
    if (!answer) throw new BrokerError('TIMEOUT', `${address} does not answer`, { outcome: 'unknown' })
    return call.response.decode(answer)
  }

  #probe(from: Host, { groups }: { readonly groups: readonly GroupRecord[] }): string[] {
    const world = this.#world
    return groups
      .flatMap(({ members }) => members)
      .filter(({ peer }) => !world.isLinked(from, world.atPeer(peer)) || !world.network.isListening(peer))
      .map(({ peer }) => `${from.name} cannot connect to ${peer}`)
  }
}
