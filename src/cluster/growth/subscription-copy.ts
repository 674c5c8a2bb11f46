/** Makes broker groups copy each other's subscriptions now, which they otherwise do with their next release round. */
import { SUBSCRIPTIONS_LEVEL } from '../../broker/machine/levels.ts'
import { type ClusterAccess, onEach, type Survey } from './survey.ts'

/** Gives the subscriptions of `from` to every group that has answered the survey and can record them. */
export async function copySubscriptions(
  { at }: ClusterAccess,
  { inventories }: Pick<Survey, 'inventories'>,
  from: readonly string[] = [...inventories.keys()],
): Promise<void> {
  const groups = [...inventories]
    .filter(
      ([name, { formatLevel }]) => formatLevel >= SUBSCRIPTIONS_LEVEL && from.some((other) => other !== name),
    )
    .map(([name]) => name)
  await onEach(groups, 'copying subscriptions', (group) => at(group).copySubscriptions({ from }))
}
