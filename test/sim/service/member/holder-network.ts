/** The production holder of one protocol on each simulated member, its calls to the leader, and the sockets of clients. */
import type { Disturbance } from '../../../../jepsen-like/checkers/mqtt.ts'
import type { Network, Wire } from '../../../../jepsen-like/clients/mqtt-device.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Clock, Logger } from '../../../../src/base/ports.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import { proposeSteps } from '../../../../src/broker/mqtt/mqtt-maintenance.ts'
import type { ClientStream, StreamReader } from '../../../../src/rpc/streams/client-stream.ts'
import type { Cluster } from './cluster.ts'
import type { Service, ServiceMember } from './member.ts'

const STALL_US_MAX = 40_000
/** Small, so that a backlog blocks the socket. */
const UNREAD_BYTES_MAX = 256
const LATE_COPY_MS_MAX = 1_500
const NEVER = new Promise<never>(() => undefined)

interface Holder {
  accept(stream: ClientStream): StreamReader
}

/** What the holder of one process is built from. */
export interface HolderParts {
  readonly member: ServiceMember
  readonly service: Service
  /** Submits a batch to the leader's broker. */
  readonly atLeader: <Reply>(submit: (leader: Broker) => Promise<Reply>) => Promise<Reply>
  readonly options: {
    readonly member: string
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
        if (!losesPower) this.#reportExit(member)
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

  /** The running members see the exit, until the member starts again. */
  #reportExit(member: ServiceMember): void {
    for (const { service } of this.#cluster.members)
      if (service !== null)
        service.core.host.exitedMembers = () => (member.service === null ? [`simulated/${member.id}`] : [])
  }

  #hostOf(member: ServiceMember, service: Service): Host {
    const { broker, clock } = service
    const host = this.#hosts.get(member) ?? {
      resets: new Set(),
      holder: this.#openHolder({
        member,
        service,
        atLeader: (submit) => this.#submit(member, service, submit),
        options: {
          member: `simulated/${member.id}`,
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

  /** Some replies are lost, and some batches reach a leader a second time much later. */
  async #submit<Reply>(
    member: ServiceMember,
    service: Service,
    submit: (leader: Broker) => Promise<Reply>,
  ): Promise<Reply> {
    const cluster = this.#cluster
    if (member.service !== service) return NEVER
    const submitAt = (leader: Service): Promise<Reply> => submitElecting(leader, submit)
    if (this.#prng.chance(0.01))
      cluster.spawn(
        cluster
          .sleep(this.#prng.below(LATE_COPY_MS_MAX))
          .then(async () => void (await cluster.call(submitAt))),
      )
    const leaderId = service.broker.log.role.leader
    if (leaderId === 0) throw new BrokerError('NO_LEADER', 'no leader is known')
    const submitted = await cluster.calls.call(member.id, leaderId, (leader) =>
      leader.service === null
        ? undefined
        : submitAt(leader.service).catch((error: unknown) => {
            if (!(error instanceof BrokerError)) cluster.scheduler.fail(error)
            throw error
          }),
    )
    if (member.service !== service) return NEVER
    if (this.#prng.chance(0.02))
      throw new BrokerError('TIMEOUT', 'the reply was lost', { outcome: 'unknown' })
    return submitted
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

/** While the explorer has recorded a second broker group, this one must be elected first. */
async function submitElecting<Reply>(
  { broker }: Service,
  submit: (leader: Broker) => Promise<Reply>,
): Promise<Reply> {
  try {
    return await submit(broker)
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code !== 'WRONG_BROKER_GROUP') throw error
    await proposeSteps(broker.log, [{ type: 'takeRole', epoch: broker.machine.mqtt.cluster.fields.epoch }])
    throw new BrokerError('NO_LEADER', error.message)
  }
}
