/**
 * Consumer groups that a client's first contact created and that no operator has changed. Once such a group is empty
 * and idle, it is reclaimed with its retry and dead letter topics; a returning consumer creates an identical one.
 * Groups created below `ABANDONED_GROUPS_LEVEL` are indistinguishable from an operator's, so they are never marked or
 * reclaimed.
 */
import type { Millis } from '../../../base/brand.ts'
import { BytesError, Reader } from '../../../base/bytes.ts'
import type { Command, Reply } from '../commands.ts'
import { ABANDONED_GROUPS_LEVEL } from '../levels.ts'
import type { MachineState } from '../state.ts'
import { AutomaticGroup } from './automatic-row.ts'
import type { Group } from './groups.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from './topics.ts'

/** Followed by a group's name, each names a topic that exists for that group alone. */
export const OWN_TOPIC_PREFIXES = [RETRY_PREFIX, DEAD_LETTER_PREFIX] as const

/** Marks a group that a contact has just created, unless one of its own topics exists, which an operator may own. */
export function markAutomatic(state: MachineState, group: Group): void {
  if (state.level < ABANDONED_GROUPS_LEVEL) return
  if (OWN_TOPIC_PREFIXES.some((prefix) => state.topics.named(prefix + group.name) !== undefined)) return
  group.automatic = new AutomaticGroup(group.id, state.timeWithLeader)
  state.rows.touch(group.automatic)
}

export function unmarkAutomatic(state: MachineState, group: Group | undefined): void {
  if (group?.automatic === undefined) return
  state.rows.remove(group.automatic)
  group.automatic = undefined
}

/** After a command: a client's use restarts a group's idle time, and an operator's change makes the group permanent. */
export function noteGroupUse(state: MachineState, command: Command, reply: Reply): void {
  if (reply.type === 'refused') return
  const { groups } = state
  if (command.type === 'createGroup' || command.type === 'updateGroup') {
    unmarkAutomatic(state, groups.named(command.name))
  } else if (command.type === 'createTopic' || command.type === 'updateTopic') {
    unmarkAutomatic(state, ownerOf(state, command.name))
  } else if (command.type === 'setConsumeMode') {
    unmarkAutomatic(state, groups.byId.get(command.groupId))
  } else if (command.type === 'contact' || command.type === 'subscribe' || command.type === 'leaveTopic') {
    restartIdleTime(state, groups.named(command.group))
  } else if (
    command.type === 'joinGroup' ||
    command.type === 'leaveGroup' ||
    command.type === 'setProtocol'
  ) {
    restartIdleTime(state, groups.byId.get(command.groupId))
  }
}

/** The group whose retry or dead letter topic has this name. */
function ownerOf({ groups }: MachineState, topic: string): Group | undefined {
  const prefix = OWN_TOPIC_PREFIXES.find((one) => topic.startsWith(one))
  return prefix === undefined ? undefined : groups.named(topic.slice(prefix.length).split('+')[0] ?? '')
}

function restartIdleTime(state: MachineState, group: Group | undefined): void {
  if (group?.automatic === undefined) return
  group.automatic.usedAt = state.timeWithLeader
  state.rows.touch(group.automatic)
}

/** Loads a row. All groups must be loaded. Throws `BytesError`. */
export function readAutomaticGroup(state: MachineState, keyBytes: Uint8Array, valueBytes: Uint8Array): void {
  const [key, value] = [new Reader(keyBytes, 2), new Reader(valueBytes, 1)]
  const row = new AutomaticGroup(key.uint32(), value.uint64() as Millis)
  key.end()
  value.end()
  const group = state.groups.byId.get(row.groupId)
  if (group === undefined) throw new BytesError('an automatic group refers to a missing consumer group')
  group.automatic = row
  state.rows.restore(row, keyBytes, valueBytes)
}
