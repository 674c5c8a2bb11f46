/** Members of several broker groups with their real links, on a manual clock and a network in memory. */
import { nodeId } from '../../../src/base/brand.ts'
import type { GroupState, KnownGroup } from '../../../src/base/cluster/broker-groups.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { Aborter, type Signal } from '../../../src/base/signal.ts'
import type { GroupConnectionEvent } from '../../../src/dledger/peers/index.ts'
import { GROUP_OPERATIONS_CALL } from '../../../src/messaging/path/batch-codec.ts'
import type { Call } from '../../../src/routing/calls/call.ts'
import { Calls } from '../../../src/routing/calls/calls.ts'
import { BYTES, TEXT } from '../../../src/routing/calls/codecs.ts'
import { ChangeSignal } from '../../../src/routing/change-signal.ts'
import type { LeaderPlace } from '../../../src/routing/cluster.ts'
import type { GroupReport } from '../../../src/routing/groups/link-calls.ts'
import { Links, type LinksOptions } from '../../../src/routing/groups/links.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'

export const GRACE_MS = 1_800
type Channel = LinksOptions['channel']

/** The reply names the caller's group and the answering member. */
export const WHO: Call<Uint8Array, string> = {
  name: 'who',
  address: { envelope: 'link', id: 40 },
  bytesMax: { request: 'frame', reply: 'frame' },
  request: BYTES,
  reply: TEXT,
  target: 'leader',
  permission: 'peer',
  repeatable: false,
  timeoutMs: 10_000,
}

export function groupOf(name: string, count: number, host = name): KnownGroup {
  const members = Array.from({ length: count }, (_, at) => ({
    id: at + 1,
    peer: `${host}:${at + 1}`,
    client: `${host}:808${at}`,
  }))
  return { name, clusterId: `id-${name}`, members, state: 'active' }
}

export class Node {
  readonly links: Links
  readonly directory = { groups: new Map<string, KnownGroup>(), version: 0 }
  handlers: Parameters<Channel['serve']>[0] | undefined
  own: KnownGroup
  state: GroupState = 'active'
  term = 1
  leader = 1
  isUp = true
  usedBytes = 0
  clientCall = (_signal: Signal): Promise<readonly Uint8Array[]> => Promise.resolve([Uint8Array.of(this.id)])
  readonly id: number
  readonly #changes = new ChangeSignal()

  constructor(world: LinksWorld, own: KnownGroup, id: number) {
    this.own = own
    this.id = id
    const leadership = {
      leaderPlace: (): LeaderPlace =>
        this.leader === id ? 'here' : this.leader === 0 ? 'nobody' : 'elsewhere',
      leaderId: () => nodeId(this.leader),
      leaderChange: (signal: Signal) => this.#changes.next(signal),
    }
    const identity = () => ({ user: '(member)', address: '', proof: 'off' })
    const calls = new Calls({
      ownGroup: own.name,
      ownId: nodeId(id),
      transport: {
        call: async (to, kind, body) => {
          const { registry } = world.node(own.name, to).links.calls
          return Buffer.concat(
            await registry.answer({ group: own.name, id }, kind, Buffer.concat(body), new Aborter()),
          )
        },
        abandonCalls: () => undefined,
      },
      boundary: { guard: (run) => run },
      clock: world.clock,
    })
    this.links = new Links({
      ownGroup: own.name,
      self: () => ({ id, peer: this.peer }),
      directory: () => this.directory,
      channel: {
        serve: (handlers) => void (this.handlers = handlers),
        groupsChanged: () => undefined,
        dial: (_group, { host, port }, onEvent) => new Wire(world, this, `${host}:${port}`, onEvent),
      },
      calls,
      own: leadership,
      memberIdentity: identity,
      services: {
        methodCall: async (group, { user, proof }, path) =>
          Buffer.from(`${group}>${own.name}${id} ${user} ${proof} ${path}`),
      },
      report: () => this.report,
      proofOf: (user) => `proof-of-${user}`,
      graceMs: GRACE_MS,
      clock: world.clock,
      logger: new QuietLogger(),
    })
    calls.serve(GROUP_OPERATIONS_CALL, (_, signal) => this.clientCall(signal))
    calls.attach({
      own: leadership,
      links: this.links,
      identity,
      authorize: () => {
        throw new BrokerError('FORBIDDEN', 'the caller does not enforce')
      },
      budget: {
        during: (bytes, work) => {
          this.usedBytes += bytes
          return work().finally(() => (this.usedBytes -= bytes))
        },
        overdraw: () => undefined,
        release: () => undefined,
      },
    })
    calls.serve(WHO, (_request, _signal, from) => `${from.group}>${own.name}${id}`)
  }

  get peer(): string {
    return this.own.members[this.id - 1]?.peer ?? ''
  }

  get report(): GroupReport {
    const { clusterId, members } = this.own
    return {
      clusterId,
      members,
      term: this.term,
      isLeading: this.leader === this.id,
      state: this.state,
      exited: [],
    }
  }

  record(groups: readonly KnownGroup[]): void {
    this.directory.groups = new Map(groups.map((group) => [group.name, group]))
    this.directory.version++
    this.links.followDirectory()
  }

  follow(leader: number, term: number): void {
    this.leader = leader
    this.term = term
    this.links.ownGroupChanged()
    this.#changes.notify()
  }
}

/** One dialer. It connects and disconnects only in `LinksWorld.run`. */
class Wire {
  readonly isTls = false
  readonly from: Node
  readonly #world: LinksWorld
  readonly #peer: string
  readonly #onEvent: (event: GroupConnectionEvent) => void
  readonly #calls = new Map<(error: BrokerError) => void, number>()
  #to: Node | undefined

  constructor(world: LinksWorld, from: Node, peer: string, onEvent: (event: GroupConnectionEvent) => void) {
    this.#world = world
    this.from = from
    this.#peer = peer
    this.#onEvent = onEvent
    world.wires.add(this)
  }

  step(): void {
    const to = this.#world.nodes.find((node) => node.peer === this.#peer && node.isUp && this.from.isUp)
    const wasUp = this.#to !== undefined
    this.#to = to
    if (to === undefined) {
      this.#end('the connection ended')
      this.#onEvent({ type: wasUp ? 'down' : 'unreached', reason: 'no route' })
    } else if (!wasUp) {
      to.handlers?.onAccepted(this.from.own.name)
      this.#onEvent({ type: 'up' })
    }
  }

  call(kind: number, body: readonly Uint8Array[]): Promise<Uint8Array> {
    const handlers = this.#to?.handlers
    if (handlers === undefined) return Promise.reject(new BrokerError('NO_LEADER', 'not connected'))
    const signal = new Aborter()
    return new Promise((resolve, reject) => {
      const fail = (error: BrokerError): void => {
        this.#calls.delete(fail)
        signal.abort(error)
        reject(error)
      }
      this.#calls.set(fail, kind)
      handlers.onCall(this.from.own.name, kind, Buffer.concat(body), signal).then((reply) => {
        this.#calls.delete(fail)
        return resolve(Buffer.concat(reply))
      }, fail)
    })
  }

  abandonCalls(kind: number, reason: string): void {
    this.#end(reason, kind)
  }

  kick(): void {}

  close(reason: string): void {
    this.#world.wires.delete(this)
    this.#end(reason)
  }

  #end(reason: string, only?: number): void {
    for (const [fail, kind] of this.#calls) {
      if (kind === (only ?? kind)) fail(new BrokerError('NO_LEADER', reason, { outcome: 'unknown' }))
    }
  }
}

export class LinksWorld {
  readonly clock = new ManualClock()
  readonly wires = new Set<Wire>()
  readonly nodes: Node[]

  /** Member 1 leads each group. Only the first group records the others, unless a test calls `Node.record`. */
  constructor(groups: readonly KnownGroup[]) {
    this.nodes = groups.flatMap((group) => group.members.map(({ id }) => new Node(this, group, id)))
    for (const node of this.nodes) node.links.start()
    for (const node of this.nodes) if (node.own === groups[0]) node.record(groups)
  }

  node(group: string, id: number): Node {
    const node = this.nodes.find((one) => one.own.name === group && one.id === id)
    if (node === undefined) throw new Error(`no member ${id} of ${group}`)
    return node
  }

  /** Lets connections and calls progress, while `ms` pass in steps of at most 500. */
  async run(ms = 0): Promise<void> {
    for (let left = ms, rounds = 0; left > 0 || rounds < 3; left -= 500, rounds++) {
      this.clock.advance(Math.max(0, Math.min(500, left)))
      for (const wire of this.wires) wire.step()
      await settle()
    }
  }
}
