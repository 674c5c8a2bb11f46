/** Stateless validation of the commands for broker groups and placements. A valid command can be encoded. */
import { unreachable } from '../../../base/assert.ts'
import {
  BROKER_GROUP_TEXT_LENGTH_MAX,
  BROKER_GROUPS_MAX,
  type GroupMember,
} from '../../../base/cluster/broker-groups.ts'
import { MEMBERS_MAX, TOPIC_NAME_LENGTH_MAX } from '../../../base/limits.ts'
import type { ClusterCommand, SetPlacement } from './cluster-commands.ts'

const GROUP_NAME = /^[\w.@-]+$/

/** Why the command is invalid; `undefined` if it is valid. */
export function clusterCommandFault(
  command: ClusterCommand,
  membersMax: number = MEMBERS_MAX,
): string | undefined {
  switch (command.type) {
    case 'setBrokerGroup':
      return groupFault(command.group, membersMax)
    case 'updateBrokerGroup':
      return groupFault(command, membersMax)
    case 'forgetBrokerGroup':
      return nameFault(command.name)
    case 'setPlacement':
      return placementFault(command)
    default:
      return unreachable(command)
  }
}

/** The broker groups that the command names. */
export function groupNamesOf(command: ClusterCommand): readonly string[] {
  if (command.type === 'setBrokerGroup') return [command.group.name]
  if (command.type !== 'setPlacement') return [command.name]
  return [...command.placement.groups, ...(command.placement.next ?? [])]
}

function groupFault(
  group: {
    readonly name: string
    readonly clusterId: string
    readonly members: readonly GroupMember[] | null
  },
  membersMax: number,
): string | undefined {
  const fault = nameFault(group.name) ?? textFault('cluster id', group.clusterId)
  const { members } = group
  if (fault !== undefined || members === null) return fault
  if (members.length === 0 || members.length > membersMax) {
    return `a broker group has 1 to ${membersMax} members, not ${members.length}`
  }
  if (new Set(members.map(({ id }) => id)).size < members.length) return 'a member id appears twice'
  return members.map(memberFault).find(Boolean)
}

function memberFault({ id, peer, client }: GroupMember): string | undefined {
  if (id !== id >>> 0) return `a member id is an unsigned 32-bit integer, not ${id}`
  return textFault('peer address', peer) ?? textFault('client address', client)
}

function placementFault({ topic, expectedEpoch, placement }: SetPlacement): string | undefined {
  const { epoch, groups, next } = placement
  if (topic.length > TOPIC_NAME_LENGTH_MAX)
    return `a topic name has at most ${TOPIC_NAME_LENGTH_MAX} characters`
  const expected = expectedEpoch ?? 0
  if (!Number.isSafeInteger(epoch) || !Number.isInteger(expected) || expected < 0 || epoch <= expected) {
    return `the epoch of a placement is an integer above the expected epoch ${expected}, not ${epoch}`
  }
  return namesFault(groups) ?? (next && namesFault(next))
}

function namesFault(names: readonly string[]): string | undefined {
  if (names.length === 0 || names.length > BROKER_GROUPS_MAX) {
    return `a placement has 1 to ${BROKER_GROUPS_MAX} broker groups, not ${names.length}`
  }
  const isSorted = names.every((name, at) => (names[at - 1] ?? '') < name)
  return (
    names.map(nameFault).find(Boolean) ??
    (isSorted ? undefined : 'the groups of a placement are sorted and distinct')
  )
}

function nameFault(name: string): string | undefined {
  return (
    textFault('broker group name', name) ??
    (GROUP_NAME.test(name)
      ? undefined
      : 'a broker group name consists of letters, digits, "_", ".", "@" and "-"')
  )
}

function textFault(what: string, text: string): string | undefined {
  if (text.length > 0 && text.length <= BROKER_GROUP_TEXT_LENGTH_MAX) return undefined
  return `a ${what} has 1 to ${BROKER_GROUP_TEXT_LENGTH_MAX} characters, not ${text.length}`
}
