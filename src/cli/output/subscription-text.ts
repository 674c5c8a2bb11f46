/** What the commands print about subscriptions. */
import { shellWord } from '../../base/text/shell-word.ts'
import { countText } from '../../ops/format.ts'
import { cliCommand } from '../../ops/program-path.ts'
import type {
  CreateSubscriptionResponse,
  SubscriptionDescription,
  SubscriptionSummary,
} from '../../rpc/generated/admin-types.ts'
import { escapeLineBreaks } from './control-characters.ts'
import { terminalWidth } from './terminal.ts'
import { tableText } from './text-table.ts'

const FILTER_CELL_LENGTH_MAX = 40

export function subscriptionTable(subscriptions: readonly SubscriptionSummary[]): string {
  return tableText(
    [
      { head: 'GROUP', worth: 9, cell: (one) => one.group },
      { head: 'TOPIC', worth: 9, cell: (one) => (one.dormant ? `${one.topic} (missing)` : one.topic) },
      { head: 'LAG', worth: 8, right: true, cell: (one) => String(one.backlog) },
      { head: 'KEPT', worth: 6, cell: keptCell },
      { head: 'LAST USED', worth: 7, cell: useText },
      { head: 'START', worth: 3, cell: (one) => one.start },
      { head: 'FILTER', worth: 5, cell: (one) => filterText(one, FILTER_CELL_LENGTH_MAX) },
    ],
    subscriptions,
    terminalWidth(),
  )
}

export function creationText({
  subscription,
  created,
  createdGroup,
  fifo,
}: CreateSubscriptionResponse): string {
  if (subscription === null) return ''
  const { group, topic, backlog } = subscription
  return [
    ...(createdGroup
      ? [`Created consumer group ${group}${fifo ? ', which delivers in order (FIFO)' : ''}.`]
      : []),
    `Consumer group ${group} ${created ? 'now' : 'already'} subscribes to ${topic}. It is owed ${countText(backlog, 'message')} so far.`,
    keepingText(subscription),
  ].join('\n')
}

export function descriptionText({ subscription }: SubscriptionDescription): string {
  if (subscription === null) return ''
  const { group, topic, start, startTimeMs, backlog, inFlight, createdMs, filterType } = subscription
  const language = filterType === 'opaque' ? '' : ` (${filterType})`
  return [
    `Subscription of consumer group ${group} to topic ${topic}`,
    `  Lag:       ${countText(backlog, 'message')}, ${inFlight} of them in flight`,
    `  Start:     ${start}${start === 'time' || start === 'latest' ? ` (${new Date(startTimeMs).toISOString()})` : ''}`,
    `  Filter:    ${filterType === '' ? 'none' : filterText(subscription) + language}`,
    `  Created:   ${new Date(createdMs).toISOString()}`,
    `  Last used: ${useText(subscription)}`,
    keepingText(subscription),
  ].join('\n')
}

export function deletionText(description: SubscriptionDescription): string {
  if (description.subscription === null) return ''
  return [
    ...releaseLines(description.subscription, description, 'Deleting its subscription:'),
    ...(description.subscription.inUse
      ? [
          'Warning: its consumers are running, or have just run. Their next read creates the subscription again.',
        ]
      : []),
  ].join('\n')
}

/** What becomes of the backlog when the subscription is set to keep nothing. */
export function keepNothingText(description: SubscriptionDescription): string {
  const { subscription } = description
  if (subscription === null) return ''
  if (subscription.keepsNothing === true || subscription.dormant)
    return `Topic ${subscription.topic} keeps nothing for consumer group ${subscription.group} now, so the change releases nothing.`
  return [
    ...releaseLines(subscription, description, 'Setting its subscription to keep nothing:'),
    ...firstReaderLines(description),
  ].join('\n')
}

export function updateText(description: SubscriptionDescription): string {
  const { subscription } = description
  if (subscription === null) return ''
  return [
    `Updated the subscription of ${subscription.group} to ${subscription.topic}.`,
    keepingText(subscription),
    ...(subscription.keepsNothing === true ? firstReaderLines(description) : []),
  ].join('\n')
}

function releaseLines(
  { group, topic, backlog, keepsNothing }: SubscriptionSummary,
  { released, keptForOthers, keptForNext, releasedFailures, overdue = 0 }: SubscriptionDescription,
  heading: string,
): string[] {
  return [
    `Consumer group ${group} has not consumed ${countText(backlog, 'message')} of ${topic}.`,
    ...(backlog > 0
      ? [
          heading,
          keepsNothing === true
            ? '  releases nothing, because the subscription keeps nothing'
            : `  releases ${released}, which retention may then delete`,
        ]
      : []),
    ...(overdue > 0
      ? [
          `  ${overdue} of them are overdue: retention deletes those within minutes, unless another reader is owed them`,
        ]
      : []),
    ...(keptForOthers > 0 ? [`  keeps ${keptForOthers} for other subscriptions or forwards`] : []),
    ...(keptForNext > 0
      ? [`  keeps up to ${keptForNext} for the next subscription: those that no other group has consumed`]
      : []),
    ...(releasedFailures > 0
      ? [`The group's dead letters and retries that retention may then delete: ${releasedFailures}.`]
      : []),
  ]
}

function firstReaderLines({ subscription, noOtherKeeper }: SubscriptionDescription): string[] {
  if (subscription === null || noOtherKeeper !== true) return []
  return [
    `No other subscription keeps messages, so the topic keeps them for a first reader. To end that: ${cliCommand()} topic update ${shellWord(subscription.topic)} --no-keep-unconsumed`,
  ]
}

function keptCell({ kept, keepsNothing, releasedEarlier }: SubscriptionSummary): string {
  if (keepsNothing === true) return 'off'
  return releasedEarlier > 0 ? 'partly' : kept ? 'yes' : 'no'
}

function keepingText({
  group,
  topic,
  kept,
  keepsNothing,
  dormant,
  releasedEarlier,
}: SubscriptionSummary): string {
  if (keepsNothing === true)
    return `The subscription is set to keep nothing, so retention deletes its backlog by age. To undo that: ${cliCommand()} subscription update ${shellWord(group)} ${shellWord(topic)} --keep-unconsumed`
  if (dormant) return 'The topic does not exist. The subscription resumes when the topic is created.'
  if (releasedEarlier > 0)
    return `The topic keeps unconsumed messages, but ${releasedEarlier} of them were released earlier, so those stay only while there is room.`
  if (kept) return 'The topic keeps the backlog until the group has consumed it.'
  return `The backlog stays until the group has consumed it, unless the group is absent when space is short, or a hard limit ends it. To keep it in any case: ${cliCommand()} topic update ${shellWord(topic)} --keep-unconsumed`
}

function useText({ inUse, usedMs }: SubscriptionSummary): string {
  if (inUse) return 'now'
  return usedMs === 0 ? 'never' : new Date(usedMs).toISOString()
}

function filterText({ filter, filterType }: SubscriptionSummary, lengthMax = filter.length): string {
  const isCut = filterType === 'opaque' || filter.length > lengthMax
  return escapeLineBreaks(filter.slice(0, lengthMax)) + (isCut ? '...' : '')
}
