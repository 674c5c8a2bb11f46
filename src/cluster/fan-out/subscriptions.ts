/** Subscriptions across broker groups. Each group of a topic has its own copy of a subscription, and its own backlog. */
import { cursorOf, pageSize } from '../../admin/list-page.ts'
import { subscriptionPlace } from '../../admin/subscription-admin.ts'
import type {
  CreateSubscriptionRequest,
  CreateSubscriptionResponse,
  DeleteSubscriptionResponse,
  ListSubscriptionsRequest,
  ListSubscriptionsResponse,
  SubscriptionDescription,
  SubscriptionRequest,
  SubscriptionSummary,
  UpdateSubscriptionRequest,
} from '../../rpc/generated/admin-types.ts'
import {
  completed,
  coverageOf,
  gather,
  isUnavailable,
  type Part,
  readGroups,
  selectGroups,
} from './fan-out.ts'
import { CHANGE_SHARE, type GroupClients, PREPARATION_SHARE } from './group-client.ts'
import { type Copies, copiesBy, minOf, sumOf } from './merge.ts'
import { deleteAndSpread, exchangeSubscriptions } from './subscription-exchange.ts'

const ABSENT = ['GROUP_NOT_FOUND'] as const

/** Succeeds without the unavailable broker groups, which copy the subscription before they release any message. */
export async function createSubscription(
  cluster: GroupClients,
  request: CreateSubscriptionRequest,
): Promise<CreateSubscriptionResponse> {
  await exchangeSubscriptions(cluster.within(PREPARATION_SHARE), request)
  const changing = cluster.within(CHANGE_SHARE)
  const results = await gather(
    selectGroups(cluster, request.brokerGroups),
    (group) => changing.on(group).admin('CreateSubscription', { ...request, brokerGroups: [] }),
    ['TOPIC_NOT_FOUND'],
  )
  const canCopy = results.parts.length > 0 && results.failed.every(isUnavailable)
  const answers = completed(canCopy ? { ...results, failed: [] } : results)
  const learners = await exchangeSubscriptions(cluster, request, results.failed)
  const { parts, absent } = answers
  const { fifo } = parts[0].value
  const createdGroup = parts.some(({ value }) => value.createdGroup)
  // As with `CreateGroup`, the broker groups without the topic get the consumer group too: its clients may connect to any.
  const elsewhere = await gather(createdGroup ? absent.map(({ group }) => group) : [], (group) =>
    cluster.on(group).admin('CreateGroup', { name: request.group, fifo }),
  )
  const warnings = [
    ...results.failed.map(
      ({ group }) =>
        `broker group ${group} is unavailable, so its messages are not counted; ${learners.has(group) ? 'it copies the subscription when it returns, unless it has one with an earlier start' : 'run "cluster sync" when it returns, and it keeps its messages until then'}`,
    ),
    ...elsewhere.failed.map(
      ({ group, error }) => `the consumer group was not created in broker group ${group} (${error.message})`,
    ),
  ]
  return {
    subscription: mergeOne(parts),
    created: parts.some(({ value }) => value.created),
    createdGroup,
    fifo,
    coverage: coverageOf(answers, warnings),
  }
}

/** All groups page in the same order, so the first rows of the union of their pages lack no copy. */
export async function listSubscriptions(
  cluster: GroupClients,
  request: ListSubscriptionsRequest,
): Promise<ListSubscriptionsResponse> {
  const answers = await readGroups(cluster, request, (on) =>
    on.admin('ListSubscriptions', { ...request, brokerGroups: [] }),
  )
  const all = copiesBy(answers.parts, (value) => value.subscriptions, keyOf)
  const subscriptions = all.slice(0, pageSize(request.limit)).map(mergeSummaries)
  const hasMore = subscriptions.length < all.length || answers.parts.some(({ value }) => value.next !== '')
  const last = hasMore ? subscriptions.at(-1) : undefined
  return {
    subscriptions,
    next: last === undefined ? '' : cursorOf(subscriptionPlace(last)),
    coverage: coverageOf(answers),
  }
}

export async function describeSubscription(
  cluster: GroupClients,
  request: SubscriptionRequest,
): Promise<SubscriptionDescription> {
  const { group, topic } = request
  const answers = await readGroups(
    cluster,
    request,
    (on) => on.admin('DescribeSubscription', { group, topic }),
    ABSENT,
  )
  return { ...mergeDescriptions(answers.parts), coverage: coverageOf(answers) }
}

/** Succeeds without the unavailable broker groups, which adopt the newest setting when they return. */
export async function updateSubscription(
  cluster: GroupClients,
  request: UpdateSubscriptionRequest,
): Promise<SubscriptionDescription> {
  await exchangeSubscriptions(cluster.within(PREPARATION_SHARE), request)
  const changing = cluster.within(CHANGE_SHARE)
  const results = await gather(
    selectGroups(cluster, []),
    (group) => changing.on(group).admin('UpdateSubscription', request),
    ABSENT,
  )
  const learners = await exchangeSubscriptions(cluster, request, results.failed)
  const canSpread =
    results.parts.length > 0 && results.failed.every((one) => isUnavailable(one) && learners.has(one.group))
  const answers = completed(canSpread ? { ...results, failed: [] } : results)
  const warnings = results.failed.map(
    ({ group }) =>
      `broker group ${group} is unavailable, so its messages are not counted; it adopts the setting when it returns`,
  )
  return { ...mergeDescriptions(answers.parts), coverage: coverageOf(answers, warnings) }
}

/** Succeeds without the unavailable broker groups if they will delete the subscription when they return. */
export async function deleteSubscription(
  cluster: GroupClients,
  request: SubscriptionRequest,
): Promise<DeleteSubscriptionResponse> {
  const names = { group: request.group, topic: request.topic }
  const results = await deleteAndSpread(
    cluster,
    request,
    names,
    (on) => on.admin('DeleteSubscription', names),
    ABSENT,
  )
  completed(results.completesItself ? { ...results, failed: [] } : results)
  return {
    warnings: results.failed.map(
      ({ group }) =>
        `broker group ${group} is unavailable; it deletes the subscription when it returns, unless it has one that the others have not seen`,
    ),
  }
}

function mergeDescriptions(parts: readonly Part<SubscriptionDescription>[]): SubscriptionDescription {
  const overdue = sumOf(parts, (value) => value.overdue ?? 0)
  return {
    subscription: mergeOne(parts),
    released: sumOf(parts, (value) => value.released),
    keptForOthers: sumOf(parts, (value) => value.keptForOthers),
    keptForNext: sumOf(parts, (value) => value.keptForNext),
    releasedFailures: sumOf(parts, (value) => value.releasedFailures),
    ...(parts.some(({ value }) => value.noOtherKeeper === true) && { noOtherKeeper: true }),
    ...(overdue > 0 && { overdue }),
  }
}

function mergeOne(
  parts: readonly Part<{ readonly subscription: SubscriptionSummary | null }>[],
): SubscriptionSummary | null {
  const [copies] = copiesBy(parts, ({ subscription }) => (subscription === null ? [] : [subscription]), keyOf)
  return copies === undefined ? null : mergeSummaries(copies)
}

/** The filter is that of the latest use. */
function mergeSummaries(copies: Copies<SubscriptionSummary>): SubscriptionSummary {
  const values = copies.map(({ value }) => value)
  return {
    ...values.reduce((latest, one) => (one.usedMs > latest.usedMs ? one : latest)),
    startTimeMs: minOf(copies, (value) => value.startTimeMs),
    createdMs: minOf(copies, (value) => value.createdMs),
    inUse: values.some(({ inUse }) => inUse),
    backlog: sumOf(copies, (value) => value.backlog),
    inFlight: sumOf(copies, (value) => value.inFlight),
    releasedEarlier: sumOf(copies, (value) => value.releasedEarlier),
    kept: values.some(({ kept }) => kept) && values.every(({ kept, dormant }) => kept || dormant),
    dormant: values.every(({ dormant }) => dormant),
    ...(values.some(({ keepsNothing }) => keepsNothing === true) && { keepsNothing: true }),
  }
}

function keyOf(subscription: SubscriptionSummary): string {
  return subscriptionPlace(subscription).key
}
