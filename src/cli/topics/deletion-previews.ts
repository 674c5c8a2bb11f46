/** What a command that deletes or skips messages shows before it asks for confirmation. */
import { addressOfTopic, isJmsGroup } from '../../base/amqp/names.ts'
import { BrokerError } from '../../base/errors.ts'
import { HOME_LIST_MAX } from '../../base/limits.ts'
import { keepingWarnings } from '../../base/text/keeping-text.ts'
import type { ListForwardsResponse } from '../../rpc/generated/admin-types.ts'
import type { AmqpCalls, AmqpSubscription } from '../../rpc/generated/amqp-types.ts'
import type { SettingsCalls, TopicKeeping } from '../../rpc/generated/settings-types.ts'
import type { PurgeTopicResponse, StorageCalls } from '../../rpc/generated/storage-types.ts'
import { withAdmin, withGroupHint, withTopicHint } from '../clients/admin-calls.ts'
import { scopeOf } from '../clients/cluster-scope.ts'
import { query } from '../clients/query-client.ts'
import { callerOf } from '../clients/service-calls.ts'
import type { Deletion, Preview } from '../input/announcement.ts'
import type { CommonOptions } from '../options/cli-options.ts'
import { countText } from '../../ops/format.ts'
import { HOME_CALL_MS } from '../protocols/home-commands.ts'

const NAMES_SHOWN_MAX = 20
const callAmqp = callerOf<AmqpCalls>('dledger.v1.Amqp', HOME_CALL_MS)
const callSettings = callerOf<SettingsCalls>('dledger.v1.Settings', HOME_CALL_MS)
const callStorage = callerOf<StorageCalls>('dledger.v1.Storage', HOME_CALL_MS)

export async function previewTopicDeletion(name: string, options: CommonOptions): Promise<Preview> {
  const { summary, groups } = await withAdmin(options, (client) =>
    withTopicHint(client, name, () => client.call('DescribeTopic', { name })),
  )
  const counts = await purgeCounts(name, options)
  const subscriptions = await subscriptionsOf(name, groups, options)
  const forwards = (await forwardsOf(name, options)).map(
    ({ from, to, waiting }) => `${from} to ${to} (${waiting} not copied)`,
  )
  const others = groups.filter((group) => !subscriptions.some((one) => one.group === group))
  const pending = counts
    ? `${countText(counts.delayedMessages, 'delayed message')} and ${countText(counts.openTransactions, 'open transaction')}`
    : 'and any delayed messages and open transactions'
  const lines = [
    `Deleting topic ${name} deletes:`,
    `  ${messagesText(counts ?? { messages: summary?.messageCount ?? 0 })}, ${pending}`,
    ...listed(`the positions and retries of ${countText(others.length, 'consumer group')}`, others),
    ...listed(countText(subscriptions.length, 'JMS subscription'), subscriptions.map(subscriptionText)),
    ...listed(countText(forwards.length, 'forward'), forwards),
    'MQTT subscriptions, their backlogs and retained messages stay.',
  ]
  const losesData =
    counts === undefined ||
    counts.messages + (counts.heldMessages ?? 0) + counts.delayedMessages + counts.openTransactions > 0
  return { lines, unconsumed: unconsumedOf(counts), losesData }
}

/** The forwards from and to a topic; none if the user may not list them. */
export async function forwardsOf(
  name: string,
  options: CommonOptions,
): Promise<ListForwardsResponse['forwards']> {
  const list = await unlessRefused(withAdmin(options, (client) => client.call('ListForwards', {})))
  return list?.forwards.filter(({ from, to }) => from === name || to === name) ?? []
}

/** What a purge or a deletion of the topic would delete; `undefined` if the members do not tell. */
export function purgeCounts(name: string, options: CommonOptions): Promise<PurgeTopicResponse | undefined> {
  return unlessRefused(callStorage(options, 'PurgeTopic', { ...scopeOf(options), name, dryRun: true }))
}

/** Delayed messages are unconsumed too. */
export function unconsumedOf(counts: PurgeTopicResponse | undefined): number | undefined {
  return counts?.unconsumedMessages === undefined
    ? undefined
    : counts.unconsumedMessages + counts.delayedMessages
}

/** Such as `5 messages (2 unconsumed)`. */
export function messagesText({
  messages,
  heldMessages = 0,
  unconsumedMessages,
}: Pick<PurgeTopicResponse, 'messages' | 'heldMessages' | 'unconsumedMessages'>): string {
  const unconsumed =
    unconsumedMessages === undefined ? 'unconsumed ones not counted' : `${unconsumedMessages} unconsumed`
  return `${countText(messages + heldMessages, 'message')} (${unconsumed})`
}

/** `undefined` unless the topic has messages, and its retention time may become shorter. */
export async function previewRetention(
  name: string,
  retentionMs: number,
  options: CommonOptions,
): Promise<Preview | undefined> {
  if (retentionMs === 0) return undefined
  const { summary } = await withAdmin(options, (client) =>
    withTopicHint(client, name, () => client.call('DescribeTopic', { name })),
  )
  const { messageCount = 0, retentionMs: currentMs = 0 } = summary ?? {}
  if (messageCount === 0 || (currentMs > 0 && currentMs <= retentionMs)) return undefined
  const endMs = Math.max(1, Date.now() - retentionMs)
  const time = new Date(endMs).toISOString()
  const older = await unlessRefused(query(options, 'BrowseMessages', { topic: name, endMs, messagesMax: 1 }))
  const when =
    summary?.keepUnconsumed === true
      ? 'but unconsumed ones stay while --keep-unconsumed is set'
      : 'consumed or not'
  const line = `Topic ${name} has ${countText(messageCount, 'message')}. Those from before ${time} will be deleted, ${when}.`
  return { lines: [line], unconsumed: undefined, losesData: older?.messages.length !== 0 }
}

/** Warnings about kept messages, and whether any would be released. The preview needs a super user. */
export async function previewKeeping(
  { name, retentionMs, keepUnconsumed }: TopicKeeping,
  options: CommonOptions,
): Promise<{ readonly warnings: string[]; readonly releases: boolean }> {
  if (retentionMs === undefined && keepUnconsumed === undefined) return { warnings: [], releases: false }
  const mayRelease = keepUnconsumed === false || retentionMs === 0
  const topic = {
    name,
    ...(retentionMs !== undefined && { retentionMs }),
    ...(keepUnconsumed !== undefined && { keepUnconsumed }),
  }
  try {
    const { keeping, coverage } = await callSettings(options, 'Preview', { ...scopeOf(options), topic })
    const isPartial = (coverage?.missing.length ?? 0) > 0
    return {
      warnings: [...keepingWarnings(keeping), ...(isPartial ? ['the preview lacks some broker groups'] : [])],
      releases: (isPartial && mayRelease) || keeping.some(({ releasedMessages }) => releasedMessages > 0),
    }
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    // The change itself reports any other error.
    const warnings =
      error.code === 'FORBIDDEN' ? ['only a super user can preview the effect on kept messages'] : []
    return { warnings, releases: mayRelease }
  }
}

export async function previewGroupDeletion(name: string, options: CommonOptions): Promise<Preview> {
  const { summary, queues } = await withAdmin(options, (client) =>
    withGroupHint(client, name, () => client.call('DescribeGroup', { name })),
  )
  const { delayedRetries = 0, deadLetters = 0 } =
    (await unlessRefused(withAdmin(options, (client) => client.call('InspectGroup', { group: name })))) ?? {}
  const topics = [...new Set(queues.map(({ topic }) => topic))]
  const unconsumed = (summary?.lag ?? 0) + delayedRetries
  const lines = [
    `Deleting consumer group ${name} deletes:`,
    `  its backlog of ${countText(unconsumed, 'unconsumed message')}, retries and ${summary?.inFlight ?? 0} in flight included`,
    ...listed(`its subscriptions and positions in ${countText(topics.length, 'topic')}`, topics),
    ...(isJmsGroup(name) ? ['  the JMS queue position or subscription that it stands for'] : []),
    ...(deadLetters > 0
      ? [`Retention can then delete its ${countText(deadLetters, 'dead letter')} when space is short.`]
      : []),
  ]
  return { lines, unconsumed, losesData: unconsumed > 0 }
}

/** `undefined` if the forward has copied every message, or does not exist. */
export async function previewForwardStop(
  from: string,
  to: string,
  options: CommonOptions,
): Promise<Preview | undefined> {
  const { forwards } = await withAdmin(options, (client) => client.call('ListForwards', {}))
  const waiting = forwards.find((one) => one.from === from && one.to === to)?.waiting ?? 0
  if (waiting === 0) return undefined
  return {
    lines: [`${countText(waiting, 'message')} of ${from} will not be copied to ${to}.`],
    unconsumed: waiting,
    losesData: true,
  }
}

/** The subscription with its number of unconsumed messages, if the user may list it. */
export async function subscriptionDeletion(id: number, options: CommonOptions): Promise<Deletion> {
  let cursor = ''
  do {
    const page = await unlessRefused(callAmqp(options, 'ListSubscriptions', { limit: HOME_LIST_MAX, cursor }))
    const found = page?.subscriptions.find((one) => one.id === id)
    if (found !== undefined) {
      const unconsumed = found.backlog + found.inFlight
      return { what: `subscription ${id} with ${countText(unconsumed, 'unconsumed message')}`, unconsumed }
    }
    cursor = page?.next ?? ''
  } while (cursor !== '')
  return { what: `subscription ${id} with its backlog`, unconsumed: undefined }
}

/** A subscription that cannot be listed is shown as its consumer group. */
async function subscriptionsOf(
  topic: string,
  groups: readonly string[],
  options: CommonOptions,
): Promise<AmqpSubscription[]> {
  if (!groups.some(isJmsGroup)) return []
  const request = { contains: addressOfTopic(topic), limit: HOME_LIST_MAX }
  const list = await unlessRefused(callAmqp(options, 'ListSubscriptions', request))
  return list?.subscriptions.filter(({ group }) => groups.includes(group)) ?? []
}

function subscriptionText({ name, containerId, durable, backlog, inFlight }: AmqpSubscription): string {
  return `${name}${containerId && ` of ${containerId}`} (${durable ? 'durable' : 'shared'}, backlog ${backlog}, ${inFlight} in flight)`
}

function listed(title: string, names: readonly string[]): string[] {
  const more = names.length > NAMES_SHOWN_MAX ? ', ...' : ''
  return names.length === 0 ? [] : [`  ${title}: ${names.slice(0, NAMES_SHOWN_MAX).join(', ')}${more}`]
}

/** A detail needs its own permission, and must not prevent the deletion. */
export async function unlessRefused<Detail>(call: Promise<Detail>): Promise<Detail | undefined> {
  try {
    return await call
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return undefined
  }
}
