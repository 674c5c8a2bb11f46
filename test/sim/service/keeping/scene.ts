/** The actions of clients, the operator and time in the keeping ring. Each reports to the oracle what it has observed. */
import { assert, broken } from '../../../../src/base/assert.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { CreateSubscriptionResponse } from '../../../../src/rpc/generated/admin-types.ts'
import type { BrokerGroupList } from '../../../../src/rpc/generated/cluster-types.ts'
import type { Cluster } from '../member/cluster.ts'
import { plainMessage } from '../conditions/new-messages.ts'
import { sendTo } from '../clients/messages.ts'
import { Workstation } from '../sites/workstation.ts'
import { Group } from '../year/group.ts'
import { DAY_MS } from '../year/plan.ts'
import {
  INVISIBLE_MS,
  QUEUE_COUNT,
  type Reader,
  seekToEnd,
  storedKeys,
  type Visit,
  VISITS,
} from './consumers.ts'
import { type Filter, KeepingOracle } from './oracle.ts'

/** A topic that keeps nothing. Its messages close the newest segment, which retention never deletes. */
const FILLER = 'filler'
const FILLER_BYTES = 70_000
const EMPTY_POLLS_MAX = 4
const ROUNDING_MS = 3
const RETRY_MS = 300
const LIMIT_MS = 60_000
/** The broker groups reconnect, and each runs a retention round. */
const CATCH_UP_MS = 25_000
/** A leader ends the filters of stopped consumers in rounds. */
const FILTER_ROUND_MS = 5_000
/** The manual's longest time for which a silent consumer counts, plus a round in each of two broker groups. */
const FORMER_FILTER_MS = 90_000 + 2 * FILTER_ROUND_MS
/** The manual's longest time for which the filters of a broker group count in another that cannot reach it. */
const UNREACHED_FILTER_MS = 600_000

export class Scene {
  readonly cluster: Cluster
  readonly first: Group
  readonly groups: readonly Group[]
  readonly topics = new Set<KeepingOracle>()
  readonly readers = new Set<Reader>()
  /** The broker groups that run. */
  running: readonly Group[]
  /** Whether all broker groups run and reach each other. */
  isWhole = true
  /** The readers that have messages whose invisible time has not ended. */
  readonly #holding = new Set<Reader>()
  /** The readers for which a leader may count another filter as running, which delays them at a message that it matches. */
  readonly #mayStall = new Set<Reader>()

  constructor(cluster: Cluster, prng: Prng) {
    this.cluster = cluster
    this.first = new Group(cluster, prng.split())
    const { world } = this.first
    this.groups = [this.first, ...world.groups.slice(1).map((other) => new Group(other, prng.split(), world))]
    this.running = this.groups
  }

  async found(level: number): Promise<void> {
    await Promise.all(this.groups.map((group) => group.found(level)))
    if (this.groups.length > 1) await new Workstation(this.first.world).join('east')
    await this.#admin('CreateTopic', { name: FILLER, queueCount: 1 })
  }

  async createTopic(name: string): Promise<KeepingOracle> {
    await this.#createKeepingTopic(name)
    const topic = new KeepingOracle(name)
    this.topics.add(topic)
    return topic
  }

  async recreateTopic(topic: KeepingOracle): Promise<void> {
    await this.#admin('DeleteTopic', { name: topic.name })
    await this.#createKeepingTopic(topic.name)
    topic.recreated()
  }

  async createGroup(name: string, settings: Partial<Reader> = {}): Promise<Reader> {
    const { protocol = 'receive', filter = '*', start = 'default' } = settings
    this.cluster.note(`${name} will use ${protocol} with the filter ${filter}`)
    await this.#admin('CreateGroup', { name, start, attemptsMax: 1000 })
    const reader = { name, protocol, filter, start, createdMs: await this.#timeBetweenSends() }
    this.readers.add(reader)
    return reader
  }

  async deleteGroup(reader: Reader): Promise<void> {
    await this.#admin('DeleteGroup', { name: reader.name })
    this.readers.delete(reader)
    for (const topic of this.topics) topic.unsubscribed(reader.name)
  }

  /** As `subscription create`. A start at a `time` is a day ago. */
  async declare(
    reader: Reader,
    topic: KeepingOracle,
    at: Group,
    start: Reader['start'] | 'time',
  ): Promise<void> {
    const startTimeMs = start === 'time' ? at.wallMs - DAY_MS : 0
    const request = { group: reader.name, topic: topic.name, start, startTimeMs }
    for (const endMs = this.cluster.nowMs + LIMIT_MS; ; await this.cluster.sleep(RETRY_MS)) {
      const { coverage } = await at.rpc<CreateSubscriptionResponse>('Admin', 'CreateSubscription', request)
      if (!this.isWhole || (coverage?.warnings ?? []).length === 0) break
      assert(this.cluster.nowMs < endMs, 'a declaration reaches all broker groups', { coverage })
    }
    const starts = {
      default: startMsOf(reader),
      earliest: 0,
      latest: await this.#timeBetweenSends(),
      time: startTimeMs,
    }
    // A gRPC client that pulls skips what precedes its own start.
    const startMs = Math.max(starts[start], reader.protocol === 'pull' ? starts.default : 0)
    topic.subscribed(reader.name, at.cluster.group, reader.filter, startMs)
    if (!this.isWhole && starts[start] < starts.default)
      topic.declaredApart(reader.name, at.cluster.group, starts.default)
  }

  async unsubscribe({ name: group }: Reader, topic: KeepingOracle): Promise<void> {
    const request = { group, topic: topic.name }
    await this.#untilConnected()
    await this.#admin('DeleteSubscription', request)
    topic.unsubscribed(group)
  }

  async send(topic: KeepingOracle, at: Group, count: number, queueId = 0): Promise<void> {
    const [sentMs, brokerGroup] = [at.wallMs, at.cluster.group]
    const keys = await this.#store(at, topic.name, queueId, count)
    this.cluster.note(`sent to ${topic.name} in ${brokerGroup}, queue ${queueId}: ${keys.join(' ')}`)
    for (const key of keys) topic.sent({ key, brokerGroup, sentMs })
  }

  /** Polls once, and returns the number of messages. */
  async poll(reader: Reader, topic: KeepingOracle, at: Group, options: Partial<Visit> = {}): Promise<number> {
    const visit = {
      at,
      reader,
      topic: topic.name,
      messagesMax: 32,
      acknowledges: true,
      waitMs: 0,
      ...options,
    }
    const { name, protocol, filter } = reader
    const keys = await VISITS[protocol](visit)
    const verb = visit.acknowledges ? 'consumes' : 'holds'
    this.cluster.note(`${name} ${verb} from ${topic.name} in ${at.cluster.group}: ${keys.join(' ')}`)
    topic.subscribed(name, at.cluster.group, filter, startMsOf(reader))
    for (const key of keys) topic.delivered(name, key)
    if (visit.acknowledges) for (const key of keys) topic.consumed(name, key)
    else this.#holding.add(reader)
    return keys.length
  }

  /** Consumes until nothing is left, which must include all that the reader is owed. */
  async drain(reader: Reader, topic: KeepingOracle, groups = this.running): Promise<void> {
    if (this.#holding.has(reader)) await this.skip(2 * INVISIBLE_MS)
    for (const at of groups) {
      const brokerGroup = at.cluster.group
      this.cluster.tally.add('reached: kept message drained', topic.owedTo(reader.name, brokerGroup).length)
      let mayStall = this.#mayStall.has(reader)
      if (mayStall && !this.isWhole) await this.skip(UNREACHED_FILTER_MS)
      const endMs = this.cluster.nowMs + (mayStall ? FORMER_FILTER_MS : 0)
      for (let emptyPolls = 0; emptyPolls < EMPTY_POLLS_MAX;) {
        if ((await this.poll(reader, topic, at, { waitMs: emptyPolls * 300 })) > 0) continue
        if (topic.owedTo(reader.name, brokerGroup).length > 0) {
          if (this.cluster.nowMs < endMs) await this.cluster.sleep(FILTER_ROUND_MS)
          else emptyPolls++
          continue
        }
        if (!mayStall || !topic.mayAwait(reader.name, brokerGroup)) break
        // A message that is not owed can also wait behind one that only the former filter matches.
        await this.skip(FORMER_FILTER_MS)
        await this.cluster.sleep(2 * FILTER_ROUND_MS)
        mayStall = false
      }
      topic.drained(reader.name, brokerGroup)
    }
  }

  changeFilter(reader: Reader, filter: Filter): void {
    this.cluster.note(`${reader.name} changes its filter to ${filter}`)
    if (reader.filter !== filter) this.#mayStall.add(reader)
    reader.filter = filter
    for (const topic of this.topics) topic.filterChanged(reader.name, filter)
  }

  /** A pulling client seeks to the end, unless the offset fence would refuse that. Otherwise the operator resets the group. */
  async skipBacklog(reader: Reader, topic: KeepingOracle, at: Group): Promise<void> {
    const [{ name: group, protocol }, brokerGroup] = [reader, at.cluster.group]
    this.cluster.note(`${group} skips ${topic.name} in ${brokerGroup}`)
    if ((protocol === 'pull' || protocol === 'classic') && !topic.isRecreated) {
      await seekToEnd(at, reader, topic.name)
      return topic.sought(group, brokerGroup)
    }
    await at.rpc('Admin', 'ResetOffsets', {
      group,
      topic: topic.name,
      to: 'latest',
      brokerGroups: [brokerGroup],
    })
    topic.skipped(group, brokerGroup)
  }

  /** Looks at a topic as the CLI, the console and `mqadmin` do. The oracle is not told. */
  async peek({ name }: KeepingOracle, at: Group): Promise<void> {
    await at.rpc('Query', 'BrowseMessages', {
      topic: name,
      messagesMax: 32,
      withBody: true,
      brokerGroups: [at.cluster.group],
    })
    await storedKeys(at, name)
  }

  async skip(ms: number): Promise<void> {
    this.cluster.note(`${ms} ms pass`)
    await (this.running[0] ?? broken('a broker group runs')).skip(ms, true)
    await Promise.all(this.running.map((group) => group.untilCurrent()))
    // Invisible times pause in a broker group that is down.
    if (ms > INVISIBLE_MS && this.running.length === this.groups.length) this.#holding.clear()
  }

  /** Lets the retention time pass, and retention delete the log that had all messages so far. */
  async expire(): Promise<void> {
    for (let count = 0; count < 2; count++)
      await Promise.all(this.running.map((at) => this.#store(at, FILLER, 0, 1, FILLER_BYTES)))
    await this.skip(4 * DAY_MS)
    await this.retain()
  }

  async retain(): Promise<void> {
    this.cluster.note('retention runs')
    await Promise.all(this.running.map((group) => group.retain()))
  }

  /** Lets all messages expire, and requires that those without a reason to stay are deleted. */
  async checkDeleted(): Promise<void> {
    for (let rounds = 1; ; rounds++) {
      await this.expire()
      const needless: string[] = []
      for (const topic of this.topics)
        for (const at of this.groups)
          needless.push(...(await storedKeys(at, topic.name)).flatMap((keys) => topic.needless(keys)))
      if (needless.length === 0) return
      assert(rounds < 5, 'a message that is owed to no subscription is deleted', { needless })
      await this.cluster.sleep(rounds * rounds * 500)
    }
  }

  /** Runs `work` while all members of one broker group are down. */
  outage(down: Group, work: () => Promise<void>): Promise<void> {
    return this.#apart('outage', async () => {
      this.cluster.note(`${down.cluster.group} is down`)
      this.running = this.groups.filter((group) => group !== down)
      for (const { member } of down.hosts) member.stop(false)
      await work()
      for (const host of down.hosts) host.start()
      await down.converge()
      await down.untilCurrent()
      this.running = this.groups
    })
  }

  /** Runs `work` while clients reach both broker groups, which do not reach each other. */
  partition(work: () => Promise<void>): Promise<void> {
    const { world, hosts } = this.first
    return this.#apart('partition', async () => {
      world.cut(
        hosts,
        world.hosts.filter((host) => !hosts.includes(host)),
      )
      await work()
      world.heal()
    })
  }

  /** Lets the broker groups copy the declarations that they have missed. */
  async catchUp(): Promise<void> {
    if (![...this.topics].some(({ hasDeferred }) => hasDeferred)) return
    await this.cluster.sleep(CATCH_UP_MS)
    for (const topic of this.topics) topic.caughtUp()
  }

  /** A deletion that misses a broker group succeeds, but spares a creation that only that group knows. */
  async #untilConnected(): Promise<void> {
    for (
      const endMs = this.cluster.nowMs + LIMIT_MS;
      this.groups.length > 1;
      await this.cluster.sleep(RETRY_MS)
    ) {
      const lists = await Promise.all(this.groups.map((at) => at.rpc<BrokerGroupList>('Cluster', 'List', {})))
      if (lists.every(({ groups }) => groups.every(({ error }) => error === ''))) return
      assert(this.cluster.nowMs < endMs, 'the broker groups reconnect')
    }
  }

  /** No message has this time, so rounding cannot put one on the wrong side of a start. */
  async #timeBetweenSends(): Promise<number> {
    await this.cluster.sleep(ROUNDING_MS)
    const { wallMs } = this.first
    await this.cluster.sleep(ROUNDING_MS)
    return wallMs
  }

  async #createKeepingTopic(name: string): Promise<void> {
    await this.#admin('CreateTopic', { name, queueCount: QUEUE_COUNT })
    await this.#admin('UpdateTopic', { name, keepUnconsumed: true })
  }

  async #apart(fault: string, run: () => Promise<void>): Promise<void> {
    const { isWhole } = this
    this.isWhole = false
    await this.first.world.during(fault, run)
    this.isWhole = isWhole
    if (isWhole) await this.catchUp()
  }

  async #store(at: Group, topic: string, queueId: number, length: number, bodyBytes = 10): Promise<string[]> {
    const messages = Array.from({ length }, () => ({
      ...plainMessage(this.cluster.accounts.newKey()),
      bodyBytes,
    }))
    const send = {
      protocol: 'classic',
      topic,
      queueId,
      requestKey: at.cluster.newRequestKey(),
      messages,
    } as const
    await at.call(`send to ${topic}`, ({ broker }) => sendTo(broker, send))
    return messages.map(({ key }) => key)
  }

  /** Repeats a command while the broker groups reconnect after a fault. */
  async #admin(name: string, request: object): Promise<void> {
    const { cluster } = this
    const endMs = cluster.nowMs + LIMIT_MS
    for (;;) {
      try {
        return await this.first.rpc('Admin', name, request)
      } catch (error) {
        const code = error instanceof BrokerError ? error.code : undefined
        if (code !== 'INCOMPLETE' || cluster.nowMs > endMs) throw error
      }
      await cluster.sleep(RETRY_MS)
    }
  }
}

/** A first use is owed all that is kept, or with `latest` what was sent since the group's creation. */
function startMsOf({ start, createdMs }: Reader): number {
  return start === 'latest' ? createdMs : 0
}
