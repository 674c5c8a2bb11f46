/** Removes from a member's status the names of topics and consumer groups that a caller may not list. Pure. */
import { hideNames, type Visibility } from '../../../base/access/hidden-names.ts'
import {
  differingSubscriptionsText,
  failingJobText,
  ignoredNamespacesText,
  type Problem,
} from '../../../base/health/problems.ts'
import type {
  MemberStatus,
  OverdueHolder,
  QuotaRefusal,
  TopicPlacementSummary,
} from '../../../rpc/generated/admin-types.ts'
import { problemsIn, sentenceFields, type SentenceList } from './member-problems.ts'

export interface StatusReader extends Visibility {
  readonly seesEveryTopic: boolean
  /** Whether the reader may list MQTT sessions and AMQP connections. */
  readonly seesClients?: boolean
}

/** Redacts a status for one caller. Problems lose their names but are never dropped, so every caller gets the same verdict. */
export function visibleStatus(status: MemberStatus, caller: StatusReader): MemberStatus {
  const { catalog, retention } = status
  const visible = (list: SentenceList): Problem[] =>
    problemsIn(status, list).map((one) => visibleProblem(one, caller))
  return {
    ...status,
    ...sentenceFields({
      problems: visible('problems'),
      warnings: visible('warnings'),
      securityNotes: visible('securityNotes'),
    }),
    retention: retention && {
      ...retention,
      groups: retention.groups.filter((name) => caller.seesGroup(name)),
      quotaRefusals: retention.quotaRefusals.map((one) => visibleRefusal(one, caller)),
      ...(retention.overdue && {
        overdue: {
          ...retention.overdue,
          holders: retention.overdue.holders.map((one) => visibleHolder(one, caller)),
        },
      }),
    },
    catalog: catalog && {
      ...catalog,
      topics: catalog.topics
        .filter(({ name }) => caller.seesTopic(name))
        .map((topic) => visibleTopic(topic, caller)),
      consumerGroups: catalog.consumerGroups.filter(({ name }) => caller.seesGroup(name)),
    },
  }
}

function visibleRefusal({ topic, slowestGroup, ...rest }: QuotaRefusal, caller: StatusReader): QuotaRefusal {
  return {
    ...rest,
    ...(topic !== undefined && caller.seesTopic(topic) && { topic }),
    ...(slowestGroup !== undefined && caller.seesGroup(slowestGroup) && { slowestGroup }),
  }
}

function visibleHolder(holder: OverdueHolder, caller: StatusReader): OverdueHolder {
  const { name, topic, jmsSubscriptionId, ...rest } = holder
  const seesName = name !== undefined && seesHolder(holder.kind, name, caller)
  return {
    ...rest,
    ...(seesName && { name }),
    ...(seesName && jmsSubscriptionId !== undefined && { jmsSubscriptionId }),
    ...(topic !== undefined && caller.seesTopic(topic) && { topic }),
  }
}

function seesHolder(kind: string, name: string, caller: StatusReader): boolean {
  if (kind === 'subscription' || kind === 'deadLetters') return caller.seesGroup(name)
  return kind === 'forward' ? caller.seesTopic(name) : caller.seesClients === true
}

function visibleTopic(topic: TopicPlacementSummary, caller: StatusReader): TopicPlacementSummary {
  if (topic.forwards === undefined) return topic
  return { ...topic, forwards: { topics: topic.forwards.topics.filter((name) => caller.seesTopic(name)) } }
}

function visibleProblem(problem: Problem, caller: StatusReader): Problem {
  const cleared = withoutUnquotedNames(problem, caller)
  const text = hideNames(cleared.text, caller)
  if (text === problem.text || problem.code !== 'shared-names') return { ...cleared, text }
  // The note also names the namespaces.
  return {
    code: problem.code,
    text: 'clients of different namespaces share names that you may not list, because namespaces.isolate is off',
  }
}

/** Clears the fields, and the sentences that `hideNames` alone would not clear. */
function withoutUnquotedNames(problem: Problem, caller: StatusReader): Problem {
  const { code, topic, consumerGroup, job, failures = 0 } = problem
  if (code === 'filter-awaited' && !(caller.seesTopic(topic ?? '') && caller.seesGroup(consumerGroup ?? '')))
    return { code, text: 'consumers have different filters in a group or topic that you may not list' }
  if (topic !== undefined && !caller.seesTopic(topic)) {
    const text = 'a topic that you may not list has open transactions and no producer to ask about them'
    return { code, text: code === 'transactions-unasked' ? text : problem.text }
  }
  if (consumerGroup !== undefined && !caller.seesGroup(consumerGroup)) {
    const text = 'members of a consumer group that you may not list differ in what they subscribe to'
    return { code, text: code === 'subscriptions-differ' ? text : problem.text }
  }
  if (caller.seesEveryTopic) return problem
  if (code === 'ignored-namespaces') return { code, text: ignoredNamespacesText() }
  // The error of a job is arbitrary text, and the subscriptions name topics.
  if (code === 'job-failing') return { ...problem, text: failingJobText(job ?? '', failures) }
  if (code === 'subscriptions-differ' && consumerGroup !== undefined)
    return { ...problem, text: differingSubscriptionsText(consumerGroup) }
  return problem
}
