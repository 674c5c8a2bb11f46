/** The call connections between the members of all broker groups: the production call protocol on simulated lines. */
import type { NodeId } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Clock } from '../../../../src/base/ports.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { CallClient } from '../../../../src/dledger/peers/call-client.ts'
import { CallServer } from '../../../../src/dledger/peers/call-server.ts'
import type { ClusterHandlers } from '../../../../src/dledger/peers/cluster-channel.ts'
import type { GroupConnection, GroupConnectionEvent } from '../../../../src/dledger/peers/index.ts'
import type { CallsOptions } from '../../../../src/routing/calls/calls.ts'
import type { CallRegistry } from '../../../../src/routing/calls/registry.ts'
import type { LinksOptions } from '../../../../src/routing/groups/links.ts'
import type { Scheduler } from '../../shared/scheduler.ts'

const REDIAL_MS = 500

/** The peer port of one process. */
export interface PeerPort {
  readonly group: string
  readonly id: NodeId
  readonly clock: Clock
  readonly answer: CallRegistry['answer']
  /** Whether a partition separates this member from another of its group. */
  isCut(peer: NodeId): boolean
  handlers?: ClusterHandlers
}

interface Connection {
  readonly ports: readonly PeerPort[]
  readonly client: CallClient
  end(): void
}

export class CallNetwork {
  /** While true, no frame passes between two broker groups. */
  areGroupsCut = false
  readonly #scheduler: Scheduler
  readonly #linkUs: number
  readonly #prng: Prng
  readonly #ports = new Set<PeerPort>()
  readonly #connections = new Set<Connection>()

  constructor(scheduler: Scheduler, linkUs: number, prng: Prng) {
    this.#scheduler = scheduler
    this.#linkUs = linkUs
    this.#prng = prng
  }

  listen(port: PeerPort): void {
    this.#ports.add(port)
  }

  /** Called when the port's process has ended. */
  close(port: PeerPort): void {
    this.#ports.delete(port)
    for (const connection of this.#connections) if (connection.ports.includes(port)) connection.end()
  }

  /** The calls within the port's broker group. */
  transportOf(from: PeerPort): CallsOptions['transport'] {
    const open = new Map<NodeId, Connection | undefined>()
    return {
      call: (id, ...call) => {
        open.set(id, open.get(id) ?? this.#connect(from, from.group, id, () => open.delete(id)))
        return open.get(id)?.client.call(...call) ?? notConnected()
      },
      abandonCalls: (id, kind, reason) => open.get(id)?.client.abandon(kind, reason),
    }
  }

  /** The calls to other broker groups. */
  channelOf(from: PeerPort): LinksOptions['channel'] {
    return {
      serve: (handlers) => void (from.handlers = handlers),
      groupsChanged: () => undefined,
      dial: ({ name }, { id }, onEvent) => this.#dial(from, name, id, onEvent),
    }
  }

  #dial(
    from: PeerPort,
    group: string,
    id: NodeId,
    onEvent: (event: GroupConnectionEvent) => void,
  ): GroupConnection {
    let connection: Connection | undefined
    let isClosed = false
    const lost = (type: 'down' | 'unreached'): void => {
      connection = undefined
      if (!isClosed) onEvent({ type, reason: 'the member does not answer' })
      from.clock.timer(REDIAL_MS, attempt)
    }
    const attempt = (): void => {
      if (isClosed) return
      connection = this.#connect(from, group, id, () => lost('down'))
      if (connection === undefined) lost('unreached')
      else onEvent({ type: 'up' })
    }
    from.clock.timer(0, attempt)
    return {
      isTls: false,
      call: (...call) => connection?.client.call(...call) ?? notConnected(),
      abandonCalls: (kind, reason) => connection?.client.abandon(kind, reason),
      kick: () => undefined,
      close: () => {
        isClosed = true
        connection?.end()
      },
    }
  }

  /** A frame that arrives during a partition is lost, and ends its connection. */
  #connect(from: PeerPort, group: string, id: NodeId, onEnd: () => void): Connection | undefined {
    const to = [...this.#ports].find((port) => port.group === group && port.id === id)
    const isRemote = group !== from.group
    const isCut = (): boolean => (isRemote ? this.areGroupsCut : from.isCut(id))
    if (to === undefined || !this.#ports.has(from) || isCut()) return undefined
    if (isRemote && to.handlers?.clusterIdOf(from.group) === undefined) return undefined
    const lineTo = (reader: () => CallClient | CallServer): never =>
      this.#newLine((kind, body) => {
        if (isCut()) connection.end()
        if (this.#connections.has(connection)) reader().frame(kind, body)
      }) as never
    const [requests, replies] = [lineTo(() => server), lineTo(() => client)]
    const origin = { group: from.group, id: isRemote ? 0 : from.id }
    const client: CallClient = new CallClient(requests, from.clock)
    const server: CallServer = new CallServer(from.id, replies, {
      onCall: (_, ...call) => to.answer(origin, ...call),
    })
    const end = (): void => {
      if (!this.#connections.delete(connection)) return
      if (this.#ports.has(to)) server.ended()
      if (!this.#ports.has(from)) return
      client.ended(new BrokerError('NO_LEADER', 'the connection ended', { outcome: 'unknown' }))
      onEnd()
    }
    const connection: Connection = { ports: [from, to], client, end }
    this.#connections.add(connection)
    if (isRemote) to.handlers?.onAccepted(from.group)
    return connection
  }

  /** One direction of a connection, which delivers each frame after a latency, in order. */
  #newLine(arrive: (kind: number, body: Uint8Array) => void): object {
    let lastArrival = 0
    return {
      send: (kind: number, chunks: readonly Uint8Array[]): boolean => {
        const body = Buffer.concat(chunks)
        lastArrival = Math.max(lastArrival + 1, this.#scheduler.now + this.#prng.below(this.#linkUs, 50))
        this.#scheduler.at(lastArrival, () => arrive(kind, body))
        return true
      },
    }
  }
}

function notConnected(): Promise<never> {
  return Promise.reject(new BrokerError('NO_LEADER', 'the member is not connected'))
}
