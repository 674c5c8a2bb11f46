/**
 * A receive in a cluster, for any protocol. It waits at every broker group of the topic without claiming, and then claims
 * at one of them. Groups with work are served round-robin. A group known to be down adds no delay, and is watched until
 * it returns.
 */
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { Aborter } from '../../base/signal.ts'
import { isReadable } from '../../broker/api/catalog.ts'
import type { Readiness } from '../../broker/api/delivery.ts'
import type { Deadline } from '../../routing/deadline.ts'
import { isRetryable } from '../../routing/retry.ts'
import type { TopicRoute } from '../../routing/groups/api.ts'
import type { GroupPaths } from './group-paths.ts'
import { runLeg } from './leg.ts'

/** How long the initial probe waits for a group whose failure has not been detected yet. */
const PROBE_MS_MAX = 500
/** A claim waits this long for a busy queue or the disk, and twice as long after each empty result. */
const CLAIM_WAIT_MS = { first: 25, max: 200 }
const CLAIM_MS_MAX = 2_500
const TURNS_MAX = 10_000

/** One client's receive, with the two calls that it makes at the leader of a broker group. */
export interface ClusterReceive<Reply> {
  readonly consumerGroup: string
  readonly topic: string
  /** The topic's route when the receive starts. */
  readonly route: TopicRoute
  /** The end of the polling time. A claim that has started by then may run until `deadline`. */
  readonly untilMono: number
  readonly deadline: Deadline
  /** Waits at most `waitMs` for work, and claims nothing. Throws `BrokerError`. */
  watch(group: string, waitMs: number, deadline: Deadline): Promise<Readiness>
  /** Waits at most `waitMs` for messages and claims them; `undefined` if there are none. Throws `BrokerError`. */
  claim(group: string, waitMs: number, deadline: Deadline): Promise<Reply | undefined>
}

type Receive = Omit<ClusterReceive<never>, 'claim'>

export class FanIn {
  readonly #groups: GroupPaths
  readonly #clock: Clock
  /** The group of the latest claim, by consumer group and topic. */
  readonly #turns = new Map<string, string>()

  constructor(groups: GroupPaths, clock: Clock) {
    this.#groups = groups
    this.#clock = clock
  }

  /** `undefined` if no message arrived in time. A group's refusal is reported only if no other group has a message. */
  async receive<Reply>(receive: ClusterReceive<Reply>): Promise<Reply | undefined> {
    const { topic, deadline } = receive
    const key = `${receive.consumerGroup}\0${topic}`
    const excluded = new Set<string>()
    let shards = readableGroups(receive.route)
    let refusal: BrokerError | undefined
    let waitMs = CLAIM_WAIT_MS.first
    let ready = await this.#probe(receive, key, shards)
    while (deadline.over === undefined) {
      const group = ready.shift()
      if (group === undefined) {
        const route = this.#groups.routes.cached(topic)
        if (route !== undefined) shards = readableGroups(route)
        const open = shards.filter((name) => !excluded.has(name) && this.#groups.has(name))
        if (open.length === 0 || this.#clock.mono() >= receive.untilMono) break
        ready = await this.#watch(receive, open)
        continue
      }
      if (this.#turns.size >= TURNS_MAX) this.#turns.clear()
      this.#turns.set(key, group)
      const claimMs = Math.min(waitMs, deadline.remainingMs() / 2)
      const result = await runLeg(this.#clock, CLAIM_MS_MAX, deadline.signal, (leg) =>
        receive.claim(group, claimMs, leg),
      )
      if (result instanceof BrokerError) {
        // A claim with an unknown outcome is being released under its request key, so the key is not used there again.
        // After a claim that had no effect, as during an election, the group is still watched.
        if (result.outcome === 'unknown' || !isRetryable(result)) excluded.add(group)
        if (!isRetryable(result)) refusal = result
      } else if (result === undefined) waitMs = Math.min(2 * waitMs, CLAIM_WAIT_MS.max)
      else return result
    }
    if (refusal !== undefined) throw refusal
    return undefined
  }

  /** The groups that have work now, in round-robin order. Those holding an earlier attempt's messages come first. */
  async #probe(receive: Receive, key: string, shards: readonly string[]): Promise<string[]> {
    const live = shards.filter((group) => this.#groups.links.isAvailable(group))
    const limitMs = Math.min(PROBE_MS_MAX, receive.deadline.remainingMs() / 2)
    const states = await Promise.all(live.map((group) => this.#readiness(receive, group, 0, limitMs)))
    const last = this.#turns.get(key) ?? ''
    const ready = live.filter((_, i) => states[i] === 'ready')
    const held = live.filter((_, i) => states[i] === 'held')
    return [...held, ...ready.filter((group) => group > last), ...ready.filter((group) => group <= last)]
  }

  /** Waits for the first group that has work. Returns none if the polling time ends or the route changes first. */
  async #watch(receive: Receive, open: readonly string[]): Promise<string[]> {
    const stop = new Aborter()
    const end = (): void => stop.abort(new BrokerError('CANCELLED', 'the wait is over'))
    const unsubscribe = this.#groups.routes.onChange((changed) => {
      if (changed === receive.topic) end()
    })
    const waitMs = Math.max(0, receive.untilMono - this.#clock.mono())
    const cancelTimer = this.#clock.timer(waitMs, end)
    const { signal } = receive.deadline
    signal.addEventListener('abort', end, { once: true })
    const ready: string[] = []
    const watchOne = async (group: string): Promise<void> => {
      if ((await this.#readiness(receive, group, waitMs, waitMs + PROBE_MS_MAX, stop)) === 'idle') return
      ready.push(group)
      end()
    }
    try {
      await Promise.all(open.map(watchOne))
      // Every group refused to wait, for example because it has removed this member.
      if (!stop.aborted) await this.#clock.sleep(Math.min(waitMs, CLAIM_WAIT_MS.max), signal)
      return ready
    } finally {
      signal.removeEventListener('abort', end)
      cancelTimer()
      unsubscribe()
    }
  }

  /** A refusal counts as `ready`, so that the claim reports it. */
  async #readiness(
    receive: Receive,
    group: string,
    waitMs: number,
    limitMs: number,
    stop = receive.deadline.signal,
  ): Promise<Readiness> {
    const result = await runLeg(this.#clock, limitMs, stop, (leg) => receive.watch(group, waitMs, leg))
    if (result instanceof BrokerError) return isRetryable(result) ? 'idle' : 'ready'
    return result
  }
}

/** If the topic is readable nowhere, returns all its groups, so that they refuse the receive. */
export function readableGroups({ shards }: TopicRoute): string[] {
  const open = shards.filter(isReadable)
  return (open.length > 0 ? open : shards).map(({ group }) => group)
}
