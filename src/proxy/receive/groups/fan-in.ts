/**
 * A receive in a cluster. It waits at every broker group of the topic without claiming, and then claims at one of them.
 * Groups with work are served round-robin. A group known to be down adds no delay, and is watched until it returns.
 */
import { BrokerError } from '../../../base/errors.ts'
import type { Clock } from '../../../base/ports.ts'
import { Aborter } from '../../../base/signal.ts'
import { topicMissing } from '../../../broker/catalog/name-resolver.ts'
import type { Readiness } from '../../../broker/consume/watchers.ts'
import { Admission } from '../../../routing/admission.ts'
import { Deadline } from '../../../routing/deadline.ts'
import type { GroupCallHead, TopicRoute } from '../../../routing/groups/api.ts'
import type { GroupRouters } from '../../../routing/groups/group-routers.ts'
import { isRetryable } from '../../../routing/retry.ts'
import type { RoutedCall } from '../../../routing/router.ts'
import { Permission } from '../../../rpc/generated/apache-enums.ts'
import type { ReceiveMessageRequest } from '../../../rpc/generated/apache-service.ts'
import { readinessOf } from '../await-messages.ts'
import { emptyItems, isEmpty } from '../receive-message.ts'

/** How long the initial probe waits for a group whose failure has not been detected yet. */
const PROBE_MS_MAX = 500
/** A claim waits this long for a busy queue or the disk, and twice as long after each empty result. */
const CLAIM_WAIT_MS = { first: 25, max: 200 }
const CLAIM_MS_MAX = 2_500
const TURNS_MAX = 10_000

type Call = RoutedCall<GroupCallHead>
type Items = readonly Uint8Array[]

/** One for each proxy. */
export class FanIn {
  readonly #groups: GroupRouters
  readonly #clock: Clock
  /** Unlimited, because the receive is admitted once regardless of how many calls it makes. */
  readonly #legs = new Admission(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY)
  /** The group of the latest claim, by consumer group and topic. */
  readonly #turns = new Map<string, string>()

  constructor(groups: GroupRouters, clock: Clock) {
    this.#groups = groups
    this.#clock = clock
  }

  /** Returns the response items. A group's refusal is returned only if no other group has a message in time. */
  async receive(call: Call, decoded: ReceiveMessageRequest, pollUntilMono: number): Promise<Items> {
    const topic = decoded.messageQueue?.topic?.name ?? ''
    const route = this.#groups.routes.cached(topic) ?? (await this.#groups.lookUpFor(topic, call))
    if (route === undefined) throw new BrokerError('TOPIC_NOT_FOUND', topicMissing(topic))
    const shards = readableGroups(route)
    const named = decoded.messageQueue?.broker?.name ?? ''
    // Only push consumers request renewal, and they poll the assignments of all groups concurrently.
    if (decoded.autoRenew && shards.includes(named)) return this.#groups.routerOf(named).call(call)
    call.admission.enter(call.request.byteLength)
    try {
      return await this.#fromAny(call, `${decoded.group?.name}\0${topic}`, topic, shards, pollUntilMono)
    } finally {
      call.admission.leave(call.request.byteLength)
    }
  }

  async #fromAny(call: Call, key: string, topic: string, known: string[], untilMono: number): Promise<Items> {
    const excluded = new Set<string>()
    let shards = known
    let refusal: Items | BrokerError | undefined
    let waitMs = CLAIM_WAIT_MS.first
    let ready = await this.#probe(call, key, shards)
    while (call.deadline.over === undefined) {
      const group = ready.shift()
      if (group === undefined) {
        const route = this.#groups.routes.cached(topic)
        if (route !== undefined) shards = readableGroups(route)
        const open = shards.filter((name) => !excluded.has(name) && this.#groups.has(name))
        if (open.length === 0 || this.#clock.mono() >= untilMono) break
        ready = await this.#watch(call, topic, open, untilMono)
        continue
      }
      if (this.#turns.size >= TURNS_MAX) this.#turns.clear()
      this.#turns.set(key, group)
      const result = await this.#claim(call, group, waitMs)
      if (result instanceof BrokerError) {
        // A claim with an unknown outcome is being released under this key, so the key is not used there again.
        // After a claim that had no effect, as during an election, the group is still watched.
        if (result.outcome === 'unknown' || !isRetryable(result)) excluded.add(group)
        if (!isRetryable(result)) refusal = result
      } else if (result.length > 2) return result
      else if (isEmpty(result)) waitMs = Math.min(2 * waitMs, CLAIM_WAIT_MS.max)
      else {
        excluded.add(group)
        refusal = result
      }
    }
    if (refusal instanceof BrokerError) throw refusal
    return refusal ?? emptyItems(this.#clock.wall())
  }

  /** The groups that have work now, in round-robin order. Those holding an earlier attempt's messages come first. */
  async #probe(call: Call, key: string, shards: readonly string[]): Promise<string[]> {
    const live = shards.filter((group) => this.#groups.links.isAvailable(group))
    const limitMs = Math.min(PROBE_MS_MAX, call.deadline.remainingMs() / 2)
    const states = await Promise.all(live.map((group) => this.#ask(call, group, 0, limitMs)))
    const last = this.#turns.get(key) ?? ''
    const ready = live.filter((_, i) => states[i] === 'ready')
    const held = live.filter((_, i) => states[i] === 'held')
    return [...held, ...ready.filter((group) => group > last), ...ready.filter((group) => group <= last)]
  }

  /** Waits for the first group that has work. Returns none if the polling time ends or the route changes first. */
  async #watch(call: Call, topic: string, open: readonly string[], untilMono: number): Promise<string[]> {
    const stop = new Aborter()
    const end = (): void => stop.abort(new BrokerError('CANCELLED', 'the wait is over'))
    const unsubscribe = this.#groups.routes.onChange((changed) => {
      if (changed === topic) end()
    })
    const waitMs = Math.max(0, untilMono - this.#clock.mono())
    const cancelTimer = this.#clock.timer(waitMs, end)
    const { signal } = call.deadline
    signal.addEventListener('abort', end, { once: true })
    const ready: string[] = []
    const watchOne = async (group: string): Promise<void> => {
      if ((await this.#ask(call, group, waitMs, waitMs + PROBE_MS_MAX, stop)) === 'idle') return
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
  async #ask(call: Call, group: string, waitMs: number, limitMs: number, stop?: Aborter): Promise<Readiness> {
    const head: GroupCallHead = { ...call.head, method: 'awaitMessages' }
    const watch = { ...call, head, onReplyLost: ignore }
    const result = await this.#leg(watch, group, waitMs, limitMs, stop)
    if (result instanceof BrokerError) return isRetryable(result) ? 'idle' : 'ready'
    return readinessOf(result)
  }

  #claim(call: Call, group: string, waitMs: number): Promise<Items | BrokerError> {
    const leftMs = call.deadline.remainingMs()
    return this.#leg(call, group, Math.min(waitMs, leftMs / 2), CLAIM_MS_MAX)
  }

  async #leg(
    call: Call,
    group: string,
    waitMs: number,
    limitMs: number,
    stop?: Aborter,
  ): Promise<Items | BrokerError> {
    const deadline = new Deadline(this.#clock, this.#clock.mono() + limitMs, stop ?? call.deadline.signal)
    try {
      const leg = { ...call, deadline, admission: this.#legs, reserveMs: limitMs - waitMs }
      return await this.#groups.routerOf(group).call(leg)
    } catch (error) {
      if (error instanceof BrokerError) return error
      throw error
    } finally {
      deadline.close()
    }
  }
}

/** If the topic is readable nowhere, returns all its groups, so that they refuse the receive. */
function readableGroups({ shards }: TopicRoute): string[] {
  const open = shards.filter(
    ({ permission }) => permission === Permission.READ || permission === Permission.READ_WRITE,
  )
  return (open.length > 0 ? open : shards).map(({ group }) => group)
}

function ignore(): void {}
