/** A seed with two sites: switches, failovers and returns under load, each followed by a count of all messages. */
import { exportMessagesAfter } from '../../../../src/backup/export-messages.ts'
import { parseExportedLine } from '../../../../src/backup/exported-message.ts'
import type { MemberChanges } from '../../../../src/admin/member-changes.ts'
import { assert, broken } from '../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { TopicRestore } from '../../../../src/broker/restore/topic-restore.ts'
import { isPrefixOfAny, termEndsOf } from '../../../../src/ops/sites/lost-files.ts'
import { copyMissing } from '../../../../src/ops/topic-restore/copy-missing.ts'
import type { Failover } from '../../../../src/dledger/membership/failover-history.ts'
import { divergenceOf } from '../../../../src/dledger/membership/divergence.ts'
import { nextEpoch } from '../../../../src/dledger/membership/cluster-lineage.ts'
import {
  knownClusterIds,
  mostComplete,
  planFailover,
} from '../../../../src/dledger/membership/failover-plan.ts'
import { IdentityStore } from '../../../../src/dledger/membership/identity-store.ts'
import { MetaStore } from '../../../../src/dledger/log/files/meta-store.ts'
import { LogStore } from '../../../../src/dledger/log/log-store.ts'
import { SimKv } from '../../../support/sim-kv.ts'
import type { Cluster } from '../cluster.ts'
import { untilUpgraded } from '../conditions/new-messages.ts'
import { streamOf } from '../data-directory.ts'
import type { Service, ServiceMember } from '../member.ts'
import { recordOf } from '../member-core.ts'
import { keyOf } from '../messages.ts'
import { LOG_SHAPE } from '../settings.ts'
import { History, TOPIC } from './history.ts'
import { follow, openOffline, survey } from './offline.ts'
import { Senders } from './senders.ts'

const FOUNDERS = 3
const LIMIT_MS = 90_000

type Line = ReturnType<typeof parseExportedLine> & { readonly key: string; readonly isExact: boolean }

/** What the runs of one `site return` have exported, and the logs that need no further export. */
interface Saved {
  readonly lines: Line[]
  readonly endsByCluster: Map<string, string[]>
}

export class Sites {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #senders: Senders
  readonly #histories = new Map<string, History>()
  #active: readonly ServiceMember[]
  #standby: readonly ServiceMember[]
  #failovers: readonly Failover[] = []

  constructor(cluster: Cluster) {
    this.#cluster = cluster
    this.#prng = new Prng(cluster.settings.seed + 11)
    this.#senders = new Senders(cluster, this.#prng.split())
    this.#active = cluster.members.slice(0, FOUNDERS)
    this.#standby = cluster.members.slice(FOUNDERS)
    this.#histories.set(cluster.group, new History())
    cluster.watch = ({ clusterId }, { machine }) => this.#historyOf(clusterId).watch(machine)
    cluster.links.refuses = (from, to) => this.#member(from).clusterId !== this.#member(to).clusterId
  }

  async run(): Promise<void> {
    const [cluster, prng] = [this.#cluster, this.#prng]
    await cluster.during('standbys added', () => this.#found())
    let isSwitch = prng.chance(0.5)
    for (let count = 0; count < (cluster.settings.siteEpisodes ?? 0); count++) {
      this.#senders.isSending = true
      await cluster.sleep(prng.below(2000))
      if (isSwitch) await cluster.during('site switch', () => this.#switch())
      else await cluster.during('site failover', () => this.#loseSite())
      this.#checkStored()
      isSwitch = count === 0 ? !isSwitch : prng.chance(0.4)
    }
  }

  async #found(): Promise<void> {
    const cluster = this.#cluster
    const { group, clock, operator } = cluster
    for (const member of cluster.members) {
      const { id, directory } = member
      const members = id <= FOUNDERS ? cluster.ids.slice(0, FOUNDERS) : []
      const identity = { clusterId: group, group, memberId: id, members }
      const [disk, logger] = [directory.disk, cluster.loggerOf(id)]
      await (await MetaStore.open(disk, { create: true }, logger)).close()
      await (await LogStore.open(disk, { ...LOG_SHAPE, clock, create: true }, logger)).close()
      await IdentityStore.create(disk, identity, `folder-${id}`)
      member.start()
    }
    await untilUpgraded(cluster)
    await operator.run('topic create', ({ admin }) => admin.createTopic(TOPIC, TOPIC_TYPES.MIXED, 2))
    this.#senders.start()
    for (const member of recordOf(cluster).members) {
      const details = {
        ...member,
        site: siteOf(member.id),
        standby: true,
        listens: false,
        replaces: 0,
      } as const
      await operator.run(`member ${member.id} gets its site`, (service) =>
        changesOf(service)[member.id <= FOUNDERS ? 'update' : 'add'](details),
      )
    }
    await this.#converge()
    cluster.links.isFaulty = true
  }

  async #switch(): Promise<void> {
    await this.#lag(this.#standby.filter(() => this.#prng.chance(0.3)))
    this.#cluster.links.heal()
    this.#swapRoles()
    await Promise.all([this.#activate(), this.#disturb(), this.#disturb()])
    await this.#settle()
  }

  /** Repeats `site switch` until exactly the members of the active site vote. */
  async #activate(): Promise<void> {
    const cluster = this.#cluster
    const ids = this.#active.map(({ id }) => id)
    const site = siteOf(Math.min(...ids))
    await cluster.operator.run(`site switch --to ${site}`, (service) => changesOf(service).switchSite(site))
    await cluster.until('exactly the active site votes', LIMIT_MS, () =>
      cluster.leaders.some(({ id, server }) => {
        const { voters, votersOutgoing } = server.status.configuration.configuration
        return (
          ids.includes(id) && [...voters, ...votersOutgoing].toSorted((a, b) => a - b).join() === ids.join()
        )
      }),
    )
  }

  /** Crashes or isolates a member, often the leader, within the next few round trips. */
  async #disturb(): Promise<void> {
    const [cluster, prng] = [this.#cluster, this.#prng]
    await this.#roundTrips()
    const member = (prng.chance(0.5) ? cluster.leaders[0] : undefined) ?? prng.pick(cluster.members)
    const fault = prng.pick(['crash', 'partition'] as const)
    if (!cluster.settings.faults.has(fault)) return
    cluster.note(`${fault} of member ${member.id}`)
    if (fault === 'crash') member.stop(prng.chance(0.5))
    else this.#cut([member], cluster.members)
    await cluster.sleep(prng.below(4000))
    cluster.links.heal()
    member.start()
  }

  /** Cuts standbys off one after another, so that their logs end at different entries. */
  async #lag(members: readonly ServiceMember[]): Promise<void> {
    for (const member of members) {
      this.#cut([member], this.#active)
      await this.#load()
    }
  }

  async #load(): Promise<void> {
    this.#senders.isFlooding = this.#cluster.settings.faults.has('outage') && this.#prng.chance(0.25)
    await this.#cluster.sleep(this.#prng.below(this.#senders.isFlooding ? 20_000 : 2000))
    this.#senders.isFlooding = false
  }

  async #loseSite(): Promise<void> {
    const [cluster, prng] = [this.#cluster, this.#prng]
    const { faults } = cluster.settings
    if (faults.has('partition') && prng.chance(0.3)) {
      // The standbys get entries from a leader that the other voters replace.
      this.#cut(
        this.#active.filter((one) => !cluster.leaders.includes(one)),
        [...cluster.leaders, ...this.#standby],
      )
      await cluster.sleep(prng.below(3000))
    } else if (faults.has('crash') && prng.chance(0.4)) {
      cluster.tally.add('fault: site lost during a switch')
      const site = siteOf(prng.pick(this.#standby).id)
      cluster.spawn(cluster.call((service) => changesOf(service).switchSite(site)).then(() => undefined))
      await this.#roundTrips()
      if (prng.chance(0.3)) this.#swapRoles()
    } else await this.#lag(this.#standby)
    this.#cut(this.#active, this.#standby)
    if (prng.chance(0.6)) for (const member of this.#active) member.stop(true)
    this.#swapRoles()
    const absent =
      faults.has('crash') && this.#active.length > 1 && prng.chance(0.3) ? prng.pick(this.#active) : undefined
    absent?.stop(true)
    const present = this.#active.filter((one) => one !== absent)
    while (!(await this.#failOver(present))) await this.#reboot(present)
    for (const member of present) member.start()
    await cluster.until('the surviving site elects a leader', LIMIT_MS, () =>
      cluster.leaders.some((one) => present.includes(one) && one.clusterId === this.#clusterId),
    )
    await this.#load()
    cluster.links.heal()
    const lines = await this.#return()
    await this.#disturb()
    await this.#activate()
    await this.#settle()
    await this.#resend(this.#checkExported(lines))
  }

  /** Returns false if a step crashed. */
  async #failOver(present: readonly ServiceMember[]): Promise<boolean> {
    const [cluster, prng] = [this.#cluster, this.#prng]
    const surveys = await survey(cluster, present)
    const { failover, failovers, followers } = planFailover(
      surveys,
      nextEpoch(knownClusterIds(surveys), 0, prng.uint32().toString(16).padStart(8, '0')),
    )
    cluster.note(
      `operator: site failover to ${failover?.clusterId} at ${failover?.log.lastIndex}, for ${followers.join()}`,
    )
    if (failover !== undefined) {
      const { appliedIndex = 0 } = surveys.find(({ id }) => id === failover.sourceId) ?? {}
      this.#histories.set(failover.clusterId, this.#historyOf(failover.formerClusterId).forkAt(appliedIndex))
    }
    this.#failovers = failovers
    for (const id of followers) if (!(await follow(cluster, this.#member(id), failovers, prng))) return false
    return true
  }

  /** A host that restarts also starts its member, before the operator repeats the command. */
  async #reboot(members: readonly ServiceMember[]): Promise<void> {
    for (const member of members) if (this.#prng.chance(0.4)) member.start()
    await this.#cluster.sleep(this.#prng.below(1500))
  }

  /** Repeats the whole command after a crash, because a rebooted member of the old site can accept further messages. */
  async #return(): Promise<Line[]> {
    const saved: Saved = { lines: [], endsByCluster: new Map() }
    for (let crashed; (crashed = await this.#tryReturn(saved)) !== undefined; ) await this.#reboot([crashed])
    for (const member of this.#cluster.members) member.start()
    return saved.lines
  }

  /** Returns the member whose step crashed, if any. */
  async #tryReturn(saved: Saved): Promise<ServiceMember | undefined> {
    const cluster = this.#cluster
    cluster.note('operator: site return')
    const surveys = await survey(
      cluster,
      cluster.members.filter(({ isUp, clusterId }) => !isUp || clusterId !== this.#clusterId),
    )
    const old = surveys.filter(({ clusterId }) => clusterId !== this.#clusterId)
    for (const clusterId of new Set(old.map((one) => one.clusterId))) {
      const holders = old.filter((one) => one.clusterId === clusterId)
      const source = mostComplete(holders)
      const divergence = source && divergenceOf(source, this.#failovers)
      assert(source !== undefined && divergence !== undefined, 'the fork of an old member is known')
      const ends = saved.endsByCluster.get(clusterId) ?? []
      if (divergence.hasOwnEntries && !isPrefixOfAny(source.log, ends)) {
        const lines = await this.#export(this.#member(source.id), divergence.commonIndex)
        const isSaved = ({ key, undecided }: Line): boolean =>
          saved.lines.some((one) => one.key === key && one.undecided === undecided)
        saved.lines.push(...lines.filter((line) => !isSaved(line)))
      }
      saved.endsByCluster.set(clusterId, [...ends, ...holders.flatMap(({ log }) => termEndsOf(log))])
    }
    for (const member of old.map(({ id }) => this.#member(id)))
      if (!(await follow(cluster, member, this.#failovers, this.#prng))) return member
    return undefined
  }

  async #export(member: ServiceMember, afterIndex: number): Promise<Line[]> {
    const folder = { ...(await openOffline(this.#cluster, member)), kv: member.directory.kv }
    const texts: string[] = []
    const { warnings } = await exportMessagesAfter(folder, afterIndex, async (chunks) => {
      texts.push(Buffer.concat(chunks).toString())
    })
    this.#cluster.note(`member ${member.id} exports ${texts.length} after ${afterIndex}: ${warnings.join()}`)
    if (warnings.length > 0) {
      assert(
        warnings.every((text) => text.startsWith('retention')),
        'only retention limits an export',
        { warnings },
      )
      this.#cluster.tally.add('reached: export after retention')
      for (const { key, isExpired } of this.#historyOf(folder.identity.clusterId).messages)
        if (isExpired) this.#senders.owed.delete(key)
    }
    const lines = texts.map((text) => parseExportedLine(text, 'a line'))
    return lines.map((line) => ({ ...line, key: keyOf(line.stored), isExact: warnings.length === 0 }))
  }

  /** Returns the lines of the missing messages. */
  #checkExported(lines: readonly Line[]): Line[] {
    const { owed, recalled, transactions } = this.#senders
    const stored = new Set(this.#storedKeys)
    const exported = new Set<string>()
    // The standbys can hold a send of a deposed leader, whose retry the old site stored in another entry.
    const retried = this.#failovers.flatMap(({ formerClusterId, log }) =>
      this.#historyOf(this.#clusterId).keysUnknownTo(this.#historyOf(formerClusterId), log.lastIndex),
    )
    for (const { key, undecided, isExact } of lines) {
      // The successor can commit a transaction that was open at the fork too.
      const mayBeStored = !isExact || retried.includes(key) || (transactions.has(key) && !undecided)
      assert(mayBeStored || !stored.has(key), 'an exported message is missing', { key })
      this.#cluster.tally.add(
        `reached: exported ${undecided ? 'undecided' : (owed.get(key) ?? 'unacknowledged')}`,
      )
      if (undecided) continue
      assert(!exported.has(key), 'a message is exported once', { key })
      assert(!recalled.has(key) && transactions.get(key) !== false, 'no withdrawn message is exported', {
        key,
      })
      exported.add(key)
    }
    const lost = [...owed].filter(([key]) => !stored.has(key) && !exported.has(key))
    assert(lost.length === 0, 'every missing message is exported', { lost })
    return lines.filter(({ key, undecided }) => !undecided && !stored.has(key))
  }

  /** A retry would repeat the messages that the small retention has removed meanwhile, so each call sends few. */
  async #resend(lines: Line[]): Promise<void> {
    const target = { count: 2, writableCount: 2 }
    const copying = { name: TOPIC, target, savedAtMs: 0, dryRun: false, onProgress: () => undefined }
    while (lines.length > 0) {
      const some = lines.splice(0, 8)
      await this.#cluster.operator.run('produce --resend', ({ broker }) =>
        copyMissing(streamOf(some), { ...copying, leader: new TopicRestore(broker), scratch: new SimKv() }),
      )
    }
    await this.#settle()
  }

  #checkStored(): void {
    const { owed, transactions } = this.#senders
    const stored = new Set<string>()
    for (const key of this.#storedKeys) {
      assert(!stored.has(key), 'no message is stored twice', { key, sender: owed.get(key) })
      assert(transactions.get(key) !== false, 'no rolled-back message is stored', { key })
      stored.add(key)
    }
    const lost = [...owed].filter(([key]) => !stored.has(key))
    assert(lost.length === 0, 'every acknowledged message is stored', { lost })
  }

  async #settle(): Promise<void> {
    this.#senders.isSending = false
    await this.#converge(
      ({ broker: { machine } }) => machine.timers.count + machine.transactionCounts.open === 0,
    )
  }

  #converge(isDone: (service: Service) => boolean = () => true): Promise<void> {
    const cluster = this.#cluster
    const digestOf = ({ service }: ServiceMember): string =>
      JSON.stringify(service?.broker.machine.digests().applied)
    return cluster.until(
      'both sites reach the same digest',
      LIMIT_MS,
      () =>
        cluster.leaders.some(({ service }) => service !== null && isDone(service)) &&
        new Set(cluster.members.map(digestOf)).size === 1,
    )
  }

  #roundTrips(): Promise<void> {
    const { linkUs, syncUs } = this.#cluster.settings
    return this.#cluster.sleep(this.#prng.below(8 * (linkUs + syncUs) + this.#prng.pick([0, 60_000])) / 1000)
  }

  #cut(some: readonly ServiceMember[], others: readonly ServiceMember[]): void {
    for (const one of some) {
      for (const other of others.filter(({ id }) => id !== one.id)) {
        this.#cluster.links.cut(one.id, other.id)
        this.#cluster.links.cut(other.id, one.id)
      }
    }
  }

  #swapRoles(): void {
    ;[this.#active, this.#standby] = [this.#standby, this.#active]
  }

  get #clusterId(): string {
    return this.#failovers.at(-1)?.clusterId ?? this.#cluster.group
  }

  get #storedKeys(): string[] {
    return this.#historyOf(this.#clusterId).messages.map(({ key }) => key)
  }

  #historyOf(clusterId: string): History {
    return this.#histories.get(clusterId) ?? broken('a cluster id comes from a failover', { clusterId })
  }

  #member(id: number): ServiceMember {
    return this.#cluster.members[id - 1] ?? broken('the member exists', { id })
  }
}

function siteOf(id: number): string {
  return id <= FOUNDERS ? 'east' : 'west'
}

function changesOf({ changes }: Service): MemberChanges {
  return changes ?? broken('a member with a site can change the membership')
}
