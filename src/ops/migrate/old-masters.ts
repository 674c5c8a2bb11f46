/** Finds the master of each old broker, and notices when DLedger or a controller replaces one. */
import { z } from 'zod'
import { parseShape } from '../../admin/rocketmq/parse-shape.ts'
import { BrokerError } from '../../base/errors.ts'
import { unless } from '../../base/tasks/unless.ts'
import type { Command, Request } from '../../frontends/classic/codec/command.ts'
import { decodeFastjson } from '../../frontends/classic/codec/fastjson.ts'
import { RequestCode, ResponseCode } from '../../frontends/classic/codes.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import { settingsOf } from './broker-settings.ts'
import { Peer } from './peer.ts'

const MASTER_ID = '0'
const CLUSTER_INFO = z.object({
  brokerAddrTable: z.record(
    z.string(),
    z.object({ cluster: z.string(), brokerAddrs: z.record(z.string(), z.string()) }),
  ),
})

export interface OldAddress {
  readonly nameServers: readonly string[]
  /** Required if the name servers know several. */
  readonly cluster: string | undefined
  readonly security: ClientSecurity
  /** Consumer groups that are treated as deleted. */
  readonly skippedGroups?: readonly string[] | undefined
}

/** The brokers that a name server lists under one `brokerName`. */
export interface ListedBroker {
  readonly cluster: string
  readonly name: string
  readonly master: string | undefined
  readonly slaves: readonly string[]
}

/** An old broker has no master, or another than before. An election can end this condition. */
export class NoMaster extends BrokerError {
  constructor(text: string) {
    super('INCOMPLETE', text)
  }
}

/** The connection to one master. After the name server has replaced the master, every call throws `NoMaster`. */
export class OldMaster extends Peer {
  readonly #old: OldAddress
  #isReplaced = false

  constructor(name: string, address: string, old: OldAddress) {
    super(`the old broker ${name}`, [address], old.security)
    this.#old = old
  }

  override async callOnce(request: Request, accepted: readonly number[] = []): Promise<Command> {
    this.#requireNotReplaced()
    try {
      return await super.callOnce(request, accepted)
    } catch (error) {
      if (error instanceof BrokerError && error.code === 'BUSY') await unless(['BUSY'], this.#askNameServer())
      this.#requireNotReplaced()
      throw error
    }
  }

  /**
   * Throws `NoMaster` unless both the name server and the broker confirm its role. A former master still answers, but
   * its queues and offsets can be behind.
   */
  async requireMaster(): Promise<void> {
    await this.#askNameServer()
    if ((await settingsOf(this)).config.get('brokerRole') === 'SLAVE')
      throw new NoMaster(`${this.name} has no master: ${this.addresses.join()} is now a slave`)
  }

  async #askNameServer(): Promise<void> {
    const listed = await listBrokers(this.#old)
    this.#isReplaced ||= !listed.some(({ master }) => master === this.addresses[0])
  }

  #requireNotReplaced(): void {
    if (this.#isReplaced) throw new NoMaster(`${this.name} has lost its master ${this.addresses.join()}`)
  }
}

/** The brokers of all clusters, in the order of their names. Throws `BrokerError`. */
export async function listBrokers({ nameServers, security }: OldAddress): Promise<ListedBroker[]> {
  // Name servers check no signature, and one could be replayed.
  using names = new Peer('the old name server', nameServers, { tls: security.tls })
  const request = { code: RequestCode.GET_BROKER_CLUSTER_INFO }
  const { code, body } = await names.call(request, [ResponseCode.REQUEST_CODE_NOT_SUPPORTED])
  if (code !== ResponseCode.SUCCESS) {
    const text = `${nameServers.join(' or ')} is not a name server: --from needs the old cluster's namesrvAddr`
    throw new BrokerError('BAD_REQUEST', text)
  }
  const { brokerAddrTable } = parseShape(CLUSTER_INFO, decodeFastjson(body), `the answer of ${names.name}`)
  return Object.entries(brokerAddrTable)
    .map(([name, { cluster, brokerAddrs }]) => {
      const { [MASTER_ID]: master, ...slaves } = brokerAddrs
      return { cluster, name, master, slaves: Object.values(slaves) }
    })
    .sort(byName)
}

/**
 * The members of a DLedger group can each have their own `brokerName`, so that only the leader's name has a master.
 * Such names are joined under their `dLegerGroup`, which no election changes.
 */
export async function joinDLedgerMembers(
  listed: readonly ListedBroker[],
  security: ClientSecurity,
): Promise<readonly ListedBroker[]> {
  if (listed.every(({ master }) => master !== undefined)) return listed
  const byPeers = new Map<string | ListedBroker, ListedBroker>()
  for (const broker of listed) {
    const { name, master, slaves } = broker
    using peer = new Peer(`the old broker ${name}`, master === undefined ? slaves : [master], security)
    const { config } = (await unless(['BUSY'], settingsOf(peer))) ?? {}
    const group = config?.get('enableDLegerCommitLog') === 'true' ? config.get('dLegerGroup') : undefined
    const key = group === undefined ? broker : `${group} ${config?.get('dLegerPeers')}`
    const other = byPeers.get(key)
    if (other === undefined || group === undefined) byPeers.set(key, broker)
    else {
      // For a moment after an election, the name server can list two leaders.
      const only = master !== undefined && other.master !== undefined ? undefined : (master ?? other.master)
      byPeers.set(key, { ...broker, name: group, master: only, slaves: [...other.slaves, ...slaves] })
    }
  }
  const joined = [...byPeers.values()].sort(byName)
  // The name identifies the origin of each copy.
  return new Set(joined.map(({ name }) => name)).size === joined.length ? joined : listed
}

function byName(one: ListedBroker, other: ListedBroker): number {
  return one.name < other.name ? -1 : 1
}
