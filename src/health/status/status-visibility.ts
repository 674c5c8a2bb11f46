/** Removes from a member's status the names of topics and consumer groups that a caller may not list. Pure. */
import { hideNames, type Visibility } from '../../base/access/hidden-names.ts'
import type { MemberStatus, TopicPlacementSummary } from '../../rpc/generated/admin-types.ts'

export interface StatusReader extends Visibility {
  readonly seesEveryTopic: boolean
}

/** The sentences that `hideNames` alone would not clear. They are recognized by their text, which members of older versions send too. */
const UNASKED_TOPIC = /^no producer of topic "(.*)" is there to be asked about its transactions/s
const DIFFERING_GROUP = /^members of consumer group (\S+) differ in what they subscribe to/
const SHARED_NAMES = /^clients of different namespaces share /
const FAILING_JOB = /^(background job "\w+" failed \d+ times in a row) \(.*\)/s

/** Redacts a status for one caller. Problems lose their names but are never dropped, so every caller gets the same verdict. */
export function visibleStatus(status: MemberStatus, caller: StatusReader): MemberStatus {
  const { catalog, retention, problems, warnings, securityNotes } = status
  const visible = (sentence: string): string => visibleSentence(sentence, caller)
  return {
    ...status,
    problems: problems.map(visible),
    warnings: warnings.map(visible),
    securityNotes: securityNotes.map(visible),
    retention: retention && {
      ...retention,
      groups: retention.groups.filter((name) => caller.seesGroup(name)),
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

function visibleTopic(topic: TopicPlacementSummary, caller: StatusReader): TopicPlacementSummary {
  if (topic.forwards === undefined) return topic
  return { ...topic, forwards: { topics: topic.forwards.topics.filter((name) => caller.seesTopic(name)) } }
}

function visibleSentence(sentence: string, caller: StatusReader): string {
  // The error of a job is arbitrary text.
  const known = caller.seesEveryTopic ? sentence : sentence.replace(FAILING_JOB, '$1')
  const visible = hideNames(visibleProblem(known, caller), caller)
  if (visible === sentence || !SHARED_NAMES.test(sentence)) return visible
  // The note also names the namespaces.
  return 'clients of different namespaces share names that you may not list, because namespaces.isolate is off'
}

function visibleProblem(problem: string, caller: StatusReader): string {
  const topic = UNASKED_TOPIC.exec(problem)?.[1]
  if (topic !== undefined && !caller.seesTopic(topic)) {
    return 'a topic that you may not list has open transactions and no producer to ask about them'
  }
  const [sentence, group] = DIFFERING_GROUP.exec(problem) ?? []
  if (sentence === undefined || group === undefined) return problem
  if (!caller.seesGroup(group))
    return 'members of a consumer group that you may not list differ in what they subscribe to'
  // The rest of the problem names topics.
  return caller.seesEveryTopic ? problem : sentence
}
