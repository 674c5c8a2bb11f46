/** The model of the commands: which messages each may take from a topic or from a consumer group, as the manual states it. */
import { nextPresent } from '../../../../src/base/gaps.ts'
import { isDeepStrictEqual } from 'node:util'
import { expiresAtOf } from '../../../../src/broker/consume/settle/time-to-live.ts'
import type { Operation } from '../../../../src/broker/machine/amqp/operations.ts'
import type { Command } from '../../../../src/broker/machine/commands.ts'
import type { MachineView } from '../../../../src/broker/machine/machine-view.ts'
import { selects } from '../checks/filter-model.ts'
import { keysIn } from '../clients/messages.ts'
import type { ClientRequests } from './client-requests.ts'
import type { Copy, Debt, QueueAccount, Step } from './step.ts'

const RETRY_TOPIC = /^%RETRY%(?<group>[^+]+)(\+(?<origin>.+))?$/

/** Why a group is no longer owed a message after this command; `false` if the message must be counted as lost. */
export function dischargeOf(step: Step, debt: Debt, copy: Copy, requests: ClientRequests): string | false {
  const { command, appended } = step
  const { offset } = copy
  const isOfDebt = ({ groupId, queue }: Place): boolean =>
    groupId === debt.groupId && queue === debt.queue.queue
  const isOfCopy = (place: Place & { readonly offset: number }): boolean =>
    isOfDebt(place) && place.offset === offset
  if (copy.isRedriven === true) return 'redriven'
  if (endsDebt(step, debt)) return 'deleted'
  if (resetTarget(command, debt) !== undefined) return 'reset'
  if (isPurged(command, debt.queue, offset)) return 'purged'
  if (appended.some(({ key, queue }) => key === copy.key && queue.topic === `%DLQ%${debt.group}`))
    return 'dead-lettered'
  if (command.type === 'ack' || command.type === 'expire') {
    if (!command.receipts.some(isOfCopy)) return false
    if (command.type === 'ack') {
      const keyAt = (index: number): Uint8Array =>
        (command.merged?.findLast(({ start }) => start <= index) ?? command).request
      return (
        command.receipts.some((receipt, i) => isOfCopy(receipt) && requests.hasAck(keyAt(i))) &&
        'acknowledged'
      )
    }
    const drops = {
      expired: hasExpired(step, copy) && 'expired',
      filtered: requests.holderRejects(debt, copy) && 'filtered after its claim',
      skipped: requests.hasSkip(debt, copy) && 'skipped',
    }
    return drops[command.reason ?? 'expired']
  }
  if (endsAsExpired(command, debt.queue, offset)) return hasExpired(step, copy) && 'expired'
  if (command.type === 'commitOffset' || command.type === 'updateOffset')
    return isOfDebt(command) && offset < command.offset && 'committed'
  if (command.type === 'amqpBatch')
    return (
      command.operations.map((operation) => amqpDischargeOf(step, operation, debt, copy)).find(Boolean) ??
      false
    )
  if (!('groupId' in command) || command.groupId !== debt.groupId) return false
  if (command.type === 'claim' || command.type === 'claimInOrder')
    return requests.rejects(command, copy.stored) ? 'filtered' : hasExpired(step, copy) && 'expired'
  if (command.type === 'requeue') return keysIn(command.stored).includes(copy.key) && 'requeued'
  return (
    command.type === 'syncLite' &&
    command.start !== null &&
    command.queues.includes(debt.queue.queue) &&
    'reset'
  )
}

/** Whether the command may delete a group's position in a queue. */
export function endsDebt(step: Step, { groupId, group, queue, source, hadPosition }: Debt): boolean {
  const { machine, command } = step
  if (deletesTopic(step, queue.topic)) return true
  // The manual lets an abandoned group go if it has no position, and the topic keeps nothing for it.
  if (
    command.type === 'reclaimGroups' &&
    hadPosition !== true &&
    machine.topic(queue.topic)?.keepUnconsumed === false
  )
    return true
  if (command.type === 'deleteGroup' && command.name === group) return true
  if (command.type === 'leaveTopic' && command.group === group)
    return [queue.topic, RETRY_TOPIC.exec(queue.topic)?.groups?.['origin']].includes(command.topic)
  if (source?.subscription === undefined || machine.groupById(groupId) !== undefined) return false
  if (!source.subscription.isDurable) return true
  if (command.type === 'amqpMaintain') return command.steps.some(({ type }) => type === 'deleteSubscription')
  const unsubscribes = (operation: Operation): boolean =>
    operation.type === 'attach'
      ? operation.source.subscription?.name === source.subscription?.name &&
        !isDeepStrictEqual(operation.source, source)
      : operation.type === 'detach' && operation.unsubscribes
  return command.type === 'amqpBatch' && command.operations.some(unsubscribes)
}

/** A retry topic is also deleted with its group, and with the topic that its messages came from. */
export function deletesTopic({ machine, command }: Step, topic: string): boolean {
  const { group, origin } = RETRY_TOPIC.exec(topic)?.groups ?? {}
  if (command.type === 'deleteTopic' && [topic, origin].includes(command.name)) return true
  if (command.type === 'deleteGroup' && command.name === group) return true
  return group?.startsWith('JMS_SUB_') === true && machine.group(group) === undefined
}

export function isPurged(command: Command, { queue }: QueueAccount, offset: number): boolean {
  return (
    command.type === 'purge' && command.queues.some((one) => one.queue === queue && offset < one.minOffset)
  )
}

/** Whether retention ends a kept message because its time to live is over, which is no loss. */
function endsAsExpired(command: Command, { queue }: QueueAccount, offset: number): boolean {
  if (command.type === 'endStranded')
    return (
      command.reason === 'expired' && command.queue === queue && command.offsets.some((one) => one === offset)
    )
  const ended =
    command.type === 'trim'
      ? command.queues.find((one) => one.queue === queue && offset < one.minOffset)?.ended
      : undefined
  return ended?.reason === 'expired' && offset >= ended.from
}

/** Where a reset puts the group; `undefined` if the command is no reset of this position. */
export function resetTarget(command: Command, { groupId, queue }: Debt): number | undefined {
  if (command.type !== 'resetOffsets' || command.groupId !== groupId) return undefined
  const place = command.queues.find((one) => one.queue === queue.queue)
  return place && Math.min(nextPresent(queue, place.offset), queue.nextOffset)
}

/** Whether a shrink has taken the queue out of the routes of classic consumers. */
export function isHidden(machine: MachineView, { topicId, queue }: QueueAccount): boolean {
  const { queues = [], readQueueCount = 0 } = machine.topicById(topicId) ?? {}
  return readQueueCount > 0 && queues.indexOf(queue) >= readQueueCount
}

interface Place {
  readonly groupId: number
  readonly queue: number
}

/** The selector of a subscription consumes what it rejects. That of a queue's consumer leaves it to the others. */
function amqpDischargeOf(
  step: Step,
  operation: Operation,
  { groupId, source }: Debt,
  copy: Copy,
): string | false {
  if (operation.type === 'settle' || operation.type === 'commit') {
    const own = operation.settlements.filter(
      ({ group, queue }) => group === groupId && queue === copy.queue.queue,
    )
    return own.some(({ offset, outcome }) => offset === copy.offset && outcome === 'accept') && 'acknowledged'
  }
  if (operation.type !== 'grant') return false
  if (hasExpired(step, copy)) return 'expired'
  return (
    source !== undefined &&
    source.selector !== '' &&
    !selects({ language: 'sql', text: source.selector }, copy.stored) &&
    'filtered'
  )
}

export function hasExpired({ machine }: Step, { stored }: Copy): boolean {
  const expiresAtMs = expiresAtOf(stored)
  return expiresAtMs > 0 && expiresAtMs <= machine.now + machine.setBackMs
}
