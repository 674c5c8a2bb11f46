/** The place of one member of one group at a site. Its member id changes when its data is replaced. */
import { nodeId, type NodeId } from '../../../../src/base/brand.ts'
import type { Logger } from '../../../../src/base/ports.ts'
import { MetaStore } from '../../../../src/dledger/log/files/meta-store.ts'
import { LogStore } from '../../../../src/dledger/log/log-store.ts'
import { IdentityStore } from '../../../../src/dledger/membership/identity-store.ts'
import type { MemberAddresses } from '../../../../src/dledger/membership/member-details.ts'
import type { MemberParts } from '../../../../src/member/assemble.ts'
import type { Cluster } from './cluster.ts'
import { DataDirectory } from './data-directory.ts'
import type { ServiceMember } from './member.ts'

export type Site = 'east' | 'west'

export function otherSite(site: Site): Site {
  return site === 'east' ? 'west' : 'east'
}

export class Host {
  readonly cluster: Cluster
  readonly member: ServiceMember
  readonly site: Site
  readonly name: string
  readonly peer: string
  readonly client: string
  readonly logger: Logger
  id: NodeId = nodeId(0)
  /** Empty while the host has no data. */
  folderId = ''
  /** The key `members` of the configuration file. */
  listed: readonly MemberAddresses[] = []
  /** False for a spare host that has never had a member. */
  isDeployed = false
  isOff = false
  /** Resolves when the current process ends. */
  stopped: Promise<undefined>
  #onStop: (nothing: undefined) => void = () => undefined
  #installCount = 0

  constructor(cluster: Cluster, member: ServiceMember, site: Site) {
    this.cluster = cluster
    this.member = member
    this.site = site
    this.name = `${cluster.group}-${site}${member.id}`
    this.peer = `${this.name}.invalid:1`
    this.client = `${this.name}.invalid:2`
    this.logger = cluster.loggerOf(member.id, this.name)
    this.stopped = new Promise((resolve) => (this.#onStop = resolve))
    member.stopListeners.push(() => {
      this.#onStop(undefined)
      this.stopped = new Promise((resolve) => (this.#onStop = resolve))
    })
  }

  get parts(): MemberParts | undefined {
    return this.member.service?.parts
  }

  get isLeading(): boolean {
    return this.parts?.broker.log.leading === true
  }

  /** Whether the member runs, and is a standby as far as it knows. */
  get isStandby(): boolean {
    return this.parts?.members.hasStandby(this.id) === true
  }

  /** Creates the data directory. `founders` is empty for a member that joins. */
  async install(id: NodeId, clusterId: string, founders: readonly MemberAddresses[]): Promise<void> {
    const { disk, shape } = this.member.directory
    const { clock } = this.cluster
    await (await MetaStore.open(disk, { create: true }, this.logger)).close()
    await (await LogStore.open(disk, { ...shape, clock, create: true }, this.logger)).close()
    await this.identify(id, clusterId, founders)
  }

  /** Completes a new or a restored data directory. `foundedAt` is the last index of the backup. */
  async identify(
    id: NodeId,
    clusterId: string,
    founders: readonly MemberAddresses[],
    foundedAt = 0,
  ): Promise<void> {
    this.id = id
    this.folderId = `${this.name}-${++this.#installCount}`
    this.listed = founders.length > 0 ? founders : [{ id, peer: this.peer, client: this.client }]
    this.isDeployed = true
    const members = founders.map((one) => one.id)
    const identity = { clusterId, group: this.cluster.group, memberId: id, members, foundedAt }
    await IdentityStore.create(this.member.directory.disk, identity, this.folderId)
  }

  start(): void {
    if (!this.isOff && this.folderId !== '') this.member.start()
  }

  powerOff(): void {
    this.isOff = true
    this.member.stop(true)
  }

  /** A host that boots also starts its member. */
  powerOn(): void {
    this.isOff = false
    this.start()
  }

  /** As `data set-aside`, except that the data is gone, so no check can count on it. */
  empty(): void {
    this.member.stop(false)
    this.member.directory = new DataDirectory()
    this.member.clusterId = ''
    this.folderId = ''
  }
}
