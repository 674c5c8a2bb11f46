/** Removes from a member's status the names of topics and consumer groups that a caller may not list. Pure. */
import type { MemberStatus, TopicPlacementSummary } from '../../rpc/generated/admin-types.ts'

export interface Visibility {
  seesTopic(name: string): boolean
  seesGroup(name: string): boolean
  readonly seesEveryTopic: boolean
}

/** The problems that contain names. They are recognized by their text, which members of older versions send too. */
const UNASKED_TOPIC = /^no producer of topic "(.*)" is there to be asked about its transactions/s
const DIFFERING_GROUP = /^members of consumer group (\S+) differ in what they subscribe to/

/** A problem stays a problem without its names, so that the verdict of a group is the same for every caller. */
export function visibleStatus(status: MemberStatus, caller: Visibility): MemberStatus {
  const { catalog, retention, problems } = status
  return {
    ...status,
    problems: problems.map((problem) => visibleProblem(problem, caller)),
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

function visibleTopic(topic: TopicPlacementSummary, caller: Visibility): TopicPlacementSummary {
  if (topic.forwards === undefined) return topic
  return { ...topic, forwards: { topics: topic.forwards.topics.filter((name) => caller.seesTopic(name)) } }
}

function visibleProblem(problem: string, caller: Visibility): string {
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
