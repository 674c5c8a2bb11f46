/** The cluster of the CLI's tests: one broker group, or `CLI_GROUPS` joined ones. The full run sets it to 2. */
import type { GroupOptions } from '../../../harness/group.ts'
import { groupName, JoinedGroups } from '../../../harness/joined-groups.ts'

export const GROUPS = Number(process.env['CLI_GROUPS'] ?? 1)
/** The flags that keep a topic in the last group, so that commands to the first one must reach across. */
export const IN_LAST_GROUP = GROUPS === 1 ? [] : ['--broker-groups', groupName(GROUPS - 1)]

/** `count` applies to the first group. The others have one member. */
export function startCluster({ count = 1, ...options }: GroupOptions = {}): Promise<JoinedGroups> {
  return JoinedGroups.start({
    groups: GROUPS,
    group: (index) => ({ ...options, count: index === 0 ? count : 1 }),
  })
}
