/** The layouts that the commands and rows of broker groups and placements share. */
import type { GroupMember, Placement } from '../../../base/cluster/broker-groups.ts'
import {
  choice,
  converted,
  FLAG,
  type Layout,
  list32,
  struct,
  TEXT,
  U32,
  U64,
} from '../../../base/encoding/layout.ts'
import type { SetBrokerGroup } from './cluster-commands.ts'

export const GROUP_STATES = ['active', 'draining'] as const
export const GROUP_MEMBERS = list32(struct<GroupMember>({ id: U32, peer: TEXT, client: TEXT }))

/** Both lists of group names are sorted. An empty `next` means that no change is under way. */
export const PLACEMENT = struct<Placement>({
  epoch: U64,
  groups: list32(TEXT),
  next: converted(
    list32(TEXT),
    (next: Placement['next']) => next ?? [],
    (next) => (next.length === 0 ? undefined : next),
  ),
})

/** A command stores the name as text. A row has the name in its key, so its value implies it. */
export function groupRecord(nameLayout: Layout<string>): Layout<Omit<SetBrokerGroup, 'type'>> {
  return converted(
    struct({
      name: nameLayout,
      isOwn: FLAG,
      clusterId: TEXT,
      state: choice(GROUP_STATES),
      members: GROUP_MEMBERS,
    }),
    ({ group, isOwn }) => ({ ...group, isOwn }),
    ({ name, isOwn, clusterId, state, members }) => ({ group: { name, clusterId, members, state }, isOwn }),
  )
}
