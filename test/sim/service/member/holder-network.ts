/** The production holder of one protocol on each simulated member, and the sockets of clients. */
import type { Disturbance } from '../../../../jepsen-like/checkers/mqtt.ts'
import type { Network, Wire } from '../../../../jepsen-like/clients/mqtt-device.ts'
import type { Clock, Logger } from '../../../../src/base/ports.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import type { ClientStream, StreamReader } from '../../../../src/rpc/streams/client-stream.ts'
import type { Cluster } from './cluster.ts'
import type { Service, ServiceMember } from './member.ts'

const STALL_US_MAX = 40_000
/** Small, so that a backlog blocks the socket. */
const UNREAD_BYTES_MAX = 256

interface Holder {
  accept(stream: ClientStream): StreamReader
}

/** What the holder of one process is built from. */
export interface HolderParts {
  readonly member: ServiceMember
  readonly service: Service
  readonly options: {
    readonly random: () => number
    readonly clock: Clock
    readonly schedule: (run: () => void) => void
    readonly scheduler: Broker['scheduler']
    readonly logger: Logger
  }
}

/** The front end of one process. */
interface Host {
  readonly holder: Holder
  /** Each resets one socket. */
  readonly resets: Set<() => void>
}

export class HolderNetwork implements Network {
  /** The ends of processes, and whatever else was reported to `disturb`. */
  readonly disturbances: Disturbance[] = []
  /** Called when a member writes to a client. */
  onWrite: (member: ServiceMember) => void = () => undefined
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #openHolder: (parts: HolderParts) => Holder
  readonly #hosts = new Map<ServiceMember, Host>()

  constructor(cluster: Cluster, prng: Prng, openHolder: (parts: HolderParts) => Holder) {
    this.#cluster = cluster
    this.#prng = prng
    this.#openHolder = openHolder
    for (const member of cluster.members) {
      member.stopListeners.push((losesPower) => {
        this.disturb(member)
        if (!losesPower) for (const reset of this.#hosts.get(member)?.resets ?? []) reset()
        this.#hosts.delete(member)
      })
    }
  }

  now(): number {
    return this.#cluster.nowMs
  }

  sleep(ms: number): Promise<void> {
    return this.#cluster.sleep(ms)
  }

  dial(place: number, received: (bytes: Buffer) => void, closed: () => void): Wire {
    const { members } = this.#cluster
    const member = members[place % members.length] as ServiceMember
    const { service } = member
    const [toMember, toClient] = [this.#newLine(), this.#newLine()]
    if (service === null) {
      toClient(closed)
      return { member: member.id, write: () => undefined, destroy: () => undefined }
    }
    const { holder, resets } = this.#hostOf(member, service)
    const reset = (): void => {
      if (resets.delete(reset)) toClient(closed)
    }
    resets.add(reset)
    const unread: (() => void)[] = []
    const state = { isPaused: false, isDestroyed: false, isCut: false, unreadBytes: 0 }
    const arrive = (...events: (() => void)[]): void => {
      unread.push(...events)
      while (!state.isPaused && unread.length > 0 && member.service === service) unread.shift()?.()
    }
    const connection = holder.accept({
      peer: { host: '10.0.0.1', port: 1, isTls: true, certificateName: undefined },
      get isBlocked() {
        return state.unreadBytes > UNREAD_BYTES_MAX
      },
      write: (bytes) => {
        if (member.service !== service || !resets.has(reset)) return
        const copy = Buffer.from(bytes)
        state.unreadBytes += copy.length
        toClient(() => {
          const wasBlocked = state.unreadBytes > UNREAD_BYTES_MAX
          state.unreadBytes -= copy.length
          if (wasBlocked && state.unreadBytes <= UNREAD_BYTES_MAX && member.service === service)
            connection.drained()
          received(copy)
        })
        this.onWrite(member)
      },
      pause: () => void (state.isPaused = true),
      resume: () => {
        state.isPaused = false
        service.clock.timer(0, arrive)
      },
      end: () => member.service === service && reset(),
    })
    return {
      member: member.id,
      write: (bytes) =>
        toMember(() => {
          // A reset loses a suffix of what was written.
          state.isCut ||= state.isDestroyed && this.#prng.chance(0.5)
          if (!state.isCut) arrive(() => connection.received(bytes))
        }),
      destroy: () => {
        state.isDestroyed = true
        toMember(() => {
          // A paused socket reports its end too, once it has nothing unread.
          if (unread.length > 0) arrive(() => connection.closed())
          else if (member.service === service) connection.closed()
        })
      },
    }
  }

  disturb({ id }: ServiceMember): void {
    const { nowMs } = this.#cluster
    this.disturbances.push({ startMs: nowMs, endMs: nowMs, member: id })
  }

  #hostOf(member: ServiceMember, service: Service): Host {
    const { broker, clock } = service
    const host = this.#hosts.get(member) ?? {
      resets: new Set(),
      holder: this.#openHolder({
        member,
        service,
        options: {
          random: () => this.#prng.below(2 ** 48),
          clock,
          schedule: (run) => clock.timer(0, run),
          scheduler: broker.scheduler,
          logger: this.#cluster.loggerOf(member.id),
        },
      }),
    }
    this.#hosts.set(member, host)
    return host
  }

  /** One direction of a socket: runs each arrival after a latency, in order. */
  #newLine(): (arrive: () => void) => void {
    const { scheduler, settings } = this.#cluster
    let lastArrival = 0
    return (arrive) => {
      const latencyUs = this.#prng.below(this.#prng.chance(0.1) ? STALL_US_MAX : settings.linkUs, 50)
      lastArrival = Math.max(lastArrival + 1, scheduler.now + latencyUs)
      scheduler.at(lastArrival, arrive)
    }
  }
}
