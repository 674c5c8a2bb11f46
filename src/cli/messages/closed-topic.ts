/** The remedy of `produce` and `consume` for a topic whose permission refuses them. */
import { TOPIC_RULES } from '../../base/attributes/topic.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import { cliCommand } from '../../ops/program-path.ts'
import type { TopicSummary } from '../../rpc/generated/admin-types.ts'

/** `undefined` unless the topic is closed for the operation. */
export function closedTopicRemedy(
  topic: TopicSummary | null,
  operation: 'read' | 'write',
): string | undefined {
  const { choices } = TOPIC_RULES.permission
  if (topic === null || [0, choices[operation], choices['read-write']].includes(topic.permission))
    return undefined
  return `to open it: ${cliCommand()} topic update ${shellWord(topic.name)} --permission read-write`
}
