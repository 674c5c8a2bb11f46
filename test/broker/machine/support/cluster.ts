/** Commands that put a machine into a cluster, and ordered keys with a known owner. */
import type { GroupState, KnownGroup, Placement } from '../../../../src/base/cluster/broker-groups.ts'
import { utf8 } from '../../../../src/base/bytes.ts'
import { hash64 } from '../../../../src/base/encoding/hash64.ts'
import { ownerOf } from '../../../../src/base/cluster/placement.ts'
import type { Command } from '../../../../src/broker/machine/commands.ts'
import { storedMessage } from './messages.ts'

export function knownGroup(name: string, state: GroupState = 'active'): KnownGroup {
  return {
    name,
    clusterId: `id-${name}`,
    members: [{ id: 1, peer: `${name}:1`, client: `${name}:2` }],
    state,
  }
}

/** Records the own group. */
export function joinAs(name: string, state: GroupState = 'active'): Command {
  return { type: 'setBrokerGroup', group: knownGroup(name, state), isOwn: true }
}

/** Each letter is a group. */
export function placement(epoch: number, groups: string, next?: string): Placement {
  return { epoch, groups: groups.split(''), next: next?.split('') }
}

export function place(topic: string, value: Placement, expectedEpoch: number | null = null): Command {
  return { type: 'setPlacement', topic, expectedEpoch, placement: value }
}

/** A key that `owner` has among the groups, each a letter. */
export function keyOf(owner: string, groups: string): string {
  for (let n = 0; ; n++) if (ownerOf(`key-${n}`, groups.split('')) === owner) return `key-${n}`
}

export function fifoMessage(id: number, key: string): Uint8Array {
  return storedMessage(id, `body ${id}`, { messageType: 2, hash: hash64(utf8(key)) })
}
