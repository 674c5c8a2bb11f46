/** A seed with two sites: switches, failovers and returns under load, each followed by a count of all messages. */
import { Prng } from '../../../../src/base/prng.ts'
import { auditMember } from '../checks/audit.ts'
import type { Cluster } from '../member/cluster.ts'
import { CatalogChanges } from './catalog-changes.ts'
import { Consumers } from './consumers.ts'
import { found } from './founding.ts'
import { type Host, otherSite, type Site } from '../member/host.ts'
import { checkCutSwitch, checkHealthy, checkOneWriter, converge, watchVoters } from './invariants.ts'
import { LostMessages } from './lost-messages.ts'
import { OfflineSteps } from './offline.ts'
import type { Disaster, SitePlan, Story } from './plan.ts'
import { Senders } from './senders.ts'
import { SiteOperator } from './site-operator.ts'
import { World } from './world.ts'

/** A switch reaches its joint configuration within this time. */
const SWITCH_MS_MAX = 3000

export class Sites {
  readonly #first: Cluster
  readonly #plan: SitePlan
  readonly #prng: Prng
  readonly #world: World
  readonly #senders: Senders
  readonly #consumers: Consumers
  readonly #steps: OfflineSteps
  readonly #operator: SiteOperator
  readonly #catalog: CatalogChanges
  readonly #lost: LostMessages
  #active: Site = 'east'

  constructor(first: Cluster, plan: SitePlan) {
    const prng = new Prng(first.settings.seed + 11)
    const world = new World(first, plan, prng.split())
    this.#first = first
    this.#plan = plan
    this.#prng = prng
    this.#world = world
    this.#senders = new Senders(world, prng.split())
    this.#consumers = new Consumers(world, prng.split(), this.#senders.addressed)
    this.#steps = new OfflineSteps(world, prng.split())
    this.#operator = new SiteOperator(world, this.#steps, prng.split())
    this.#catalog = new CatalogChanges(world, this.#operator, this.#senders, prng.split())
    this.#lost = new LostMessages(world, this.#senders, this.#operator)
  }

  async run(): Promise<void> {
    const [world, cluster] = [this.#world, this.#first]
    cluster.spawn(watchVoters(world))
    await world.during('standbys added', async () => {
      await found(world, this.#operator)
      if (world.has('topicRestore')) await this.#catalog.backUp()
      await this.#consumers.start()
    })
    this.#senders.start()
    if (world.has('breaks')) cluster.spawn(this.#breakConnections())
    for (const story of this.#plan.stories) {
      await this.#catalog.prepare(this.#active)
      await converge(world)
      this.#senders.isSending = true
      await cluster.sleep(this.#prng.below(2000))
      await world.during(`site ${story}`, () => this.#tell(story))
      await this.#lost.checkStored()
    }
    await this.#consumers.drain(await this.#lost.stored())
    await checkHealthy(world, this.#operator.workstation)
    for (const { cluster: own, member } of world.deployed()) await auditMember(own, member, Infinity)
  }

  async #breakConnections(): Promise<void> {
    // Its own numbers keep the course of the stories independent of their duration.
    const prng = new Prng(this.#first.settings.seed + 12)
    for (;;) {
      await this.#first.sleep(prng.below(1000))
      if (!this.#first.isFaultFreeSince(this.#first.nowMs + 1) && this.#senders.isSending)
        this.#world.network.breakAny()
    }
  }

  async #tell(story: Story): Promise<void> {
    if (story === 'switch') await this.#switch()
    else if (story === 'switchCut') await this.#cutSwitch()
    else await this.#survive(story)
  }

  async #switch(): Promise<void> {
    const standbys = this.#world.deployed(undefined, otherSite(this.#active))
    await this.#lag(standbys.filter(() => this.#prng.chance(0.3)))
    this.#world.heal()
    this.#active = otherSite(this.#active)
    await Promise.all([this.#operator.activate(this.#active), this.#disturb(), this.#disturb()])
    await this.#settle()
  }

  async #cutSwitch(): Promise<void> {
    const world = this.#world
    await this.#beginSwitch()
    world.areSitesCut = true
    if (this.#prng.chance(0.7)) await checkCutSwitch(world, this.#operator.workstation, this.#active)
    else await this.#first.sleep(this.#prng.below(2000))
    world.areSitesCut = false
    if (this.#prng.chance(0.5)) this.#active = otherSite(this.#active)
    await this.#operator.activate(this.#active)
    await this.#settle()
  }

  /** Resolves at about the time when one group appends its joint configuration. The command gets no further. */
  async #beginSwitch(): Promise<void> {
    const [world, cluster] = [this.#world, this.#first]
    const site = otherSite(this.#active)
    const groups = world.groups.slice(0, this.#prng.below(world.groups.length) + 1)
    let leader: Host | undefined
    let switching: Promise<unknown> = Promise.resolve()
    for (const group of groups) {
      await switching
      leader = world.leaderOf(group)
      cluster.note(`operator: site switch --to ${site} of ${group.group}`)
      switching = world.call(group, undefined, async ({ parts }) => parts?.changes.switchSite(site), 1)
    }
    const isJoint = (): boolean =>
      leader?.parts?.members.inLog.some(({ role }) => role === 'leaving') !== false
    for (const endMs = cluster.nowMs + SWITCH_MS_MAX; !isJoint() && cluster.nowMs < endMs;)
      await cluster.sleep(Math.max(0.2, cluster.settings.linkUs / 4000))
    if (this.#prng.chance(0.7)) await this.#roundTrips()
  }

  async #survive(disaster: Disaster): Promise<void> {
    const [world, prng] = [this.#world, this.#prng]
    const former = this.#active
    await (disaster === 'lostInSwitch' ? this.#beginSwitch() : this.#fallBehind())
    world.areSitesCut = true
    world.heal()
    // Two sites that have removed each other never meet again.
    const removing = prng.pick<Site | undefined>([former, former, otherSite(former), undefined])
    if (disaster !== 'lostInSwitch') await this.#changeMembers(former, removing)
    const isFormerFirst = ['lostInSwitch', 'bothSites'].includes(disaster) && prng.chance(0.3)
    const count = ['failover', 'lostInSwitch'].includes(disaster) ? 1 : prng.pick([2, 2, 2, 2, 3])
    for (let done = 0; done < count; done++) {
      const to = done === 0 && isFormerFirst ? former : otherSite(this.#active)
      if (done > 0 && disaster === 'failBack') await this.#meet()
      await this.#failOver(to, disaster === 'unheard' || (disaster !== 'bothSites' && prng.chance(0.6)))
      await this.#changeMembers(to, removing)
      if (prng.chance(0.3)) await this.#catalog.restore()
      await this.#load()
    }
    if (prng.chance(0.7)) await this.#meet()
    await this.#return()
  }

  /** Each group has its own recovery point. */
  async #fallBehind(): Promise<void> {
    const [world, prng] = [this.#world, this.#prng]
    const standbySite = otherSite(this.#active)
    const leader = world.leaderOf(prng.pick(world.groups))
    if (leader !== undefined && world.has('partition') && prng.chance(0.3)) {
      // The standbys get entries from a leader that the other voters replace.
      const others = world.deployed(leader.cluster, this.#active).filter((host) => host !== leader)
      world.cut(others, [leader, ...world.deployed(leader.cluster, standbySite)])
      return this.#first.sleep(prng.below(3000))
    }
    const lagging = prng.pick([world.groups, world.groups.slice(0, 1), world.groups.slice(-1)])
    await this.#lag(lagging.flatMap((cluster) => world.deployed(cluster, standbySite)))
    await this.#catalog.change(this.#active)
    await this.#first.sleep(prng.below(1000))
  }

  async #failOver(to: Site, losesOther: boolean): Promise<void> {
    const [world, prng] = [this.#world, this.#prng]
    world.areSitesCut = true
    if (losesOther) for (const host of world.deployed(undefined, otherSite(to))) host.powerOff()
    for (const host of world.deployed(undefined, to)) host.powerOn()
    const candidates = world.deployed(prng.pick(world.groups), to)
    if (world.has('crash') && candidates.length > 2 && prng.chance(0.3)) prng.pick(candidates).powerOff()
    await this.#operator.failOver(to)
    this.#active = to
  }

  /** Adds a voter at `site`, which both branches give the same id, and removes the absent standbys. */
  async #changeMembers(site: Site, removing: Site | undefined): Promise<void> {
    const [world, prng] = [this.#world, this.#prng]
    if (!world.has('memberChanges')) return
    const cluster = world.first
    const isQuiet = world.deployed(cluster, site).every(({ member }) => member.isUp)
    await cluster.sleep(1000)
    const leader = world.deployed(cluster, site).find(({ isLeading }) => isLeading)
    if (leader === undefined || !isQuiet) return
    const spare = world.hosts.find(
      (host) => host.cluster === cluster && host.site === site && !host.isDeployed,
    )
    if (spare !== undefined && prng.chance(0.8)) {
      cluster.tally.add('fault: member added on a branch')
      await this.#operator.add(leader, spare, false)
      await cluster.until(
        'a new member votes',
        60_000,
        () =>
          spare.parts?.members.inLog.every(({ role, goal }) => role !== 'leaving' && goal !== 'voter') ===
            true && spare.parts.members.inLog.some(({ id }) => id === spare.id),
      )
    }
    if (site !== removing) return
    for (const { id } of leader.parts?.members.inLog.filter((one) => one.site !== site) ?? []) {
      cluster.tally.add('fault: standby removed on a branch')
      await this.#operator.remove(leader, id)
    }
  }

  /** Both sites run, and can talk. */
  async #meet(): Promise<void> {
    this.#reconnect()
    await checkOneWriter(this.#world, this.#operator.workstation, this.#active)
  }

  #reconnect(): void {
    this.#first.note('the sites can talk')
    this.#world.areSitesCut = false
    for (const host of this.#world.deployed()) host.powerOn()
  }

  async #return(): Promise<void> {
    const operator = this.#operator
    this.#reconnect()
    await operator.returnSite(this.#lost.directory)
    await operator.deploy(this.#active)
    await this.#disturb()
    await operator.activate(this.#active)
    await this.#settle()
    await this.#lost.checkAndResend(this.#steps.inexact)
    this.#steps.inexact.clear()
    await this.#settle()
  }

  /** Crashes or isolates a member, often a leader, within the next few round trips. */
  async #disturb(): Promise<void> {
    const [world, cluster, prng] = [this.#world, this.#first, this.#prng]
    await this.#roundTrips()
    const host =
      (prng.chance(0.5) ? world.leaderOf(prng.pick(world.groups)) : undefined) ?? prng.pick(world.deployed())
    const fault = prng.pick(['crash', 'partition'] as const)
    if (!world.has(fault)) return
    cluster.note(`${fault} of ${host.name}`)
    if (fault === 'partition') world.cut([host], world.hosts)
    else if (prng.chance(0.5)) host.powerOff()
    else host.member.stop(false)
    await cluster.sleep(prng.below(3000))
    world.heal()
    host.powerOn()
  }

  /** Cuts standbys off one after another, so that their logs end at different entries. */
  async #lag(hosts: readonly Host[]): Promise<void> {
    for (const host of hosts) {
      this.#first.note(`${host.name} lags`)
      this.#world.cut([host], this.#world.deployed(undefined, this.#active))
      await this.#load(hosts.length)
    }
  }

  /** `share` divides the time among several calls. */
  async #load(share = 1): Promise<void> {
    const [world, prng] = [this.#world, this.#prng]
    this.#senders.isFlooding = world.has('outage') && prng.chance(0.5)
    await this.#first.sleep(prng.below(this.#senders.isFlooding ? 8000 : 3000, 500) / share)
    this.#senders.isFlooding = false
  }

  async #settle(): Promise<void> {
    this.#senders.isSending = false
    await converge(this.#world)
  }

  async #roundTrips(): Promise<void> {
    const { linkUs, syncUs } = this.#first.settings
    await this.#first.sleep(this.#prng.below(4 * (linkUs + syncUs) + this.#prng.pick([0, 60_000])) / 1000)
  }
}
