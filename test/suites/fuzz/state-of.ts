/** What a refused request must not change, as a text to compare. */
import { queueOffset } from '../../../src/base/brand.ts'
import type { QueueNumber } from '../../../src/broker/machine/commands.ts'
import { attemptOf } from '../../../src/broker/machine/consume/claims/delivery-number.ts'
import { isDeadLetterTopic } from '../../../src/broker/machine/catalog/topics.ts'
import type { MachineView } from '../../../src/broker/machine/machine-view.ts'
import type { GroupView } from '../../../src/broker/machine/view.ts'
import { allQueuesOf } from '../../../src/broker/catalog/topic-queues.ts'
import type { SimBroker } from '../../support/simulated/sim-broker.ts'

/**
 * Meanwhile messages come due and become dead letters: what waits, what is in flight and what stands in queues is
 * counted together, and topics of dead letters are not listed.
 */
export function stateOf({ broker: { machine }, ledgers }: SimBroker): string {
  const groups = [...machine.groups()]
  const topics = [...machine.topics()]
  const places: unknown[] = []
  let messages = machine.timers.count
  for (const queue of topics.flatMap((topic) => [...allQueuesOf(machine, topic)])) {
    messages += machine.queue(queue)?.nextOffset ?? 0
    for (const group of groups) {
      const consumer = machine.consumer(group.id, queue)
      if (consumer === undefined) continue
      messages += consumer.inFlight
      places.push([group.id, queue, consumer.cursor, claimsOf(machine, group, queue)])
    }
  }
  return JSON.stringify({
    topics: topics
      .filter(({ name }) => !isDeadLetterTopic(name))
      .map((one) => [
        one.name,
        one.messageType,
        one.queues,
        one.permission,
        one.retentionMs,
        one.liteExpirationMs,
      ]),
    groups: groups.map((one) => [one.name, one.start, one.policy, one.topics]),
    messages,
    places,
    offsets: groups.flatMap(({ id }) =>
      [...machine.pullQueues(id)].map((queue) => [id, queue, machine.pullOffset(id, queue)?.offset]),
    ),
    lite: [...machine.liteSubscriptions()].map(({ groupId, queues }) => [groupId, ...queues]),
    transactions: machine.transactionCounts.open,
    forwards: [...machine.forwards()].map(({ from, to }) => [from, to]),
    ledgers: [...ledgers.ledgers()].map((one) => [one.name, one.retention, one.nextIndex]),
  })
}

/** Without what time alone changes: last attempts, which end as dead letters, and deadlines that are renewed. */
function claimsOf(machine: MachineView, group: GroupView, queue: QueueNumber): unknown[] {
  const { committed = 0, cursor = 0 } = machine.consumer(group.id, queue) ?? {}
  const claims: unknown[] = []
  for (let offset: number = committed; offset < cursor; offset++) {
    const claim = machine.claimAt(group.id, queue, queueOffset(offset))
    if (claim === undefined || attemptOf(claim.attempt) >= group.attemptsMax) continue
    claims.push([offset, claim.attempt, claim.autoRenew ? 0 : claim.visibleAt - machine.pausedMs])
  }
  return claims
}
