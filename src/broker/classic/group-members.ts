/** Members and subscriptions of classic consumer groups. The log holds them, and a lease for each member. */
import { isDeepStrictEqual } from 'node:util'
import { BrokerError } from '../../base/errors.ts'
import { checkClientId, checkInteger, checkText } from '../../base/text/request-rules.ts'
import { TOOLS_GROUP } from '../../base/text/system-names.ts'
import type { LeaseTerms } from '../lease/leases.ts'
import { parseSubscription } from '../filter/parse-filter.ts'
import { isRetryTopic, RETRY_PREFIX } from '../machine/catalog/topics.ts'
import { CLASSIC_SUBSCRIPTIONS_MAX } from '../machine/classic/classic-group.ts'
import { supersedes } from '../machine/classic/membership.ts'
import type { GroupId } from '../machine/commands.ts'
import { NO_FILTER } from '../machine/subscription/subscription-commands.ts'
import type { GroupView } from '../machine/view.ts'
import { type ClassicContext, proposeClassic } from './classic-context.ts'
import type { ClassicMember, ClassicSubscription } from './classic-operations.ts'
import type { MemberFilters } from './member-filters.ts'

/** RocketMQ: channelExpiredTimeout. Clients send a heartbeat every 30 s. */
const MEMBER_LEASE: LeaseTerms = { ttlMs: 120_000, slackMs: 5_000 }
/** Of an address, a topic name and the names of a member's settings. */
const FIELD_BYTES_MAX = 512
const EXPRESSION_BYTES_MAX = 65_535

export class GroupMembers {
  readonly #context: ClassicContext
  readonly #filters: MemberFilters

  constructor(context: ClassicContext, filters: MemberFilters) {
    this.#filters = filters
    this.#context = context
  }

  async register(
    name: string,
    member: ClassicMember,
    subscriptions: readonly ClassicSubscription[],
  ): Promise<void> {
    requireValid(member, subscriptions)
    const group = await this.#context.names.contact(name, null)
    const renew = (): Promise<void> =>
      this.#context.leases.renew([leaseOf(group.id, member.clientId)], MEMBER_LEASE)
    // A member stays although its changes are refused, and a client that cannot join gets no lease.
    if (group.classic?.members.some(({ clientId }) => clientId === member.clientId) === true) await renew()
    await this.#filters.heartbeat(group, member, subscriptions, async () => {
      if (this.#isKnown(group, member, subscriptions)) return
      await proposeClassic(this.#context, { type: 'joinGroup', groupId: group.id, member, subscriptions })
      await renew()
    })
  }

  /** Records the subscriptions of a registered member. Broadcasting consumers and tools commit nothing, and are owed nothing. */
  async subscribe(
    name: string,
    member: ClassicMember,
    subscriptions: readonly ClassicSubscription[],
    user: string | undefined,
  ): Promise<void> {
    if (member.isBroadcasting || name === TOOLS_GROUP) return
    const startsAtOldest = member.consumeFromWhere === 'CONSUME_FROM_FIRST_OFFSET'
    const hasOtherTopics = subscriptions.filter(({ topic }) => !isRetryTopic(topic)).length > 1
    const first = { startsAtOldest, hasOtherTopics, user }
    await Promise.all(
      subscriptions.map((one) =>
        this.#context.names.subscribe(name, one.topic, {
          ...first,
          filter: parseSubscription(one)?.text ?? NO_FILTER,
        }),
      ),
    )
  }

  async unregister(name: string, clientId: string): Promise<void> {
    checkClientId(clientId)
    const group = this.#context.view.group(name)
    if (group === undefined) return
    await proposeClassic(this.#context, { type: 'leaveGroup', groupId: group.id, clientId })
  }

  /** Removes the group's silent members from the log. */
  async expire({ id: groupId, classic }: GroupView): Promise<void> {
    const silent =
      classic?.members.filter(({ clientId }) => this.silentMs(groupId, clientId) > MEMBER_LEASE.ttlMs) ?? []
    await Promise.all(
      silent.map(({ clientId }) => proposeClassic(this.#context, { type: 'leaveGroup', groupId, clientId })),
    )
  }

  /** A lower bound on the time since a member's last heartbeat, counting only periods with a leader. */
  silentMs(groupId: GroupId, clientId: string): number {
    return MEMBER_LEASE.ttlMs - this.#context.leases.remainingMs(leaseOf(groupId, clientId), MEMBER_LEASE)
  }

  /** Whether a `joinGroup` would change nothing but the address: a client has a connection to each member. */
  #isKnown(
    { name, classic }: GroupView,
    member: ClassicMember,
    subscriptions: readonly ClassicSubscription[],
  ): boolean {
    const stored = classic?.members.find(({ clientId }) => clientId === member.clientId)
    if (classic === undefined || stored === undefined) return false
    if (this.#context.view.topic(RETRY_PREFIX + name) === undefined) return false
    if (!isDeepStrictEqual(stored, { ...member, address: stored.address })) return false
    const byTopic = new Map(classic.subscriptions.map((one) => [one.topic, one]))
    const hasDropped = classic.members.length === 1 && byTopic.size > subscriptions.length
    return !hasDropped && !subscriptions.some((one) => supersedes(one, byTopic.get(one.topic)))
  }
}

function requireValid(member: ClassicMember, subscriptions: readonly ClassicSubscription[]): void {
  checkClientId(member.clientId)
  for (const text of [member.address, member.language, member.consumeType, member.consumeFromWhere]) {
    checkText('a setting of a consumer', text, FIELD_BYTES_MAX)
  }
  checkInteger('a version', member.version, 0, 0xffff_ffff)
  if (subscriptions.length > CLASSIC_SUBSCRIPTIONS_MAX) {
    throw new BrokerError(
      'LIMIT_REACHED',
      `a consumer can have at most ${CLASSIC_SUBSCRIPTIONS_MAX} subscriptions`,
    )
  }
  for (const { topic, expressionType, expression, version } of subscriptions) {
    checkText('a topic name', topic, FIELD_BYTES_MAX)
    checkText('an expression type', expressionType, FIELD_BYTES_MAX)
    checkText('a filter expression', expression, EXPRESSION_BYTES_MAX)
    checkInteger('a version', version)
  }
}

function leaseOf(groupId: GroupId, clientId: string): string {
  return `member/${groupId}/${clientId}`
}
