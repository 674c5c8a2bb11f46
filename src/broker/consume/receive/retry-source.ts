/** Finds the one wait list that an arrival in a retry topic concerns. Pure. */
import { isRetryTopic, RETRY_PREFIX } from '../../machine/catalog/topics.ts'
import type { GroupId, TopicId } from '../../machine/commands.ts'
import type { MachineView } from '../../machine/machine-view.ts'

/** The group and topic whose receivers also read the topic `id`; `undefined` unless it is named `%RETRY%group+topic`. */
export function sourceOfRetryTopic(
  view: MachineView,
  id: TopicId,
): { readonly groupId: GroupId; readonly topicId: TopicId } | undefined {
  const name = view.topicById(id)?.name ?? ''
  const separator = isRetryTopic(name) ? name.indexOf('+') : -1
  if (separator < 0) return undefined
  const group = view.group(name.slice(RETRY_PREFIX.length, separator))
  const topic = view.topic(name.slice(separator + 1))
  return group && topic && { groupId: group.id, topicId: topic.id }
}
