/**
 * Follows what each queue owes each consumer group. After every command, an owed message is still deliverable, or the
 * command discharges it (`rules.ts`), or the same command has raised the group's loss counters for it.
 */
import { assert } from '../../../../src/base/assert.ts'
import { DESTINATION_KINDS } from '../../../../src/base/attributes/topic.ts'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic-types.ts'
import { queueOffset } from '../../../../src/base/brand.ts'
import { skipGap } from '../../../../src/base/gaps.ts'
import type { Group } from '../../../../src/broker/machine/catalog/groups.ts'
import { attemptOf } from '../../../../src/broker/machine/consume/claims/delivery-number.ts'
import { MESSAGE_GROUP_ORDER_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { SubscribeGroup } from '../../../../src/broker/machine/subscription/subscription-commands.ts'
import type { Cluster } from '../member/cluster.ts'
import type { ClientRequests } from './client-requests.ts'
import { dischargeOf, hasExpired, isHidden, resetTarget } from './rules.ts'
import type { Copy, Debt, QueueAccount, Step } from './step.ts'

/** A trim or a floor that the leader planned before a topic began to keep, or before a reset, can commit this much later. */
const PLANNED_MS_MAX = 10_000

interface GroupAccount {
  readonly debts: Map<number, Debt>
  /** The serial number of the last copy before the group was created. */
  readonly createdAfter: number
  /** A send that the leader took before this time raced with the creation. */
  readonly createdMs: number
  /** The topics in which the subscription may start later than its group. */
  readonly ownStarts: Set<string>
  countedLost: number
  /** The messages that the group took while it was promised no order. */
  readonly unordered: Set<Copy>
}

export class GroupAccounts {
  readonly #clientRequests: ClientRequests
  readonly #cluster: Cluster
  readonly #queues: ReadonlyMap<number, QueueAccount>
  readonly #groups = new Map<number, GroupAccount>()
  readonly #hidden = new Set<QueueAccount>()
  /** The request keys of resets and ordered claims. A repeat changes nothing. */
  readonly #requests = new Set<string>()
  #serial = 0

  constructor(cluster: Cluster, queues: ReadonlyMap<number, QueueAccount>, clientRequests: ClientRequests) {
    this.#clientRequests = clientRequests
    this.#cluster = cluster
    this.#queues = queues
  }

  follow(step: Step): void {
    const { machine, appended } = step
    for (const { id } of machine.groups())
      if (!this.#groups.has(id))
        this.#groups.set(id, {
          debts: new Map(),
          createdAfter: this.#serial,
          createdMs: machine.now + machine.setBackMs,
          ownStarts: new Set(),
          countedLost: 0,
          unordered: new Set(),
        })
    this.#serial = appended.at(-1)?.serial ?? this.#serial
    const losses = machine.losses()
    for (const [id, account] of this.#groups) {
      const group = machine.groupById(id) as Group | undefined
      if (group !== undefined) this.#openDebts(step, group, account)
      const lost: Copy[] = []
      for (const debt of account.debts.values())
        if (!this.#settle(step, group, debt, lost)) account.debts.delete(debt.queue.queue)
      const { undelivered = 0, unacknowledged = 0 } = losses.get(id) ?? {}
      if (lost.length > 0)
        checkCounted(step, group?.name ?? id, lost, undelivered + unacknowledged - account.countedLost)
      account.countedLost = undelivered + unacknowledged
      if (group === undefined) this.#groups.delete(id)
    }
    this.#checkReset(step)
    this.#checkShrink(step)
    this.#checkOrder(step)
    this.#checkMessageGroups(step)
  }

  #openDebts(step: Step, group: Group, account: GroupAccount): void {
    const { command, machine } = step
    if (command.type === 'subscribe' && command.group === group.name && hasOwnStart(command, group))
      account.ownStarts.add(command.topic)
    // This runs for every group after every command, so it allocates as little as it can.
    const open = (_: unknown, number: number): void => this.#openDebt(step, group, account, number)
    if (group.consumers.size > 0) group.consumers.forEach(open)
    if (group.pullOffsets.size > 0) group.pullOffsets.forEach(open)
    for (const topicId of group.subscriptions.byTopicId.keys()) {
      for (const number of machine.topicById(topicId)?.queues ?? [])
        if (!account.debts.has(number)) this.#openDebt(step, group, account, number)
    }
  }

  #openDebt({ machine }: Step, group: Group, account: GroupAccount, number: number): void {
    const known = account.debts.get(number)
    // The offsets of gRPC pull consumers are independent of the position that the first receive creates.
    const isReplaced =
      known?.isPulled === true &&
      group.classic === undefined &&
      group.consumers.has(number) &&
      group.pullOffsets.has(number)
    if (known !== undefined && !isReplaced) return
    const queue = this.#queues.get(number)
    const position = queue && cursorOf(group, queue)
    if (queue === undefined || position === undefined) return
    account.debts.set(number, {
      groupId: group.id,
      group: group.name,
      queue,
      source: machine.amqp.byGroup.get(group.id)?.fields.source,
      held: new Set(),
      ended: new Set(),
      cursor: Math.min(position, latestStart(group, account, queue)),
      isPulled: false,
      // All debts have one shape, which keeps `#settle` fast.
      hadPosition: false,
      keptFrom: undefined,
      storedMax: 0,
      heldCount: -1,
      keptSince: undefined,
      orderedSince: undefined,
    })
  }

  /** Adds the messages that the group has lost by this step to `lost`. Returns whether the position still exists. */
  #settle(step: Step, group: Group | undefined, debt: Debt, lost: Copy[]): boolean {
    const { queue, held } = debt
    const consumer = group?.consumers.get(queue.queue)
    const cursor = group && this.#queues.has(queue.queue) ? cursorOf(group, queue) : undefined
    const heldCount = consumer === undefined ? 0 : consumer.inFlight.size + consumer.parked
    debt.isPulled = consumer === undefined
    debt.hadPosition ||= consumer !== undefined || group?.pullOffsets.has(queue.queue) === true
    const { keptFrom = 0, storedMax = 0 } = debt
    if (consumer !== undefined)
      debt.storedMax = Math.max(storedMax, group?.pullOffsets.get(queue.queue)?.offset ?? 0)
    debt.keptFrom = step.machine.queue(queue.queue)?.keptFrom
    const now = step.machine.timeWithLeader
    debt.keptSince =
      isKept(step, group, debt) && (cursor ?? 0) >= debt.cursor ? (debt.keptSince ?? now) : undefined
    debt.orderedSince = isOrderPromised(step, group, debt) ? (debt.orderedSince ?? now) : undefined
    if (queue.justCut.length > 0) this.#cluster.tally.add('accounted: gap')
    const isUnchanged = cursor === debt.cursor && heldCount === debt.heldCount && queue.justCut.length === 0
    if (isUnchanged && step.reply.type !== 'acked') return true
    const [start, end] = [debt.cursor, cursor ?? queue.nextOffset]
    for (let offset = start; offset < end; offset++) if (!queue.cut.has(offset)) held.add(offset)
    for (const offset of queue.justCut) if (offset >= start) held.add(offset)
    Object.assign(debt, { cursor: end, heldCount })
    for (const offset of held) {
      if (
        offset < end &&
        (step.machine.stateOf(debt.groupId, queue.queue, queueOffset(offset)) ?? 'done') !== 'done'
      )
        continue
      held.delete(offset)
      const copy = offset < end || queue.cut.has(offset) ? queue.copies.get(offset) : undefined
      if (copy === undefined) continue
      const discharge = dischargeOf(step, debt, copy, this.#clientRequests)
      // A group that both receives and pulls has consumed what lies before its stored offset, wherever its cursor is.
      const wasPulled =
        step.command.type === 'trim' && offset < (group?.pullOffsets.get(queue.queue)?.offset ?? 0)
      if (discharge === false && !wasPulled) lost.push(copy)
      if (now - (debt.keptSince ?? now) > PLANNED_MS_MAX && !(debt.ended.has(offset) && offset < keptFrom)) {
        const facts = { group: debt.group, message: describe(copy), by: step.command.type }
        // A message that is in flight or parked stays kept, whatever offset the group stores.
        const wasPassed = (wasPulled || offset < Math.min(storedMax, keptFrom)) && offset >= start
        if (wasPassed && !wasPulled && discharge === false)
          this.#cluster.tally.add('accounted: passed by a forgotten offset')
        const hasEnded = discharge !== false || wasPassed || hasExpired(step, copy)
        assert(hasEnded, 'no kept message is lost', facts)
        if (copy.position < step.machine.floors.position)
          this.#cluster.tally.add('accounted: kept beyond its segment')
      }
      debt.ended.add(offset)
      this.#cluster.tally.add(`accounted: ${discharge || 'counted as lost'}`)
    }
    return cursor !== undefined
  }

  #checkReset({ command, reply }: Step): void {
    if (command.type !== 'resetOffsets' || reply.type === 'inProgress' || this.#isRepeat(command.request))
      return
    for (const debt of this.#debtsOf(command.groupId)) {
      const { group, queue, cursor, held } = debt
      const target = resetTarget(command, debt)
      const asked = command.queues.find((one) => one.queue === queue.queue)?.offset ?? 0
      const holdsOnlyStranded = [...held].every((offset) => offset >= asked && offset < queue.minOffset)
      if (target !== undefined)
        assert(cursor === target && holdsOnlyStranded, 'a reset puts a group at its target', {
          group,
          topic: queue.topic,
          cursor,
          target,
        })
    }
  }

  #checkShrink({ machine, command }: Step): void {
    if (command.type !== 'updateTopic') return
    for (const queue of this.#queues.values()) {
      const wasHidden = this.#hidden.delete(queue)
      if (!isHidden(machine, queue)) continue
      this.#hidden.add(queue)
      if (wasHidden) continue
      this.#cluster.tally.add('accounted: shrink')
      for (const group of machine.groups()) {
        const { cursor = queue.nextOffset } = this.#groups.get(group.id)?.debts.get(queue.queue) ?? {}
        const isStranded = group.isPulled(queue.topicId) && cursor < queue.nextOffset
        assert(!isStranded, 'a shrink hides no backlog from classic consumers', {
          group: group.name,
          topic: queue.topic,
        })
      }
    }
  }

  /** A FIFO group gets a message only after, or in one batch behind, all that it is owed of the same lane. */
  #checkOrder({ machine, command, reply }: Step): void {
    if (command.type !== 'claimInOrder' || reply.type !== 'claimed') return
    if (machine.groupById(command.groupId)?.fifo !== true || this.#isRepeat(command.request)) return
    const debts = this.#debtsOf(command.groupId).filter(({ queue }) => queue.topicId === command.topicId)
    const owed = new Set(debts.flatMap(owedCopies))
    const lanes = new Set<Copy['lane']>()
    for (const { queue, offset, attempt, uncounted = 0 } of reply.messages) {
      const copy = this.#queues.get(queue)?.copies.get(offset)
      // Dead letters and retries have left their lanes.
      if (copy?.lane === undefined || copy.queue.topic.startsWith('%')) continue
      const earlier = [...owed].find(({ lane, serial }) => lane === copy.lane && serial < copy.serial)
      const facts = { group: debts[0]?.group, message: describe(copy), earlier: earlier && describe(earlier) }
      assert(earlier === undefined, 'a FIFO group gets each message group in order', facts)
      if (lanes.has(copy.lane))
        assert(attemptOf(attempt) - uncounted === 1, 'a message behind another has used no attempt', facts)
      lanes.add(copy.lane)
      owed.delete(copy)
      this.#cluster.tally.add('accounted: delivered in order')
    }
  }

  /** Any other group gets a message of a message group only after it has finished the earlier ones, by whichever command. */
  #checkMessageGroups({ machine, command, reply }: Step): void {
    if ((command.type !== 'claim' && command.type !== 'claimInOrder') || reply.type !== 'claimed') return
    const account = this.#groups.get(command.groupId)
    if (account === undefined || machine.groupById(command.groupId)?.fifo !== false) return
    if (this.#isRepeat(command.request)) return
    const taken = [...reply.messages, ...(command.type === 'claimInOrder' ? command.messages : [])]
    for (const [at, { queue, offset }] of taken.entries()) {
      const [copy, debt] = [this.#queues.get(queue)?.copies.get(offset), account.debts.get(queue)]
      if (copy?.lane === undefined || debt === undefined || copy.queue.topic.startsWith('%')) continue
      const now = machine.timeWithLeader
      if (now - (debt.orderedSince ?? now) <= PLANNED_MS_MAX) account.unordered.add(copy)
      if (at >= reply.messages.length || account.unordered.has(copy)) continue
      const earlier = this.#debtsOf(command.groupId)
        .filter((one) => one.queue.topicId === debt.queue.topicId)
        // A reset of one queue brings messages back that later ones of other queues have already followed.
        .flatMap((one) => owedCopies(one).filter(({ offset }) => one === debt || !one.ended.has(offset)))
        .find((one) => one.lane === copy.lane && one.serial < copy.serial && !account.unordered.has(one))
      const facts = { group: debt.group, message: describe(copy), earlier: earlier && describe(earlier) }
      assert(earlier === undefined, 'every group gets each message group in order', facts)
      this.#cluster.tally.add('accounted: delivered by message group')
    }
  }

  #debtsOf(groupId: number): Debt[] {
    return [...(this.#groups.get(groupId)?.debts.values() ?? [])]
  }

  #isRepeat(request: Uint8Array): boolean {
    return this.#requests.size === this.#requests.add(request.join()).size
  }
}

function isOrderPromised({ machine }: Step, group: Group | undefined, { queue }: Debt): boolean {
  const type = machine.topicById(queue.topicId)?.messageType
  if (type !== TOPIC_TYPES.FIFO && type !== TOPIC_TYPES.MIXED) return false
  if (group === undefined || group.name.startsWith('JMS_')) return false
  return machine.level >= MESSAGE_GROUP_ORDER_LEVEL && group.policy.unordered !== true
}

function isKept({ machine }: Step, group: Group | undefined, { queue, isPulled }: Debt): boolean {
  if (group === undefined || (group.isPulled(queue.topicId) && !isPulled)) return false
  const topic = machine.topicById(queue.topicId)
  if (topic?.keepUnconsumed === true && topic.destination !== DESTINATION_KINDS.undecided) return true
  if (machine.topicById(queue.topicId)?.retentionMs !== 0) return false
  return (
    machine.amqp.byGroup.get(group.id)?.fields.keepsUnconsumed === true && !queue.topic.startsWith('%DLQ%')
  )
}

/** A subscription that has never read is owed the messages from its start on. */
function cursorOf(
  { consumers, pullOffsets, subscriptions }: Group,
  { queue, queueId, topicId, minOffset, gaps }: QueueAccount,
): number | undefined {
  const cursor =
    consumers.get(queue)?.cursor ??
    pullOffsets.get(queue)?.offset ??
    subscriptions.byTopicId.get(topicId)?.startIn({ queue, queueId })
  return cursor === undefined ? undefined : skipGap(gaps, Math.max(cursor, minOffset))
}

/** An operator can declare any start, and an established classic group starts at the end of a topic that it adds. */
function hasOwnStart({ use }: SubscribeGroup, { classic, start, subscriptions }: Group): boolean {
  return (
    use === 'none' ||
    use === 'declare' ||
    (classic !== undefined && start.from === 'default' && subscriptions.all().length > 1)
  )
}

/** A group that does not start at a time is owed every retained message that arrived after its creation. */
function latestStart(
  { start }: Group,
  { createdAfter, createdMs, ownStarts }: GroupAccount,
  queue: QueueAccount,
): number {
  if (ownStarts.has(queue.topic)) return queue.nextOffset
  if (start.from === 'earliest') return queue.minOffset
  let offset = queue.nextOffset
  if (start.from === 'time') return offset
  const isOwed = (copy: Copy | undefined): boolean =>
    copy !== undefined && copy.serial > createdAfter && copy.takenMs >= createdMs
  while (offset > queue.minOffset && isOwed(queue.copies.get(offset - 1))) offset--
  return offset
}

function owedCopies({ queue, held, cursor }: Debt): Copy[] {
  const backlog = Array.from({ length: queue.nextOffset - cursor }, (_, at) => cursor + at)
  return [...held, ...backlog.filter((offset) => !queue.cut.has(offset))].flatMap(
    (offset) => queue.copies.get(offset) ?? [],
  )
}

function checkCounted(
  { command }: Step,
  group: string | number,
  lost: readonly Copy[],
  counted: number,
): void {
  const facts = { group, by: command.type, lost: lost.length, counted, first: lost.slice(0, 3).map(describe) }
  assert(lost.length <= counted, 'a message is delivered, deliverable or counted as lost', facts)
}

function describe({ key, queue, offset }: Copy): string {
  return `${key} at ${queue.topic}/${queue.queueId}/${offset}`
}
