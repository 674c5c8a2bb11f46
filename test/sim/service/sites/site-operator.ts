/** Runs the production `site switch`, `site failover` and `site return`, and changes members as `deploy` does. */
import { assert, broken, InvariantError } from '../../../../src/base/assert.ts'
import { nodeId } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { failOver } from '../../../../src/ops/sites/fail-over.ts'
import { returnSite } from '../../../../src/ops/sites/return-site.ts'
import type { SiteMember, SiteMembers } from '../../../../src/ops/sites/site-members.ts'
import { switchSite } from '../../../../src/ops/sites/switch-site.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Host, Site } from '../member/host.ts'
import type { OfflineSteps } from './offline.ts'
import { Workstation } from './workstation.ts'
import type { World } from './world.ts'

export const LIMIT_MS = 60_000
/** The power cuts during one command and its repeats. */
const CRASHES_MAX = 2

export class SiteOperator {
  readonly workstation: Workstation
  readonly #world: World
  readonly #first: Cluster
  readonly #steps: OfflineSteps
  readonly #prng: Prng

  constructor(world: World, steps: OfflineSteps, prng: Prng) {
    this.workstation = new Workstation(world)
    this.#world = world
    this.#first = world.first
    this.#steps = steps
    this.#prng = prng
  }

  /** Repeats a command until it succeeds. */
  async insist<T>(command: string, run: () => Promise<T>): Promise<T> {
    const cluster = this.#first
    const endMs = cluster.nowMs + LIMIT_MS
    cluster.note(`operator: ${command}`)
    for (;;) {
      const result = await run().then((value) => ({ value }), refusalOf)
      if (typeof result !== 'string') return result.value
      assert(cluster.nowMs < endMs, 'an operator’s command succeeds', { command, refusal: result })
      await cluster.sleep(300)
    }
  }

  /** One run of `site switch`. */
  async switchOnce(site: Site): Promise<void> {
    const { workstation } = this
    const addresses = this.#world.deployed().map(({ client }) => client)
    const ports = { open: workstation.open.bind(workstation), clock: this.#first.clock }
    for await (const { group } of switchSite(site, addresses, ports))
      this.#first.note(`${group} is active at ${site}`)
  }

  /** Repeats `site switch` until exactly the members of `site` vote. */
  async activate(site: Site): Promise<void> {
    const world = this.#world
    await this.insist(`site switch --to ${site}`, () => this.switchOnce(site))
    await this.#first.until('exactly the active site votes', LIMIT_MS, () =>
      world.groups.every((cluster) => {
        const members = world.leaderOf(cluster)?.parts?.members.inLog
        return members?.every((one) => one.role === (one.site === site ? 'voter' : 'learner')) === true
      }),
    )
  }

  /** As `site failover --accept-data-loss --allow-minority`, which ends with the rejoin. */
  async failOver(to: Site): Promise<void> {
    const [world, cluster] = [this.#world, this.#first]
    this.workstation.site = to
    world.isFailingOver = true
    await this.#untilUninterrupted(`site failover --to ${to}`, async (members) => {
      const { done } = await failOver(hurried(members), { to, acceptDataLoss: true, allowMinority: true })
      return done
    })
    const leaderAt = (group: Cluster): Host | undefined =>
      world.deployed(group, to).find(({ isLeading }) => isLeading)
    await cluster.until('the surviving site elects a leader', LIMIT_MS, () => world.groups.every(leaderAt))
    const latest = new Map(world.groups.map((group) => [group, leaderAt(group)?.member.clusterId ?? '']))
    if (world.groups.length > 1) {
      const { changes, warnings } = await this.insist('cluster join', () => this.workstation.join(to))
      for (const line of [...changes, ...warnings]) this.#report(line)
    }
    world.latest = latest
    world.isFailingOver = false
  }

  /** `output` is a real directory. */
  returnSite(output: string): Promise<void> {
    return this.#untilUninterrupted('site return', async (members) => {
      const absent = (await returnSite(members, { output })).flatMap((group) => group.absent)
      if (absent.length > 0)
        throw new BrokerError('INCOMPLETE', absent.map(({ reason }) => reason).join('\n'))
      return true
    })
  }

  /** Gives a new member to each host whose member the surviving cluster does not list. */
  async deploy(active: Site): Promise<void> {
    const world = this.#world
    for (const host of world.deployed()) {
      await this.#first.until(
        'the group has a leader',
        LIMIT_MS,
        () => world.leaderOf(host.cluster) !== undefined,
      )
      const leader = world.leaderOf(host.cluster) ?? broken('the group has a leader')
      const listed = leader.parts?.members.inLog.find(({ peer }) => peer === host.peer)
      if (listed?.id === host.id && listed.folderId === host.folderId) continue
      this.#first.tally.add('reached: new member after a return')
      if (listed !== undefined) await this.remove(leader, listed.id)
      host.empty()
      await this.add(leader, host, host.site !== active)
    }
  }

  /** Adds a member on the empty `host` to the branch of `leader`, under the next free id. */
  async add(leader: Host, host: Host, standby: boolean): Promise<void> {
    const id = nodeId((leader.parts?.members.highestId ?? broken('the leader runs')) + 1)
    await host.install(id, leader.member.clusterId, [])
    host.start()
    const request = { id, peerEndpoint: host.peer, clientEndpoint: host.client, site: host.site, standby }
    await this.change(leader, 'Add', request)
  }

  remove(leader: Host, id: number): Promise<void> {
    return this.change(leader, 'Remove', { id })
  }

  /** Changes the members of the branch of `leader`. */
  async change(leader: Host, name: string, request: { readonly id: number }): Promise<void> {
    const { workstation } = this
    const hosts = [leader, ...this.#world.deployed(leader.cluster, leader.site)]
    await this.insist(`member ${name} ${request.id} at ${leader.name}`, () => {
      workstation.site = leader.site
      return workstation.call(hosts, 'Members', name, request)
    })
  }

  /** A command may fail only because a host lost power. Time stands still while the command waits for real files. */
  async #untilUninterrupted(command: string, run: (members: SiteMembers) => Promise<boolean>): Promise<void> {
    const [cluster, steps] = [this.#first, this.#steps]
    steps.crashesLeft = this.#world.has('powerCut') ? CRASHES_MAX : 0
    for (;;) {
      const { crashCount } = steps
      cluster.note(`operator: ${command}`)
      const result = await cluster.scheduler.paused(() => run(this.#siteMembers())).catch(refusalOf)
      if (result === true) return
      assert(steps.crashCount > crashCount, 'an uninterrupted command succeeds', { command, result })
      for (const host of this.#world.deployed()) if (this.#prng.chance(0.4)) host.start()
      await cluster.sleep(this.#prng.below(1500))
    }
  }

  #siteMembers(): SiteMembers {
    const { workstation } = this
    const { scheduler, clock } = this.#first
    const hosts = this.#world.deployed()
    const siteOf = (endpoint: string): string =>
      hosts.find(({ client }) => client === endpoint)?.site ?? endpoint
    return {
      members: hosts.map((host) => this.#siteMember(host)),
      leaderSites: async () => {
        const verdicts = await scheduler.resumed(() => workstation.status())
        return new Map(
          verdicts.flatMap(({ group, members }) =>
            members.flatMap(({ status, endpoint }) =>
              status?.role === 'leader' ? [[group, siteOf(endpoint)]] : [],
            ),
          ),
        )
      },
      answers: async () =>
        hosts.map((host) => ({
          group: host.cluster.group,
          site: host.site,
          clusterId: workstation.reaches(host) && host.member.isUp ? host.member.clusterId : undefined,
        })),
      report: (line) => this.#report(line),
      clock: {
        mono: () => clock.mono(),
        wall: () => clock.wall(),
        timer: (ms, run) => {
          void scheduler.resumed(() => this.#first.sleep(ms)).then(run)
          return () => broken('no command cancels a timer')
        },
      },
    }
  }

  #siteMember(host: Host): SiteMember {
    const { scheduler } = this.#first
    const overSsh = <T>(run: () => T | Promise<T>): Promise<T> =>
      scheduler.resumed(async () => {
        await this.#first.sleep(this.#prng.below(50, 1))
        if (!this.workstation.reaches(host))
          throw new BrokerError('INCOMPLETE', `${host.name} does not answer`)
        try {
          return await run()
        } catch (error) {
          // The command takes any error for an absent member.
          if (error instanceof InvariantError || !(error instanceof BrokerError)) scheduler.fail(error)
          throw error
        }
      })
    return {
      group: host.cluster.group,
      host: host.name,
      site: host.site,
      isEmpty: host.folderId === '',
      stop: () => overSsh(() => host.member.stop(false)),
      start: () => overSsh(() => host.start()),
      run: (words, streams) => overSsh(() => this.#steps.run(host, words, streams?.input, streams?.output)),
    }
  }

  /** Paths and epochs are random, and would change the hash of the trace. */
  #report(line: string): void {
    this.#first.note(`  ${line.replaceAll(/\S*\.jsonl|-[0-9a-f]{8}\b/g, '').split('\n')[0]}`)
  }
}

/** Shortens the wait for a leader of the lost site, during which little happens. */
function hurried(members: SiteMembers): SiteMembers {
  const { clock } = members
  return { ...members, clock: { ...clock, mono: () => 5 * clock.mono() } }
}

function refusalOf(error: unknown): string {
  if (!(error instanceof BrokerError)) throw error
  return error.message
}
