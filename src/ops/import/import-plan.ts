/** Compares exported RocketMQ metadata with the catalog, and lists the calls that make the catalog match. */
import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'
import { choiceName, faultOf, isSame } from '../../base/attributes/attribute.ts'
import { TOPIC_ATTRIBUTES, TOPIC_RULES } from '../../base/attributes/topic.ts'
import { deliveryLimitsOf, groupUpdateOf, parseGroupConfig } from '../../admin/rocketmq/group-config.ts'
import { parseTopicConfig, queueCountsFor } from '../../admin/rocketmq/topic-config.ts'
import { BrokerError } from '../../base/errors.ts'
import { QUEUES_PER_SMALL_TOPIC_MAX, QUEUES_PER_TOPIC_MAX } from '../../base/limits.ts'
import { checkGroup, checkNewTopic } from '../../base/text/request-rules.ts'
import { isBuiltInGroup, isBuiltInTopic, isSystemTopic } from '../../base/text/system-names.ts'
import {
  groupPolicy,
  holdsOldMessages,
  MESSAGE_TYPE_LITE,
  messageTypeName,
  policyUpdateOf,
  TOPIC_TYPE_MIXED,
} from '../../broker/api/catalog.ts'
import type { Draft } from '../../rpc/draft.ts'
import type { AdminCalls, GroupSummary, TopicSummary } from '../../rpc/generated/admin-types.ts'
import type { Metadata } from './metadata-file.ts'

const INHERIT_BIT = 1
const INHERITING = z.object({ perm: z.int(), readQueueNums: z.int() })

type CallName = 'CreateTopic' | 'UpdateTopic' | 'CreateGroup' | 'UpdateGroup' | 'ResetOffsets'
export type ImportCall = {
  [Name in CallName]: { readonly name: Name; readonly request: Draft<AdminCalls[Name]['request']> }
}[CallName]

export interface ImportStep {
  readonly kind: 'topic' | 'group' | 'offsets' | 'user'
  readonly name: string
  readonly action: 'create' | 'update' | 'unchanged' | 'skip' | 'fail'
  /** The resulting settings, or the reason for `skip` and `fail`. */
  readonly detail: string
  /** What is not carried over. */
  readonly notes: readonly string[]
  /** Each is idempotent, and the plan after an interruption at any point completes the step. */
  readonly calls: readonly ImportCall[]
}

export interface Catalog {
  readonly topics: readonly TopicSummary[]
  readonly groups: readonly GroupSummary[]
  /** The broker groups that get the topics; empty for a group that has not joined a cluster. */
  readonly brokerGroups: readonly string[]
}

type Planned = Omit<ImportStep, 'kind' | 'name'>

/** One step for each topic and consumer group, in the order of their names. Nothing is ever deleted. */
export function planImport(files: readonly Metadata[], catalog: Catalog): ImportStep[] {
  const topics = new Map(catalog.topics.map((topic) => [topic.name, topic]))
  const groups = new Map(catalog.groups.map((group) => [group.name, group]))
  const ownNames = new Map(files.map((file) => [file, ownNamesOf(file)]))
  const topicSteps = stepsOf('topic', files, (name, config, file) =>
    isBuiltInTopic(name, ownNames.get(file) ?? [])
      ? inert('skip', 'a system topic')
      : planTopic(name, config, file.hasTotals, topics.get(name), catalog.brokerGroups),
  )
  const created = topicSteps.flatMap(({ calls }) =>
    calls.flatMap((call) => (call.name === 'CreateTopic' ? [call.request] : [])),
  )
  const parents = new Set(
    [...catalog.topics, ...created]
      .filter(({ messageType }) => messageType === MESSAGE_TYPE_LITE)
      .flatMap(({ name }) => name ?? []),
  )
  return [
    ...topicSteps,
    ...stepsOf('group', files, (name, config) =>
      planGroup(name, config, groups.get(name), catalog.brokerGroups, parents),
    ),
  ]
}

/**
 * The names of the cluster and the broker that wrote its own `topics.json`; an export has no system topics. A broker has a
 * topic of each name, with the inherit bit in its `perm`. RocketMQ 5 also has the broker's name in that of a system topic.
 */
function ownNamesOf({ topics }: Metadata): string[] {
  const names = [...topics.keys()]
  if (!names.some(isSystemTopic)) return []
  const brokers = names.flatMap((name) => /^rmq_sys_SYNC_BROKER_MEMBER_(.+)/.exec(name)?.[1] ?? [])
  return names.filter((name) => {
    const { perm = 0, readQueueNums } = INHERITING.safeParse(topics.get(name)).data ?? {}
    const isBroker = brokers.length > 0 ? brokers.includes(name) : readQueueNums === 1
    return (perm & INHERIT_BIT) !== 0 && (isBroker || topics.has(`${name}_REPLY_TOPIC`))
  })
}

function stepsOf(
  kind: 'topic' | 'group',
  files: readonly Metadata[],
  plan: (name: string, config: unknown, file: Metadata) => Planned,
): ImportStep[] {
  const steps = new Map<string, { readonly source: string; readonly planned: Planned }>()
  for (const file of files) {
    for (const [name, config] of kind === 'topic' ? file.topics : file.groups) {
      const planned = failSoftly(() => plan(name, config, file))
      const earlier = steps.get(name)
      if (earlier === undefined) steps.set(name, { source: file.source, planned })
      else if (!isDeepStrictEqual(earlier.planned, planned)) {
        const conflict = inert('fail', `${earlier.source} and ${file.source} define it differently`)
        steps.set(name, { ...earlier, planned: conflict })
      }
    }
  }
  return [...steps]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([name, { planned }]) => ({ kind, name, ...planned }))
}

function planTopic(
  name: string,
  config: unknown,
  isTotal: boolean,
  existing: TopicSummary | undefined,
  brokerGroups: readonly string[],
): Planned {
  if (holdsOldMessages(name)) return inert('skip', 'created on demand for its consumer group')
  checkNewTopic(name)
  const settings = parseTopicConfig(config)
  const { permission, messageType = TOPIC_TYPE_MIXED, liteExpirationMs = 0 } = settings
  const fault = faultOf(TOPIC_RULES, { liteExpirationMs }, messageType === MESSAGE_TYPE_LITE)
  if (fault !== undefined) return inert('fail', fault)
  const shares = isTotal ? Math.max(brokerGroups.length, 1) : 1
  const queuesMax = messageType === MESSAGE_TYPE_LITE ? QUEUES_PER_SMALL_TOPIC_MAX : QUEUES_PER_TOPIC_MAX
  const shareOf = (count: number): number => Math.min(Math.ceil(count / shares), queuesMax)
  const [queueCount, writeCount] = [shareOf(settings.queueCount), shareOf(settings.writeCount)]
  const notes = [...settings.unsupported]
  if (queueCount * shares !== settings.queueCount) {
    const counts = `it gets ${queueCount * shares} queues instead of ${settings.queueCount}`
    notes.push(`${counts}, so queue selectors map keys to other queues`)
  }
  const each = brokerGroups.length > 1 ? ' per broker group' : ''
  const detail = `${messageTypeName(messageType)}, queues${each}: ${queueCount}, ${choiceName(TOPIC_RULES.permission, permission)}`
  const create: ImportCall = {
    name: 'CreateTopic',
    request: { name, messageType, queueCount, liteExpirationMs },
  }
  const update: ImportCall = {
    name: 'UpdateTopic',
    request: {
      name,
      ...queueCountsFor({ queueCount, writeCount }),
      permission,
      order: settings.order,
      liteExpirationMs,
    },
  }
  const restrict = isSame(TOPIC_RULES, create.request, update.request) ? [] : [update]
  if (existing === undefined) return { action: 'create', detail, notes, calls: [create, ...restrict] }
  if (existing.messageType !== messageType) {
    return inert(
      'fail',
      `it exists with the type ${messageTypeName(existing.messageType)}, not ${messageTypeName(messageType)}`,
    )
  }
  if (existing.queueCount > queueCount) {
    return inert('fail', `it exists with ${existing.queueCount} queues, and cannot shrink to ${queueCount}`)
  }
  const isEverywhere = brokerGroups.every((group) => existing.heldBy?.brokerGroups.includes(group))
  const isEqual = isSame(TOPIC_ATTRIBUTES, existing, { ...existing, ...update.request })
  // A summary hides a broker group that an interrupted run has missed, so a cluster gets the calls again.
  const calls = brokerGroups.length > 1 ? [update, create, ...restrict] : isEqual ? [] : [update]
  return { action: isEqual && isEverywhere ? 'unchanged' : 'update', detail, notes, calls }
}

function planGroup(
  name: string,
  config: unknown,
  existing: GroupSummary | undefined,
  brokerGroups: readonly string[],
  parents: ReadonlySet<string | undefined>,
): Planned {
  if (isBuiltInGroup(name)) return inert('skip', 'a system group')
  checkGroup(name)
  const { policy, liteBindTopic, unsupported } = parseGroupConfig(config)
  const binding = liteBindTopic !== undefined && parents.has(liteBindTopic) ? { liteBindTopic } : undefined
  const notes = [...unsupported]
  if (liteBindTopic !== undefined && binding === undefined)
    notes.push(
      `lite.bind.topic=${liteBindTopic} names no topic of type LITE, so the group is bound at its first use`,
    )
  const kept = deliveryLimitsOf(existing ?? {})
  const detail = `attempts: ${policy.attemptsMax}${policy.fifo ? ', FIFO' : ''}${policy.paused === true ? ', paused' : ''}`
  const create: ImportCall = { name: 'CreateGroup', request: { name, ...policy, ...kept, ...binding } }
  const update: ImportCall = { name: 'UpdateGroup', request: { name, ...groupUpdateOf(policy), ...binding } }
  if (existing === undefined) return { action: 'create', detail, notes, calls: [create] }
  const current = policyUpdateOf(groupPolicy(existing))
  const isBound = binding === undefined || existing.liteBindTopic === liteBindTopic
  const isEqual = isBound && isDeepStrictEqual(current, { ...policy, ...kept })
  // An import creates groups with the default start only, so no other one can be left over from an interrupted run.
  const mayBePartial = brokerGroups.length > 1 && existing.start === 'default'
  const calls = mayBePartial ? [update, create] : isEqual ? [] : [update]
  return { action: isEqual ? 'unchanged' : 'update', detail, notes, calls }
}

function failSoftly(plan: () => Planned): Planned {
  try {
    return plan()
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return inert('fail', error.message)
  }
}

function inert(action: 'skip' | 'fail', detail: string): Planned {
  return { action, detail, notes: [], calls: [] }
}
