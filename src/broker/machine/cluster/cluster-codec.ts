/**
 * The bytes of the commands for broker groups and placements. Texts have a u16 length, lists a u32 count.
 *
 *  71 setBrokerGroup     name, u8 own, cluster id, u8 state (0 active, 1 draining), list of members
 *  72 updateBrokerGroup  name, cluster id, u8 state (2 unchanged), u8 has members, list of members
 *  73 forgetBrokerGroup  name
 *  74 setPlacement       topic name, u8 has expected epoch, u64 expected epoch, placement
 *
 * member: u32 id, peer address, client address.
 * placement: u64 epoch, list of group names, list of the group names after a change (empty: no change). Both
 * lists are sorted. An expected epoch of 0 means that the topic has no placement.
 */
import { unreachable } from '../../../base/assert.ts'
import type { GroupMember, Placement } from '../../../base/cluster/broker-groups.ts'
import { BytesError, type Reader, type Writer } from '../../../base/bytes.ts'
import type { ClusterCommand, SetBrokerGroup } from './cluster-commands.ts'

export const CLUSTER_KINDS = {
  setBrokerGroup: 71,
  updateBrokerGroup: 72,
  forgetBrokerGroup: 73,
  setPlacement: 74,
} as const

/** A choice is stored as its index. */
const STATES = ['active', 'draining'] as const
const BOOLEANS = [false, true] as const

type GroupRecord = Pick<SetBrokerGroup, 'group' | 'isOwn'>

export function isClusterCommand(command: { readonly type: string }): command is ClusterCommand {
  return Object.hasOwn(CLUSTER_KINDS, command.type)
}

/** Writes the body of a command. */
export function writeCluster(into: Writer, command: ClusterCommand): void {
  switch (command.type) {
    case 'setBrokerGroup':
      writeGroupRecord(into.text16(command.group.name), command)
      return
    case 'updateBrokerGroup':
      into.text16(command.name).text16(command.clusterId)
      into.uint8([...STATES, null].indexOf(command.state)).uint8(Number(command.members !== null))
      writeMembers(into, command.members ?? [])
      return
    case 'forgetBrokerGroup':
      into.text16(command.name)
      return
    case 'setPlacement':
      into.text16(command.topic).uint8(Number(command.expectedEpoch !== null))
      writePlacement(into.uint64(command.expectedEpoch ?? 0), command.placement)
      return
    default:
      unreachable(command)
  }
}

/** Reads the body of a command; `undefined` for a kind of another family. Throws `BytesError`. */
export function readCluster(kind: number, body: Reader): ClusterCommand | undefined {
  switch (kind) {
    case CLUSTER_KINDS.setBrokerGroup:
      return { type: 'setBrokerGroup', ...readGroupRecord(body, body.text16()) }
    case CLUSTER_KINDS.updateBrokerGroup: {
      const [name, clusterId, state] = [body.text16(), body.text16(), readChoice(body, [...STATES, null])]
      const [hasMembers, members] = [readChoice(body, BOOLEANS), readMembers(body)]
      return { type: 'updateBrokerGroup', name, clusterId, state, members: hasMembers ? members : null }
    }
    case CLUSTER_KINDS.forgetBrokerGroup:
      return { type: 'forgetBrokerGroup', name: body.text16() }
    case CLUSTER_KINDS.setPlacement: {
      const [topic, hasEpoch, epoch] = [body.text16(), readChoice(body, BOOLEANS), body.uint64()]
      const placement = readPlacement(body)
      return { type: 'setPlacement', topic, expectedEpoch: hasEpoch ? epoch : null, placement }
    }
    default:
      return undefined
  }
}

/** Writes a group without its name, for a command or a row. */
export function writeGroupRecord(into: Writer, { group, isOwn }: GroupRecord): void {
  into.uint8(Number(isOwn)).text16(group.clusterId).uint8(STATES.indexOf(group.state))
  writeMembers(into, group.members)
}

/** Throws `BytesError`. */
export function readGroupRecord(from: Reader, name: string): GroupRecord {
  const [isOwn, clusterId, state] = [readChoice(from, BOOLEANS), from.text16(), readChoice(from, STATES)]
  return { group: { name, clusterId, members: readMembers(from), state }, isOwn }
}

/** Writes a placement, for a command or a row. */
export function writePlacement(into: Writer, { epoch, groups, next = [] }: Placement): void {
  into.uint64(epoch)
  for (const names of [groups, next]) {
    into.uint32(names.length)
    for (const name of names) into.text16(name)
  }
}

/** Throws `BytesError`. */
export function readPlacement(from: Reader): Placement {
  const readNames = (): string[] => readList(from, () => from.text16())
  const [epoch, groups, next] = [from.uint64(), readNames(), readNames()]
  return { epoch, groups, next: next.length === 0 ? undefined : next }
}

function writeMembers(into: Writer, members: readonly GroupMember[]): void {
  into.uint32(members.length)
  for (const { id, peer, client } of members) into.uint32(id).text16(peer).text16(client)
}

function readMembers(from: Reader): GroupMember[] {
  return readList(from, () => ({ id: from.uint32(), peer: from.text16(), client: from.text16() }))
}

function readChoice<Choice>(from: Reader, choices: readonly Choice[]): Choice {
  const choice = choices[from.uint8()]
  if (choice === undefined) throw new BytesError('a field of a broker group has an unknown value')
  return choice
}

function readList<Item>(from: Reader, readItem: () => Item): Item[] {
  const count = from.uint32()
  if (count > from.left) throw new BytesError('a list count exceeds the remaining bytes')
  return Array.from({ length: count }, readItem)
}
