/** Finds the home group of the cluster, and holds an election if there is none. */
import { BrokerError } from '../../base/errors.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { hasHomeState } from '../../broker/api/holders.ts'
import type { Broker } from '../../broker/api/lifecycle.ts'
import type { GroupLinks } from '../../routing/groups/api.ts'
import { ELECTION, type ElectionRequest, servesAsHome, type Standing } from './election-calls.ts'

/** The failure of a search is cached for this long, so that the retries of callers do not flood the other groups. */
const FAILURE_MS = 250

export interface GroupLocatorOptions {
  readonly broker: Broker
  readonly links: Pick<GroupLinks, 'ownGroup' | 'calls' | 'isAvailable'>
  readonly clock: Clock
  readonly logger: Logger
}

export class GroupLocator {
  readonly #options: GroupLocatorOptions
  #known: string | undefined
  #search: Promise<string> | undefined
  #searchEndsMono = 0

  constructor(options: GroupLocatorOptions) {
    this.#options = options
  }

  /**
   * Runs a call at the last known home group. Rule: every other group refuses the call with WRONG_BROKER_GROUP. Throws
   * NO_LEADER if there is no home group or it has changed.
   */
  async atKnown<Reply>(call: (group: string) => Promise<Reply>): Promise<Reply> {
    try {
      return await call(this.#current() ?? (await this.find()))
    } catch (cause) {
      if (!(cause instanceof BrokerError) || cause.code !== 'WRONG_BROKER_GROUP') throw cause
      this.#known = undefined
      throw new BrokerError('NO_LEADER', cause.message, { cause, outcome: cause.outcome })
    }
  }

  /**
   * Runs an administrative call at the home group, without an election. A wrong group would not refuse such a call, so the
   * home group is looked up each time. If this member's own group has MQTT or AMQP state, the call runs there, so that an
   * operator can delete state that is stranded or prevents a rejoin.
   */
  async at<Reply>(call: (group: string) => Promise<Reply>): Promise<Reply> {
    const { broker, links } = this.#options
    const groups = [...broker.brokerGroups.groups.keys()]
    if (groups.length < 2 || hasHomeState(broker.machine)) return call(links.ownGroup)
    const [best] = await this.#best(groups)
    return call(best)
  }

  /** Finds or elects the home group. Concurrent callers share one search. Throws NO_LEADER. */
  find(): Promise<string> {
    const { clock } = this.#options
    if (this.#search !== undefined && clock.mono() < this.#searchEndsMono) return this.#search
    this.#searchEndsMono = Number.POSITIVE_INFINITY
    this.#search = this.#elect().then(
      (group) => {
        this.#searchEndsMono = 0
        return (this.#known = group)
      },
      (error: unknown) => {
        this.#searchEndsMono = clock.mono() + FAILURE_MS
        throw error
      },
    )
    return this.#search
  }

  #current(): string | undefined {
    const { broker, links } = this.#options
    if (servesAsHome(broker)) return links.ownGroup
    return this.#known !== undefined && links.isAvailable(this.#known) ? this.#known : undefined
  }

  async #elect(): Promise<string> {
    const { broker, links, logger } = this.#options
    const groups = [...broker.brokerGroups.groups.keys()]
    if (groups.length < 2) return links.ownGroup
    const best = await this.#best(groups)
    const [candidate, { isHome, epoch, hasState, obstacle }] = best
    if (isHome) return candidate
    if (obstacle !== undefined) throw unavailable(`${candidate} cannot be elected: ${obstacle}`)
    const yielded = await this.#ask(
      groups.filter((group) => group !== candidate),
      { type: 'yieldRole' },
    )
    if (yielded.silent.length > 0) throw unavailable(yielded.silent.join('; '))
    for (const [group, standing] of [best, ...yielded.standings]) {
      // If the directories differ, a group that this member does not know could be the home group.
      if (standing.groups.join() !== groups.join())
        throw unavailable(`${group} records other groups: finish "cluster join" or "cluster remove"`)
      if (standing.isHome || (standing.hasState && !hasState))
        throw unavailable(`${group} has begun to store MQTT or AMQP state`)
    }
    const taken = await this.#ask([candidate], { type: 'takeRole', epoch })
    if (taken.standings.get(candidate)?.isHome !== true)
      throw unavailable(taken.silent[0] ?? 'another election has intervened')
    logger.info({ brokerGroup: candidate }, 'home group elected')
    return candidate
  }

  /** The home group, or else the one to elect. Throws NO_LEADER if a group that does not answer could be either. */
  async #best(groups: readonly string[]): Promise<[group: string, standing: Standing]> {
    const { standings, silent } = await this.#ask(groups, { type: 'read' })
    // The sort is stable, so the first by name wins among equals.
    const [best] = [...standings].sort(([, one], [, other]) => rankOf(other) - rankOf(one))
    if (best === undefined || (silent.length > 0 && !best[1].isHome)) throw unavailable(silent.join('; '))
    return best
  }

  /** Sends the request to each group. A group whose version lacks the call cannot be the home group, and is left out. */
  async #ask(
    groups: readonly string[],
    request: ElectionRequest,
  ): Promise<{ standings: Map<string, Standing>; silent: string[] }> {
    const { calls } = this.#options.links
    const answers = await Promise.allSettled(
      groups.map((group) => calls.toLeader(ELECTION, request, { group })),
    )
    const standings = new Map<string, Standing>()
    const silent: string[] = []
    for (const [at, answer] of answers.entries()) {
      const group = groups[at] ?? ''
      if (answer.status === 'fulfilled') standings.set(group, answer.value)
      else if (!(answer.reason instanceof BrokerError)) throw answer.reason
      else if (answer.reason.code !== 'NOT_IMPLEMENTED')
        silent.push(`${group} does not answer (${answer.reason.message})`)
    }
    return { standings, silent }
  }
}

/** Ranks a candidate. A group with MQTT or AMQP state ranks highest, because electing another would strand that state. */
function rankOf({ hasState, isHome, obstacle }: Standing): number {
  return 4 * Number(hasState) + 2 * Number(isHome) + Number(obstacle === undefined)
}

function unavailable(reason: string): BrokerError {
  return new BrokerError('NO_LEADER', `no home group is available: ${reason}`)
}
