/** The monitors of whole groups on a simulated network: status, history and events from any member. */
import { describe, expect, test } from 'vitest'
import { Journal } from '../../../src/health/monitor/journal.ts'
import { frameBodyOf, frameKindOf } from '../../../src/routing/calls/envelope.ts'
import { COPY_INTERVAL_MS, FRESH_MS, Monitor } from '../../../src/health/monitor/monitor.ts'
import type { KnownMember } from '../../../src/health/monitor/status-collector.ts'
import { judgeCluster } from '../../../src/health/status/cluster/cluster-verdict.ts'
import { sentenceFields } from '../../../src/health/status/member/member-problems.ts'
import { ASK_MS_MAX, gather } from '../../../src/health/status/status-gather.ts'
import { visibleStatus } from '../../../src/health/status/member/status-visibility.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { Clock } from '../../../src/base/ports.ts'
import { Aborter } from '../../../src/base/signal.ts'
import { millis } from '../../../src/base/brand.ts'
import type { Calls } from '../../../src/routing/calls/calls.ts'
import type { MemberStatus, TopicPlacementSummary } from '../../../src/rpc/generated/admin-types.ts'
import type { ClusterStatus } from '../../../src/rpc/generated/monitor-types.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { state } from '../../cli/made-up.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { type Frame, testCalls } from '../../support/simulated/test-calls.ts'

const codec = codecOf<MemberStatus>('dledger.v1.MemberStatus')
const ALL_EVENTS = { sinceMs: 0, limit: 0 }

interface Node extends KnownMember {
  status: MemberStatus
  journal: Journal
  readonly monitor: Monitor
  readonly clock: Clock
  readonly calls: Calls
  condition: 'up' | 'dead' | 'paused' | 'garbled'
  catalogTag: string
  skewMs: number
}

class Network {
  readonly clock = new ManualClock()
  readonly nodes: Node[] = []
  /** `FROM>TO`, by endpoint. */
  readonly cut = new Set<string>()
  readonly calls: { kind: number; replyBytes: number }[] = []

  constructor(statuses: readonly MemberStatus[] = [1, 2, 3].map((id) => state(id))) {
    const places = statuses.map(({ group, id, members }) => ({
      group,
      id,
      endpoint: members.find((member) => member.id === id)?.clientEndpoint ?? '',
    }))
    for (const [at, self] of places.entries()) {
      const clock: Clock = {
        mono: () => this.clock.mono(),
        wall: () => millis(this.clock.wall() + (this.nodes[at]?.skewMs ?? 0)),
        sleep: (ms, signal) => this.clock.sleep(ms, signal),
        timer: (ms, run) => this.clock.timer(ms, run),
      }
      const calls = testCalls({ ...self, clock, route: (frame) => this.#call(self, frame) })
      const monitor = new Monitor({
        members: () => ({ self, others: places.filter((place) => place !== self) }),
        links: { ownGroup: self.group, calls },
        status: {
          encoded: (withLists) => {
            const { status } = node
            const catalog = status.catalog && { ...status.catalog, topics: [], consumerGroups: [] }
            return codec.encode(withLists ? status : { ...status, catalog })
          },
          decode: codec.decode,
          catalogTag: () => node.catalogTag,
        },
        journal: { after: (cursor) => node.journal.after(cursor) },
        consoleUrl: () => (self.id === 3 ? 'not a URL' : `https://vm${self.id}:5557`),
        clock,
      })
      const journal = new Journal('first', clock)
      const status = statuses[at] as MemberStatus
      const node: Node = {
        ...self,
        status,
        journal,
        monitor,
        clock,
        calls,
        condition: 'up',
        catalogTag: '0',
        skewMs: 0,
      }
      this.nodes.push(node)
    }
  }

  /** Counted from 1. */
  node(place: number): Node {
    return this.nodes[place - 1] as Node
  }

  async describeAt(endpoint: string): Promise<MemberStatus> {
    return this.nodes.find((node) => node.endpoint === endpoint)?.status ?? expect.fail(endpoint)
  }

  status(place: number): Promise<ClusterStatus> {
    this.clock.advance(FRESH_MS)
    return this.node(place).monitor.status((status) => status)
  }

  /** Lets an interval pass, in which the given members sample these rates. */
  sample(rates: Readonly<Record<number, number>>): void {
    this.clock.advance(5_000)
    for (const [place, rate] of Object.entries(rates)) {
      const { journal, clock } = this.node(Number(place))
      journal.addSample({
        timeMs: Math.floor(clock.wall() / 5_000) * 5_000,
        messagesInPerSecond: rate,
        messagesOutPerSecond: 0,
        bytesInPerSecond: 0,
        bytesOutPerSecond: 0,
        eventLoopDelayMs: Number(place),
      })
    }
  }

  /** The members at `places` learn of a leader. */
  elect(leader: number, term: number, places: readonly number[]): void {
    for (const place of places) {
      const { journal, id } = this.node(place)
      if (id === leader) journal.roleChanged({ role: 'candidate', term, leader: 0, reason: '' })
      journal.roleChanged({ role: id === leader ? 'leader' : 'follower', term, leader, reason: '' })
    }
  }

  async rates(place: number): Promise<(number | undefined)[]> {
    this.clock.advance(FRESH_MS)
    const { total } = await this.node(place).monitor.history(0)
    return total.map((point) => point.messagesInPerSecond)
  }

  async #call(from: KnownMember, { group, to, kind, body, timeoutMs }: Frame): Promise<Uint8Array> {
    const target = this.nodes.find((node) => node.group === group && node.id === to) as Node
    if (target.condition === 'dead' || this.cut.has(`${from.id}>${to}`)) {
      throw new BrokerError('NO_LEADER', 'not connected')
    }
    if (target.condition === 'garbled') return Uint8Array.of(9)
    const timeout = new Promise<never>((_resolve, reject) => {
      this.clock.timer(timeoutMs, () => reject(new BrokerError('TIMEOUT', 'late')))
    })
    if (target.condition === 'paused') return timeout
    const answer = target.calls.registry.answer(from, kind, body, new Aborter())
    const reply = Buffer.concat(await Promise.race([answer, timeout]))
    this.calls.push({ kind, replyBytes: reply.byteLength })
    return reply
  }
}

function linksOf({ groups }: ClusterStatus): string[] {
  return (groups[0]?.links ?? [])
    .filter(({ state }) => state !== 'up')
    .map((one) => `${one.from}>${one.to} ${one.state}`)
}

function disconnect(network: Network, from: number, to: number): void {
  const node = network.node(from)
  network.cut.add(`${from}>${to}`)
  const peers = node.status.peers.map((peer) => (peer.id === to ? { ...peer, connected: false } : peer))
  node.status = { ...node.status, peers }
}

describe('status', () => {
  test('concurrent callers share one gathering', async () => {
    const network = new Network()
    const { monitor } = network.node(2)
    const all = await Promise.all([1, 2, 3].map(() => monitor.status((status) => status)))
    await monitor.status((status) => status)
    expect(all.map(({ verdict }) => verdict)).toEqual(['healthy', 'healthy', 'healthy'])
    expect(network.calls).toHaveLength(2)
    await network.status(2)
    expect(network.calls).toHaveLength(4)
  })

  test('both sides of a broken link are seen through the third member, with the verdict of the CLI', async () => {
    const network = new Network()
    disconnect(network, 2, 3)
    expect(linksOf(await network.status(2))).toEqual(['2>3 down'])
    disconnect(network, 3, 2)
    const status = await network.status(2)
    expect(linksOf(status)).toEqual(['2>3 down', '3>2 down'])
    const ask = { describeMember: (at: string) => network.describeAt(at), describeCluster: async () => [] }
    const [expected] = judgeCluster(await gather([network.node(2).endpoint], ask))
    expect(status.groups[0]).toMatchObject({
      verdict: 'degraded',
      reasons: expected?.reasons,
      advice: expected?.advice,
    })
  })

  test('members that are dead or paused stay as rows, within one deadline', async () => {
    const network = new Network()
    network.node(1).condition = 'dead'
    network.node(3).condition = 'paused'
    network.node(2).status = state(2, { leaderId: 0 })
    const pending = network.status(2)
    for (let ms = 0; ms < ASK_MS_MAX; ms += 100) {
      await settle()
      network.clock.advance(100)
    }
    const status = await pending
    expect(status.verdict).toBe('no leader')
    expect(status.groups[0]?.members.map(({ error }) => error)).toEqual([
      'no peer connection from member 2 of group broker-0',
      '',
      'no answer within 1.5 s',
    ])
    expect(linksOf(status)).toEqual(['1>2 unknown', '1>3 unknown', '3>1 unknown', '3>2 unknown'])
  })

  test('the address of a console is learnt soon after the start, and outlasts its member', async () => {
    const network = new Network()
    const stop = new AbortController()
    const running = network.node(2).monitor.run(stop.signal)
    network.clock.advance(1_000)
    await settle()
    stop.abort()
    await running
    network.node(1).condition = 'dead'
    const { groups } = await network.status(2)
    expect(groups[0]?.members.map(({ consoleUrl }) => consoleUrl)).toEqual([
      'https://vm1:5557',
      'https://vm2:5557',
      undefined,
    ])
  })

  test('a malformed call or reply between members is an error of that call only', async () => {
    const network = new Network()
    const status = { envelope: 'link', id: 72 } as const
    for (const text of ['', '{', '{"relayTo":0,"body":7}']) {
      const body = Buffer.concat(
        frameBodyOf(status, [Buffer.from(text)], () => ({ user: '', address: '', proof: '' })),
      )
      await expect(
        network
          .node(1)
          .calls.registry.answer(network.node(2), frameKindOf(status, false), body, new Aborter()),
      ).rejects.toMatchObject({
        code: 'BAD_REQUEST',
      })
    }
    network.node(3).condition = 'garbled'
    expect((await network.status(2)).groups[0]?.members[2]?.error).toBe('its reply cannot be read')
    expect((await network.node(2).monitor.events(ALL_EVENTS)).missing).toMatchObject([{ id: 3 }])
  })
})

function joined(topicsOf: (group: string) => TopicPlacementSummary[]): Network {
  const brokerGroups = ['a', 'b'].map((name) => ({
    name,
    clusterId: name,
    state: 'active',
    members: [{ id: 1, clientEndpoint: `${name}:1` }],
    available: true,
  }))
  return new Network(
    ['a', 'b'].map((group) =>
      state(1, {
        group,
        clusterId: group,
        members: state(1)
          .members.slice(0, 1)
          .map((one) => ({ ...one, clientEndpoint: `${group}:1` })),
        peers: [],
        brokerGroups,
        catalog: { topics: topicsOf(group), consumerGroups: [], usersDigest: '' },
      }),
    ),
  )
}

function topic(name: string, messageType = 1): TopicPlacementSummary {
  return { name, messageType, placementEpoch: 0, placement: [], nextPlacement: [] }
}

describe('joined groups', () => {
  const agreed = Array.from({ length: 10_000 }, (_, n) => topic(`topic-${n}`))
  const drifted = (): Network => joined((group) => [...agreed, topic('secret', group === 'a' ? 1 : 2)])

  test('a catalog is sent again only after a change, and its drift is reported until then', async () => {
    const network = drifted()
    const reasons = async (): Promise<unknown> => (await network.status(1)).groups[0]?.reasons
    for (const _ of [1, 2])
      expect(await reasons()).toEqual(['topic "secret" has another message type in group b'])
    expect(network.calls.map(({ replyBytes }) => replyBytes > 2_000)).toEqual([true, false])
    network.node(2).status = { ...network.node(2).status, catalog: network.node(1).status.catalog }
    network.node(2).catalogTag = '1'
    expect(await reasons()).toEqual([])
  })

  test('a caller learns no name that it may not list, although it shares the gathering', async () => {
    const network = drifted()
    const fields = sentenceFields({
      problems: [
        { code: 'transactions-unasked', topic: 'secret', text: 'no producer of topic "secret" is there' },
        ...['secret', 'open'].map((consumerGroup) => ({
          code: 'subscriptions-differ',
          consumerGroup,
          text: `members of consumer group ${consumerGroup} differ in what they subscribe to: c1: secret *; c2: other *`,
        })),
        {
          code: 'job-failing',
          job: 'timers',
          failures: 3,
          text: 'background job "timers" failed 3 times in a row (topic secret has no such queue)',
        },
      ],
      warnings: [
        { code: 'other', text: 'consumer group "secret" is abandoned: dledger-cli group delete secret' },
      ],
      securityNotes: [
        {
          code: 'shared-names',
          text: 'clients of different namespaces share topic "secret" ("secret-tenant" and none)',
        },
      ],
    })
    const retention = { losses: null, groups: ['secret', 'open'] }
    network.node(2).status = { ...network.node(2).status, ...fields, retention }
    expect(JSON.stringify(await network.status(1))).toContain('secret')
    const isOpen = (name: string): boolean => name !== 'secret'
    const caller = { seesTopic: isOpen, seesGroup: isOpen, seesEveryTopic: false }
    const status = await network.node(1).monitor.status((one) => visibleStatus(one, caller))
    expect(JSON.stringify(status)).not.toContain('secret')
    expect(status.groups[1]?.reasons).toHaveLength(4)
    expect(status.groups[1]?.members[0]?.status?.retention?.groups).toEqual(['open'])
  })

  test('the total is the sum of the groups, and unknown where one of them is', async () => {
    const network = joined(() => [])
    network.elect(1, 1, [1, 2])
    network.sample({ 1: 10, 2: 5 })
    network.sample({ 1: 10 })
    expect(await network.rates(1)).toEqual([15, undefined])
  })
})

describe('history', () => {
  test('a change of leader counts each message once', async () => {
    const network = new Network()
    network.elect(1, 1, [1, 2, 3])
    network.sample({ 1: 100, 2: 0, 3: 0 })
    network.elect(2, 2, [1, 2, 3])
    network.sample({ 1: 60, 2: 40, 3: 0 })
    network.sample({ 1: 0, 2: 100, 3: 0 })
    expect(await network.rates(3)).toEqual([100, 100, 100])
  })

  test('what was copied from a leader survives its crash, and the rest is a gap', async () => {
    const network = new Network()
    const stop = new Aborter()
    const running = network.node(3).monitor.run(stop)
    network.elect(1, 1, [1, 2, 3])
    for (let ms = 0; ms < COPY_INTERVAL_MS; ms += 5_000) network.sample({ 1: 7, 2: 0, 3: 0 })
    await settle()
    network.sample({ 1: 7, 2: 0, 3: 0 })
    network.node(1).condition = 'dead'
    network.elect(2, 2, [2, 3])
    network.sample({ 2: 3, 3: 0 })
    network.sample({ 2: 9, 3: 0 })
    const expected = [7, 7, 7, undefined, undefined, 9]
    expect(await network.rates(3)).toEqual(expected)
    network.node(1).journal = new Journal('second', network.node(1).clock)
    network.node(1).condition = 'up'
    expect(await network.rates(3)).toEqual(expected)
    stop.abort(new Error('stopped'))
    await running
  })

  test('a member whose clock is an hour ahead is merged at the right time', async () => {
    const network = new Network()
    network.node(1).skewMs = 3_600_000
    const electedMs = network.clock.wall()
    network.elect(1, 1, [1, 2, 3])
    network.sample({ 1: 4, 2: 0, 3: 0 })
    expect(await network.rates(2)).toEqual([4])
    const { events } = await network.node(2).monitor.events(ALL_EVENTS)
    expect(events.map(({ timeMs }) => timeMs)).toEqual([electedMs, electedMs])
  })

  test('it holds an hour, and the cursor repeats the last minute', async () => {
    const network = new Network()
    network.elect(1, 1, [1, 2, 3])
    for (let n = 0; n < 800; n++) network.sample({ 1: n })
    const rates = await network.rates(2)
    expect([rates.length, rates[0], rates.at(-1)]).toEqual([720, 80, 799])
    const { monitor } = network.node(2)
    const { nextSinceMs } = await monitor.history(0)
    expect((await monitor.history(nextSinceMs)).total).toHaveLength(13)
    expect((await monitor.history(2 ** 64)).total).toEqual([])
  })
})

describe('events', () => {
  test('what several members observe appears once, and a dead leader has a term with an end', async () => {
    const network = new Network()
    const startMs = network.clock.wall()
    network.elect(1, 1, [1, 2, 3])
    const { monitor } = network.node(3)
    await monitor.events(ALL_EVENTS)
    network.node(1).condition = 'dead'
    network.clock.advance(2_000)
    for (const { journal } of [network.node(2), network.node(3)]) {
      journal.addEvent('peerLost', { peer: 1 })
      journal.roleChanged({ role: 'follower', term: 1, leader: 0, reason: '' })
    }
    network.clock.advance(300)
    network.elect(2, 2, [3, 2])
    const { events, terms } = await monitor.events(ALL_EVENTS)
    expect(events.map(({ type, members }) => `${type} ${members.join()}`).sort()).toEqual([
      'electionStarted 1',
      'electionStarted 2',
      'leaderElected 1,2,3',
      'leaderElected 2,3',
      'leaderLost 2,3',
      'peerLost 2,3',
    ])
    expect(terms).toEqual([
      { group: 'broker-0', term: 1, leaderId: 1, startMs, endMs: startMs + 2_000, cause: 'startup' },
      { group: 'broker-0', term: 2, leaderId: 2, startMs: startMs + 2_300, cause: 'timeout' },
    ])
  })

  test('a peer that is lost twice has two events, and the limit keeps the newest', async () => {
    const network = new Network()
    const { journal, monitor } = network.node(2)
    for (const type of ['peerLost', 'peerBack', 'peerLost'] as const) {
      network.clock.advance(10)
      journal.addEvent(type, { peer: 1 })
    }
    expect((await monitor.events(ALL_EVENTS)).events).toHaveLength(3)
    expect(await monitor.events({ sinceMs: 0, limit: 2 })).toMatchObject({
      events: [{ type: 'peerLost' }, { type: 'peerBack' }],
      truncated: true,
    })
    expect((await monitor.events({ sinceMs: network.clock.wall(), limit: 0 })).events).toHaveLength(1)
    await expect(monitor.events({ sinceMs: 0, limit: 1_001 })).rejects.toThrow('at most 1000 events')
  })
})
