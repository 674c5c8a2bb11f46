/** The permissions to see topics and consumer groups, which several services share. */
import { onGroup, onTopic, type Permission } from '../../auth/permission.ts'
import type { Principal } from '../../auth/principal.ts'

/** The permission to read the messages of a topic. */
export function readsTopic(topic: string): Permission {
  return onTopic(topic, 'Sub', 'Get')
}

export function seesTopic(caller: Principal, name: string): boolean {
  return caller.may(onTopic(name, 'List', 'Get'))
}

export function seesGroup(caller: Principal, name: string): boolean {
  return caller.may(onGroup(name, 'List', 'Get'))
}

export function seesSubscription(
  caller: Principal,
  { group, topic }: Record<'group' | 'topic', string>,
): boolean {
  return seesGroup(caller, group) && seesTopic(caller, topic)
}
