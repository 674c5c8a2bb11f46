/**
 * Whole members in this process, on real directories and sockets, and on one clock that starts at a given time. The clock moves by one
 * step in each turn of the event loop at most, so a stalled process elects no leader.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, vi } from 'vitest'
import { stringify } from 'yaml'
import type { MemberStatus } from '../../../harness/clients/admin.ts'
import { type ConfigKeys, GROUP_NAME, LONG_ELECTIONS } from '../../../harness/group.ts'
import { loopbackPlace, Member } from '../../../harness/member.ts'
import { freePort } from '../../../harness/ports.ts'
import { WAIT } from '../../../harness/wait.ts'
import { callMembers } from '../../../jepsen-like/clients/admin.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { loadBrokerConfig } from '../../../src/config/config-file.ts'
import { AccessSetup } from '../../../src/member/access.ts'
import { MemberTls } from '../../../src/member/own-certificate.ts'
import { startMember } from '../../../src/member/start-member.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'

const STEP_MS = 2
/** The step while the test waits only for timers of the members. */
const HURRIED_STEP_MS = 20
export const POLL = { ...WAIT, interval: 25 }

export class ClockedGroup implements AsyncDisposable {
  /** Only their addresses, files and `admin` are used. */
  readonly members: Member[] = []
  readonly clock = new ManualClock()
  readonly #folder: string
  readonly #clusterId: string
  readonly #keys: ConfigKeys
  readonly #logger = new QuietLogger()
  readonly #failures: unknown[] = []
  readonly #running = new AsyncDisposableStack()
  #stepMs = STEP_MS

  private constructor(folder: string, clusterId: string, keys: ConfigKeys) {
    this.#folder = folder
    this.#clusterId = clusterId
    this.#keys = keys
    this.#running.use(setInterval(() => this.clock.advance(this.#stepMs), STEP_MS))
  }

  /** Writes the configurations of members whose data directories are `member-ID` in `folder`. Starts nothing. */
  static async configure(
    folder: string,
    count: number,
    clusterId: string,
    keys: ConfigKeys,
  ): Promise<ClockedGroup> {
    const group = new ClockedGroup(folder, clusterId, keys)
    for (let made = 0; made < count; made++) await group.#newMember()
    for (const member of group.members)
      group.#configure(member, { bootstrap: clusterId, members: group.members.map(entryOf) })
    return group
  }

  /** Returns the leader, once it serves at the newest level. */
  async start(nowMs: number): Promise<Member> {
    this.clock.wallOffsetMs += nowMs - this.clock.wall()
    await Promise.all(this.members.map((member) => this.#open(member)))
    await this.hurry(async () => expect((await this.#states()).map(({ role }) => role)).toContain('leader'))
    return this.converge()
  }

  /** Adds a member with an empty directory. */
  async grow(leader: Member): Promise<void> {
    const member = await this.#newMember()
    this.#configure(member, { join: this.#clusterId, members: [entryOf(member)] })
    await this.#open(member)
    const { id, endpoint: clientEndpoint, peerAddress: peerEndpoint } = member
    await callMembers(leader.endpoint, 'Add', { id, clientEndpoint, peerEndpoint })
    await this.hurry(async () => expect((await this.#states()).at(-1)?.role).toBe('follower'))
  }

  /** Waits until all members have the same state at the newest level, and returns the leader. */
  converge(): Promise<Member> {
    return this.until(async () => {
      const states = await this.#states()
      const leader = states.find(({ role }) => role === 'leader')
      const found = states.map(({ formatLevel, digests }) => [formatLevel, digests.at(-1)])
      const digest = { ...leader?.digests.at(-1), index: leader?.lastIndex }
      expect(found).toEqual(states.map(() => [NEWEST_LEVEL, digest]))
      return this.members[(leader?.id ?? 0) - 1]
    })
  }

  /** Repeats `check` until it passes. Rejects at once if a member has failed. */
  async until<T>(check: () => T | Promise<T>): Promise<T> {
    const result = await vi.waitFor(() => (this.#failures.length > 0 ? undefined : check()), POLL)
    expect(this.#failures).toEqual([])
    return result as T
  }

  /** As `until`, while the clock runs faster. */
  async hurry(check: () => unknown): Promise<void> {
    this.#stepMs = HURRIED_STEP_MS
    await this.until(check).finally(() => (this.#stepMs = STEP_MS))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stepMs = HURRIED_STEP_MS
    for (const member of this.members) member.admin.close()
    await this.#running.disposeAsync()
    expect(this.#failures).toEqual([])
  }

  #states(): Promise<MemberStatus[]> {
    return Promise.all(
      this.members.map(({ admin }) => admin.call('DescribeMember', {}) as Promise<MemberStatus>),
    )
  }

  async #newMember(): Promise<Member> {
    const id = this.members.length + 1
    const member = new Member(id, await loopbackPlace(), this.#folder, join(this.#folder, `member-${id}`))
    member.mqttEndpoint = `127.0.0.1:${await freePort()}`
    member.amqpEndpoint = `127.0.0.1:${await freePort()}`
    this.members.push(member)
    return member
  }

  #configure(member: Member, membership: ConfigKeys): void {
    const keys = {
      group: GROUP_NAME,
      id: member.id,
      data: member.dataFolder,
      raft: LONG_ELECTIONS,
      remoting: { listen: member.endpoint, vip: false },
      mqtt: { listen: member.mqttEndpoint },
      amqp: { listen: member.amqpEndpoint },
    }
    writeFileSync(member.configFile, stringify({ ...keys, ...this.#keys, ...membership }))
  }

  async #open({ configFile }: Member): Promise<void> {
    const [config, clock, logger] = [loadBrokerConfig(configFile), this.clock, this.#logger]
    const events = {
      roleChanged: () => undefined,
      setLogLevel: () => undefined,
      effectiveConfig: () => [],
      failed: (error: unknown) => void this.#failures.push(error),
    }
    const tls = await MemberTls.open(config, clock, logger)
    const member = await startMember(
      config,
      clock,
      logger,
      events,
      tls,
      new AccessSetup(config, clock, logger),
    )
    this.#running.defer(() => tls.close().then(() => member.close()))
  }
}

function entryOf({ id, endpoint, peerAddress }: Member): ConfigKeys {
  return { id, client: endpoint, peer: peerAddress }
}
