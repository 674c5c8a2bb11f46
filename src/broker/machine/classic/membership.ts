/** Members, subscriptions and queue locks of classic consumer groups. */
import type { Group } from '../catalog/groups.ts'
import type { Topic } from '../catalog/topics.ts'
import type { Reply } from '../commands.ts'
import { LEGACY_CLASSIC } from './legacy.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import type { ClassicSubscription, JoinGroup, LeaveGroup, SetLocks } from './classic-commands.ts'
import {
  CLASSIC_EXPRESSIONS_LENGTH_MAX,
  CLASSIC_LOCKS_MAX,
  CLASSIC_MEMBERS_MAX,
  CLASSIC_SUBSCRIPTIONS_MAX,
  ClassicGroup,
} from './classic-group.ts'
import { classicRetryTopic } from './requeue.ts'
import { subscribesTo } from './subscriptions.ts'

/** The group's row, created if it is missing, for a caller that is about to change it. */
export function changeClassicGroup(state: MachineState, group: Group): ClassicGroup {
  group.classic ??= new ClassicGroup(group.id)
  state.rows.touch(group.classic)
  return group.classic
}

/** Whether a heartbeat's subscription replaces the stored one of its topic. */
export function supersedes(next: ClassicSubscription, stored: ClassicSubscription | undefined): boolean {
  return stored === undefined || next.version > stored.version
}

/** A sole member replaces all subscriptions, so those of earlier clients neither accumulate nor outrank its own. */
export function joinGroup(state: MachineState, group: Group, { member, subscriptions }: JoinGroup): Reply {
  const others = group.classic?.members.filter(({ clientId }) => clientId !== member.clientId) ?? []
  const kept = others.length === 0 ? [] : (group.classic?.subscriptions ?? [])
  const byTopic = new Map(kept.map((one) => [one.topic, one]))
  for (const one of subscriptions) if (supersedes(one, byTopic.get(one.topic))) byTopic.set(one.topic, one)
  const merged = [...byTopic.values()]
  if (others.length >= CLASSIC_MEMBERS_MAX)
    return overLimit(group, `${CLASSIC_MEMBERS_MAX} classic consumers`)
  if (merged.length > CLASSIC_SUBSCRIPTIONS_MAX) {
    return overLimit(group, `${CLASSIC_SUBSCRIPTIONS_MAX} subscriptions`)
  }
  if (merged.reduce((sum, { expression }) => sum + expression.length, 0) > CLASSIC_EXPRESSIONS_LENGTH_MAX) {
    return overLimit(group, `${CLASSIC_EXPRESSIONS_LENGTH_MAX} characters of filter expressions`)
  }
  const classic = changeClassicGroup(state, group)
  classic.members = [...others, member].sort((one, other) => (one.clientId < other.clientId ? -1 : 1))
  classic.subscriptions = merged.sort((one, other) => (one.topic < other.topic ? -1 : 1))
  classicRetryTopic(state, group)
  state.consumersChanged.push(group.name)
  return DONE
}

export function leaveGroup(state: MachineState, group: Group, command: LeaveGroup): Reply {
  const members = group.classic?.members ?? []
  const others = members.filter(({ clientId }) => clientId !== command.clientId)
  if (others.length === members.length) return DONE
  changeClassicGroup(state, group).members = others
  state.consumersChanged.push(group.name)
  return DONE
}

/**
 * Removes the subscription to a topic that the group has left, which would otherwise count toward its lag. A running
 * consumer subscribes again with its next heartbeat.
 */
export function topicLeft(state: MachineState, group: Group, { name }: Topic): void {
  if (LEGACY_CLASSIC[state.level]?.omitsUnsubscribe) return
  if (!subscribesTo(group.classic, name)) return
  const classic = changeClassicGroup(state, group)
  classic.subscriptions = classic.subscriptions.filter(({ topic }) => topic !== name)
}

export function setLocks(state: MachineState, group: Group, { clientId, queues }: SetLocks): Reply {
  const held = new Set([...(group.classic?.locks.keys() ?? []), ...queues])
  if (clientId !== '' && held.size > CLASSIC_LOCKS_MAX)
    return overLimit(group, `${CLASSIC_LOCKS_MAX} queue locks`)
  const { locks } = changeClassicGroup(state, group)
  for (const queue of queues) {
    if (clientId === '') locks.delete(queue)
    else locks.set(queue, clientId)
  }
  return DONE
}

function overLimit({ name }: Group, limit: string): Reply {
  return refused('LIMIT_REACHED', `consumer group "${name}" can have at most ${limit}`)
}
