/** The order of the lists of `dledger.v1.Amqp`, and what a caller who may list only some topics sees of them. */
import { type Place, selectPage } from '../../../admin/list-page.ts'
import { onEvery, onTopic } from '../../../auth/permission.ts'
import type { Principal } from '../../../auth/principal.ts'
import { isTemporaryAddress, topicOfAddress } from '../../../base/amqp/names.ts'
import { HOME_LIST_MAX } from '../../../base/limits.ts'
import type { Scheduler } from '../../../base/scheduler.ts'
import type {
  AmqpQueue,
  AmqpQueueList,
  AmqpSubscription,
  AmqpSubscriptionList,
  ListAmqpBacklogsRequest,
} from '../../../rpc/generated/amqp-types.ts'

type Caller = Pick<Principal, 'may'>
type Backlogs = AmqpQueueList | AmqpSubscriptionList

/** Names are not unique, but the keys of a list must be. */
export function keyOf(name: string, id: number): string {
  return `${name}\0${id}`
}

/** The sort position of a row; `undefined` if the row does not match the request. */
export function backlogPlace(
  row: AmqpQueue | AmqpSubscription,
  { contains, largestBacklogFirst }: ListAmqpBacklogsRequest,
): Place | undefined {
  const texts = 'id' in row ? [row.name, row.containerId, row.address] : [row.address]
  if (!texts.some((text) => text.includes(contains))) return undefined
  return {
    weight: largestBacklogFirst ? row.backlog : 0,
    key: 'id' in row ? keyOf(row.name, row.id) : row.address,
  }
}

/**
 * No policy can name a temporary destination, and knowing its address suffices to send to it. Listing one therefore needs
 * the permission for every topic.
 */
export function seesAddress(caller: Caller, address: string): boolean {
  return caller.may(
    isTemporaryAddress(address)
      ? onEvery('Topic', 'List', 'Get')
      : onTopic(topicOfAddress(address), 'List', 'Get'),
  )
}

/** Pages the visible rows of the leader's whole list. The total and the cursor of a filtered page would reveal hidden names. */
export async function visibleBacklogs(
  scheduler: Scheduler,
  caller: Caller,
  request: ListAmqpBacklogsRequest,
  list: (request: ListAmqpBacklogsRequest) => Promise<Backlogs>,
): Promise<object> {
  const visible: (AmqpQueue | AmqpSubscription)[] = []
  let page: Backlogs | undefined
  do {
    page = await list({
      ...request,
      largestBacklogFirst: false,
      limit: HOME_LIST_MAX,
      cursor: page?.next ?? '',
    })
    for (const row of 'queues' in page ? page.queues : page.subscriptions)
      if (seesAddress(caller, row.address)) visible.push(row)
  } while (page.next !== '')
  const { rows, total, next } = await selectPage(
    visible,
    (row) => backlogPlace(row, request),
    request,
    scheduler,
  )
  return { ['queues' in page ? 'queues' : 'subscriptions']: rows, total, next }
}
