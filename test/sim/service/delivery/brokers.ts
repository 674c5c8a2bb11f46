/** The broker groups of the delivery ring: their time, their faults, and the operator's calls to them. */
import { assert, broken } from '../../../../src/base/assert.ts'
import { BrokerError, type ErrorCode } from '../../../../src/base/errors.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { IdentityStore } from '../../../../src/dledger/membership/identity-store.ts'
import { type BackupFrame, tailOf } from '../../../../src/dledger/snapshot/backup-frames.ts'
import type { BrokerGroupList } from '../../../../src/rpc/generated/cluster-types.ts'
import { stub } from '../checks/status.ts'
import type { Cluster } from '../member/cluster.ts'
import { DataDirectory } from '../member/data-directory.ts'
import { Workstation } from '../sites/workstation.ts'
import type { World } from '../sites/world.ts'
import { Group } from '../member/broker-group.ts'
import type { Event } from './checker/history.ts'

const LIMIT_MS = 60_000
const RETRY_MS = 200
const ROUNDING_MS = 3

export interface Backup {
  readonly of: Group
  readonly lastIndex: number
  readonly frames: readonly BackupFrame[]
}

export function nameOf({ cluster }: Group): string {
  return cluster.group
}

export class Brokers {
  readonly cluster: Cluster
  readonly first: Group
  readonly all: readonly Group[]
  readonly world: World
  /** The broker group that is down, or that clients reach but the other groups do not. */
  apart: { readonly group: Group; readonly isDown: boolean } | undefined
  draining: Group | undefined
  readonly #record: (event: Event) => void
  readonly #workstation: Workstation
  #restores = 0

  constructor(cluster: Cluster, record: (event: Event) => void, prng: Prng) {
    const first = new Group(cluster, prng.split())
    const { world } = first
    this.cluster = cluster
    this.first = first
    this.#record = record
    this.all = [first, ...world.groups.slice(1).map((other) => new Group(other, prng.split(), world))]
    this.world = world
    this.#workstation = new Workstation(world)
  }

  get running(): Group[] {
    return this.all.filter((group) => this.apart?.isDown !== true || group !== this.apart.group)
  }

  named(name: string): Group {
    return this.all.find((group) => nameOf(group) === name) ?? broken('the broker group exists', { name })
  }

  /** The names of the broker groups that a command at `at` misses. */
  missedFrom(at: Group): string[] {
    const apart = this.apart?.group
    return this.all.filter((other) => other !== at && (other === apart || at === apart)).map(nameOf)
  }

  async found(levels: readonly number[]): Promise<void> {
    await Promise.all(this.all.map((group, at) => group.found(levels[at] ?? broken('a group has a level'))))
    if (this.all.length > 1) await this.#workstation.join('east')
    await this.untilConnected()
  }

  /** Calls a method that may be refused with one of `codes`, and returns that code. */
  async attempt(
    at: Group,
    [service, name]: readonly [string, string],
    request: object,
    codes: readonly ErrorCode[],
  ): Promise<ErrorCode | undefined> {
    try {
      await at.rpc(service, name, request)
      return undefined
    } catch (error) {
      if (!(error instanceof BrokerError) || !codes.includes(error.code)) throw error
      this.cluster.note(`refused with ${error.code}: ${error.message}`)
      return error.code
    }
  }

  /** Whether `status` reports that a broker group holds back releases in `at`. */
  async namesHold(at: Group, holder: string): Promise<boolean> {
    return (await this.#workstation.status(at.hosts))
      .filter(({ group }) => group === nameOf(at))
      .flatMap(({ findings }) => findings.map((finding) => JSON.stringify(finding)))
      .some((text) => text.includes('subscriptions-behind') && text.includes(holder))
  }

  /** No message has this time, so rounding cannot put one on the wrong side of it. */
  async timeBetweenSends(): Promise<number> {
    await this.cluster.sleep(ROUNDING_MS)
    const wallMs = this.cluster.clock.wall()
    await this.cluster.sleep(ROUNDING_MS)
    return wallMs
  }

  async skip(ms: number, isMonotonic: boolean): Promise<void> {
    this.cluster.note(`${ms} ms pass`)
    await (this.running[0] ?? broken('a broker group runs')).skip(ms, isMonotonic)
    await Promise.all(this.running.map((group) => group.untilCurrent()))
    if (this.apart === undefined) await this.untilConnected()
  }

  async retain(): Promise<void> {
    this.cluster.note('retention runs')
    await Promise.all(this.running.map((group) => group.retain()))
  }

  /** Has each leader pull the subscriptions of the others, as its retention rounds do. Returns whether none lacks any. */
  async catchUp(): Promise<boolean> {
    const heldBack = await Promise.all(
      this.all.map((at) =>
        at.call('pull', ({ broker: { machine, subscriptionSync } }) => {
          const topics = [...machine.topics()]
          const keepers = topics.map((topic) => stub({ topic, isForAll: topic.keepUnconsumed }))
          return subscriptionSync.heldBack(keepers, new Set(topics.map(({ id }) => id)))
        }),
      ),
    )
    return heldBack.every(({ size }) => size === 0)
  }

  /** Some changes interrupt a retention round. */
  async changeLeader(at: Group, prng: Prng): Promise<void> {
    const fault = prng.pick(['crash', 'powerCut', at.hosts.length > 1 ? 'transfer' : 'crash'] as const)
    await at.disturb(fault, async () => prng.chance(0.3) && at.retain())
    await this.untilConnected()
  }

  /** Runs `work` while all members of one broker group are down. */
  async outage(group: Group, work: () => Promise<void>): Promise<void> {
    await this.world.during('outage', async () => {
      this.#setApart({ group, isDown: true })
      for (const { member } of group.hosts) member.stop(false)
      await work()
      await this.#start(group)
      this.#setApart(undefined)
      await this.untilConnected()
    })
  }

  /** Runs `work` while one broker group is cut off from the others. */
  async partition(group: Group, work: () => Promise<void>): Promise<void> {
    const world = this.world
    await world.during('partition', async () => {
      this.#setApart({ group, isDown: false })
      world.cut(
        group.hosts,
        world.hosts.filter((host) => !group.hosts.includes(host)),
      )
      await work()
      world.heal()
      this.#setApart(undefined)
      await this.untilConnected()
    })
  }

  /** As `snapshot save`, on a copy of the leader's data directory. */
  async backUp(of: Group): Promise<Backup> {
    const { member, logger } = this.world.leaderOf(of.cluster) ?? broken('the group has a leader')
    await this.timeBetweenSends()
    await of.until('the disk becomes idle', () => member.isDiskIdle)
    const { frames, manifest } = await member.directory.afterStop(null).save(of.cluster.clock, logger)
    this.cluster.note(`${nameOf(of)} is backed up`)
    return { of, frames, lastIndex: tailOf(manifest).lastIndex }
  }

  /** As `snapshot restore` on every member of a lost broker group, and then `cluster join`. */
  async restore({ of, frames, lastIndex }: Backup): Promise<void> {
    const world = this.world
    const clusterId = `${nameOf(of)}-restored-${++this.#restores}`
    const members = of.hosts.map(({ id }) => id)
    await world.during('restore', async () => {
      this.cluster.note(`${nameOf(of)} is restored`)
      for (const host of of.hosts) host.empty()
      for (const host of of.hosts) {
        const directory = await DataDirectory.restore(frames, of.cluster.clock, host.logger)
        const identity = { clusterId, group: nameOf(of), memberId: host.id, members, foundedAt: lastIndex }
        host.folderId = `${host.name}-${clusterId}`
        await IdentityStore.create(directory.disk, identity, host.folderId)
        host.member.directory = Object.assign(directory, { countsStores: true })
      }
      world.latest = new Map([...world.latest, [of.cluster, clusterId]])
      await this.#start(of)
      await of.raiseLevel(of.cluster.levelMax)
      await this.#workstation.join('east')
      await this.untilConnected()
    })
  }

  /** Waits until each broker group reaches those that no fault separates from it. */
  async untilConnected(): Promise<void> {
    const { cluster, apart } = this
    const endMs = cluster.nowMs + LIMIT_MS
    const connected = this.running.filter((group) => group !== apart?.group)
    for (const at of connected.length > 1 ? connected : []) {
      for (; ; await cluster.sleep(RETRY_MS)) {
        const { groups } = (await this.#workstation.call(at.hosts, 'Cluster', 'List', {})) as BrokerGroupList
        const silent = groups.filter(({ error }) => error !== '').map(({ group }) => group?.name ?? '')
        if (silent.every((name) => this.missedFrom(at).includes(name))) break
        assert(cluster.nowMs < endMs, 'the broker groups reconnect', { at: nameOf(at), silent })
      }
    }
  }

  #setApart(apart: Brokers['apart']): void {
    this.apart = apart
    this.#record({ type: 'apart', brokerGroup: apart && nameOf(apart.group) })
  }

  async #start(group: Group): Promise<void> {
    for (const host of group.hosts) host.start()
    await group.converge()
    await group.untilCurrent()
  }
}
